/** Notices blocks of the event loop while this node has runs. Times are monotonic. */
import type { Runtime } from '../../../ports/runtime.js';

const CHECK_MS = 100;
/** A longer time between two checks is a block, in milliseconds. */
const GAP_MS = 300;
/** Blocks add up while they are at most `withinMs` apart, and can make a lease late if they reach `leastMs`. */
const LATE = { leastMs: 800, withinMs: 3_000 };

export class LoopWatch {
  private runs = 0;
  private checkedAt: number | undefined;
  private blockedAt = -Infinity;
  private blockedMs = 0;

  constructor(private readonly runtime: Pick<Runtime, 'mono' | 'background'>) {}

  /** The milliseconds of the blocks that explain a lease which is late now, or 0. */
  measureBlock(): number {
    return this.measureCalm() < LATE.withinMs && this.blockedMs >= LATE.leastMs
      ? Math.round(this.blockedMs)
      : 0;
  }

  beginRun(): void {
    this.runs++;
    if (this.checkedAt === undefined) this.checkLoop();
  }

  endRun(): void {
    this.runs--;
  }

  /** The milliseconds since the last block. */
  measureCalm(): number {
    const now = this.runtime.mono();
    const { checkedAt = now } = this;
    if (now - checkedAt > GAP_MS) {
      this.blockedMs = (checkedAt < this.blockedAt + LATE.withinMs ? this.blockedMs : 0) + now - checkedAt;
      this.blockedAt = this.checkedAt = now;
    }
    return now - this.blockedAt;
  }

  private checkLoop(): void {
    this.measureCalm();
    this.checkedAt = this.runs > 0 ? this.runtime.mono() : undefined;
    if (this.runs > 0) this.runtime.background(CHECK_MS, () => this.checkLoop());
  }
}
