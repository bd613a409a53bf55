/**
 * Detects that this node did not run: it was stopped, blocked or suspended (T2, T3). Messages wait in its sockets meanwhile, so
 * they are older than they say.
 */
import { elapsedMs, type Instant } from '../instant.js';
import type { Peer } from './replication/peers.js';

/** An idle store is stepped every five clock intervals. A longer gap is a pause. */
const PAUSE_INTERVALS = 6;

export class Pauses {
  private readonly minMs: number;
  private last: Instant | undefined;
  private pausedMs = 0;
  /** Monotonic time of the end of the last pause. */
  private endedAt = -Infinity;

  constructor(clockIntervalMs: number) {
    this.minMs = PAUSE_INTERVALS * clockIntervalMs;
  }

  /**
   * How long a message of this step may have waited, in milliseconds. 0 without a recent pause, and if the sender was met after it: a
   * link keeps the order, so its older messages were read before.
   */
  waitedMs({ metAt }: Peer): number {
    return metAt < this.endedAt && this.isRecent(this.last) ? this.pausedMs : 0;
  }

  /** The start of a wait for peers, in monotonic time. A pause restarts the wait, because this node could not hear them meanwhile. */
  runningSince(mono: number): number {
    return Math.max(mono, this.endedAt);
  }

  step(now: Instant): void {
    const gapMs = elapsedMs(this.last ?? now, now);
    if (gapMs > this.minMs) {
      this.pausedMs = (this.isRecent(this.last) ? this.pausedMs : 0) + gapMs;
      this.endedAt = now.mono;
    }
    this.last = now;
  }

  /** Whether messages of the last pause may be unread at this time. */
  private isRecent(at: Instant | undefined): boolean {
    return at !== undefined && at.mono <= this.endedAt + this.minMs;
  }
}
