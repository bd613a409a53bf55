/** Requests that wait for a leader. One timer serves all of them, because thousands may wait during an election. */
import { ClusterError } from '@nest-cluster/protocol';
import type { Runtime } from '../support/runtime.js';

/** Interval at which the leader is looked up again, in milliseconds. */
const CHECK_MS = 20;
/** Maximum number of requests that one check sends to a new leader. Thousands at once would block this node for a second. */
export const SENT_AT_ONCE_MAX = 200;
export const WAITING_MAX = 65_536;

interface Waiting {
  readonly until: number;
  readonly signal: AbortSignal | undefined;
  readonly wake: () => void;
}

export class LeaderWait {
  private waiting: Waiting[] = [];

  /** `isOver` returns false while there is certainly no leader to ask. */
  constructor(
    private readonly isOver: () => boolean,
    private readonly runtime: Runtime,
    private readonly refused?: () => void,
  ) {}

  /**
   * Resolves at the next check at which the wait is over, the signal has aborted, or `until` has passed, a time of the
   * monotonic clock.
   */
  next(until: number, signal: AbortSignal | undefined): Promise<void> {
    if (this.waiting.length >= WAITING_MAX) {
      this.refused?.();
      return Promise.reject(
        new ClusterError('CLUSTER_BUSY', `${WAITING_MAX} requests wait for a leader already; it did not run`),
      );
    }
    return new Promise((wake) => {
      if (this.waiting.length === 0) this.checkLater(CHECK_MS);
      this.waiting.push({ until, signal, wake });
    });
  }

  private checkLater(ms: number): void {
    this.runtime.after(ms, () => this.check());
  }

  private check(): void {
    const now = this.runtime.mono();
    const isOver = this.isOver();
    let toSend = isOver ? SENT_AT_ONCE_MAX : 0;
    this.waiting = this.waiting.filter(({ until, signal, wake }) => {
      const isExpired = until <= now || signal?.aborted === true;
      if (!isExpired && toSend === 0) return true;
      if (!isExpired) toSend--;
      wake();
      return false;
    });
    if (this.waiting.length > 0) this.checkLater(isOver ? 0 : CHECK_MS);
  }
}
