/** Tells whether the event loop has just been blocked. It has a timer only while a call runs. */
import type { Runtime } from '../support/runtime.js';

const TICK_MS = 250;
/** A tick that is so late shows a block, in milliseconds. A shorter one costs no lease. */
const LATE_MS = 500;
/** The loss of a lease is noticed within this time after the block that has caused it, in milliseconds. */
const NOTICE_MS = 1_000;

export class BlockWatch {
  private isCalling = false;
  private dueAt = Infinity;
  private blockedAt = -Infinity;

  constructor(private readonly runtime: Runtime) {}

  get wasBlocked(): boolean {
    const now = this.runtime.mono();
    return now > this.dueAt + LATE_MS || now < this.blockedAt + NOTICE_MS;
  }

  beginCall(): void {
    this.isCalling = true;
    if (this.dueAt === Infinity) this.arm();
  }

  endCall(): void {
    this.isCalling = false;
  }

  private arm(): void {
    const { runtime } = this;
    this.dueAt = runtime.mono() + TICK_MS;
    runtime.background(TICK_MS, () => {
      if (runtime.mono() > this.dueAt + LATE_MS) this.blockedAt = runtime.mono();
      this.dueAt = Infinity;
      if (this.isCalling) this.arm();
    });
  }
}
