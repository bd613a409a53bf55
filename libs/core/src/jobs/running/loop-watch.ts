/** Notices blocks of the event loop while this node has runs. Times are monotonic. */
import type { Runtime } from '../../support/runtime.js';

const CHECK_MS = 100;
/** A longer time between two checks is a block, in milliseconds. */
const GAP_MS = 300;
/** Blocks add up to at most `withinMs`, less the time between them. From `leastMs` on, they explain a late lease for `withinMs`. */
const LATE = { leastMs: 800, withinMs: 3_000 };

export class LoopWatch {
  private runs = 0;
  private checkedAt: number | undefined;
  private blockedAt = -Infinity;
  private blockedMs = 0;
  /** The longest of the blocks that have added up. */
  private longestMs = 0;
  private explainsUntil = -Infinity;

  constructor(private readonly runtime: Pick<Runtime, 'mono' | 'background'>) {}

  /** The milliseconds of the longest block that explains a lease which is late now, or 0. */
  measureBlock(): number {
    this.measureCalm();
    return this.runtime.mono() < this.explainsUntil ? Math.round(this.longestMs) : 0;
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
      const leftMs = Math.max(0, this.blockedMs - (checkedAt - this.blockedAt));
      this.blockedMs = Math.min(leftMs + now - checkedAt, LATE.withinMs);
      this.longestMs = Math.max(leftMs > 0 ? this.longestMs : 0, now - checkedAt);
      if (this.blockedMs >= LATE.leastMs) this.explainsUntil = now + LATE.withinMs;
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
