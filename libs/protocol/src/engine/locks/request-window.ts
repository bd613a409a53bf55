/**
 * Limits the requests about locks that this node has under way. The others wait here and not in the connection, so the renewal of a
 * holder can pass them (G8), and the node knows when it is overloaded (G9).
 */
import { invariant } from '../../error.js';

const REQUESTS_MAX = 128;
/** No call is refused while requests wait for less, in milliseconds. */
const BACKLOG_MIN_MS = 1_000;
/** A call for a taken lock needs so many requests, and each of them may have to wait. */
const REQUESTS_PER_CALL = 4;

export class RequestWindow {
  private open = 0;
  /** The monotonic time since which each lock waits, in the order of arrival. */
  private readonly backlog = new Map<string, number>();
  private answeredAt = -Infinity;
  private failedAt = -Infinity;

  /** Returns false if the lock must wait until `takeNext` names it. */
  beginRequest(key: string, isUrgent: boolean, mono: number): boolean {
    if (isUrgent || this.open < REQUESTS_MAX) {
      this.open++;
      return true;
    }
    if (!this.backlog.has(key)) this.backlog.set(key, mono);
    return false;
  }

  endRequest(isAnswered: boolean, mono: number): void {
    invariant(this.open-- > 0, 'each answer about a lock belongs to a request');
    if (isAnswered) this.answeredAt = mono;
    else this.failedAt = mono;
  }

  /** That time was not the engine's, so it does not count as a wait. */
  noteBlock(ms: number, mono: number): void {
    for (const [key, since] of this.backlog) this.backlog.set(key, Math.min(since + ms, mono));
  }

  /** The lock that has waited longest, if there is room for its request. */
  takeNext(): string | undefined {
    if (this.backlog.size === 0 || this.open >= REQUESTS_MAX) return undefined;
    const [key] = this.backlog.keys();
    if (key !== undefined) this.backlog.delete(key);
    return key;
  }

  isWaiting(key: string): boolean {
    return this.backlog.size > 0 && this.backlog.has(key);
  }

  removeWaiting(key: string): void {
    if (this.backlog.size > 0) this.backlog.delete(key);
  }

  /** Whether a new call with this `waitMs` would only wait behind others. An outage is no overload, because calls outlast it. */
  isOverloaded(waitMs: number, mono: number): boolean {
    if (this.backlog.size === 0 || mono > this.answeredAt + BACKLOG_MIN_MS) return false;
    const [since = mono] = this.backlog.values();
    return mono - Math.max(since, this.failedAt) > Math.max(BACKLOG_MIN_MS, waitMs / REQUESTS_PER_CALL);
  }
}
