/**
 * Detects that this node did not run: it was stopped, blocked or suspended (T2, T3). Messages wait in its sockets meanwhile, so
 * they are older than they say.
 */
import { elapsedMs, type Instant } from '../instant.js';

/** An idle store is stepped every five clock intervals. A longer gap is a pause. */
const PAUSE_INTERVALS = 6;

export class Pauses {
  private readonly minMs: number;
  private last: Instant | undefined;
  private pausedMs = 0;
  /** Monotonic time by which the messages of the pause are read. */
  private readBy = -Infinity;

  constructor(clockIntervalMs: number) {
    this.minMs = PAUSE_INTERVALS * clockIntervalMs;
  }

  /** How long a message of this step may have waited, in milliseconds. 0 without a recent pause. */
  get waitedMs(): number {
    return this.last !== undefined && this.last.mono <= this.readBy ? this.pausedMs : 0;
  }

  step(now: Instant): void {
    const gapMs = elapsedMs(this.last ?? now, now);
    if (gapMs > this.minMs) {
      this.pausedMs = this.waitedMs + gapMs;
      this.readBy = now.mono + this.minMs;
    }
    this.last = now;
  }
}
