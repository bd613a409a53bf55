/**
 * Detects that this node did not run: it was stopped, blocked or suspended (T2, T3).
 */
import { elapsedMs, type Instant } from '../instant.js';

/** An idle store is stepped every five clock intervals. A longer gap is a pause. */
const PAUSE_INTERVALS = 6;

export class Pauses {
  private readonly minMs: number;
  private last: Instant | undefined;
  /** Monotonic time of the end of the last pause. */
  private endedAt = -Infinity;

  constructor(clockIntervalMs: number) {
    this.minMs = PAUSE_INTERVALS * clockIntervalMs;
  }

  /** The start of a wait for peers, in monotonic time. A pause restarts the wait, because this node could not hear them meanwhile. */
  runningSince(mono: number): number {
    return Math.max(mono, this.endedAt);
  }

  step(now: Instant): void {
    if (elapsedMs(this.last ?? now, now) > this.minMs) this.endedAt = now.mono;
    this.last = now;
  }
}
