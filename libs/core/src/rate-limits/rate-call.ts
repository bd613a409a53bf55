/** One call for a turn. If it is late for its turn, it needs another one: after a blocked event loop, all sleepers wake together (Z3). */
import { ClusterError, elapsedMs, type Instant } from '@nest-cluster/protocol';
import type { RateRequest } from './rate-options.js';
import type { Rate } from './rate-state.js';

/** A call may always be this late, in milliseconds, because the timers of a busy process are not more exact. */
const LATE_MS = 20;
/** The calls of a burst may wait this long for their answer, in milliseconds. A second reservation would find the burst used up. */
const BURST_LATE_MS = 250;
const LEAD_MS_MAX = 2_000;
/** Number of turns that a call may miss after its `waitMs`. */
const OVERDUE_MAX = 8;
/** A call waits at least this long after its `waitMs` for a slow store, in milliseconds, because its write may follow another one. */
const OVERDUE_MS = 1_000;

/** A turn that is reserved for a call. */
export interface Turn {
  readonly call: RateCall;
  readonly rate: Rate;
  readonly plannedAt: Instant;
  readonly delayMs: number;
}

export class RateCall {
  /** Resolves with 0 when the turn has come, or with the milliseconds until a turn that is too far away. */
  readonly result: Promise<number>;
  hasTurn = false;
  /** True once the call was found to fit into its `waitMs`. It then outlasts a time without decisions. */
  isAdmitted = false;
  private onEnd: (() => void) | undefined;
  private resolve!: (retryAfterMs: number) => void;
  private reject!: (reason: unknown) => void;
  private overdue = 0;
  /** The lead that this call has learned from the turns that it missed. */
  private ownLeadMs = 0;
  /** The lead that the node has learned from earlier reservations. */
  private storeLeadMs = 0;

  constructor(
    readonly request: RateRequest,
    /** Monotonic time of the last turn that the call accepts. */
    readonly until: number,
  ) {
    this.result = new Promise((resolve, reject) => {
      this.resolve = resolve;
      this.reject = reject;
    });
  }

  watchEnd(onEnd: () => void): void {
    this.onEnd = onEnd;
  }

  /** If answers take longer than a call may be late, only a turn that lies this far ahead can be met. */
  get leadMs(): number {
    return Math.max(this.ownLeadMs, this.storeLeadMs);
  }

  /** An answer that is in time for a turn at once needs no lead, which would only delay the call. */
  expectAnswer(answerMs: number, { turnMs, burst }: Rate): void {
    const { cost } = this.request;
    const lateMs = Math.max(LATE_MS, (cost * turnMs) / 2, Math.min((burst - cost) * turnMs, BURST_LATE_MS));
    this.storeLeadMs = answerMs < lateMs ? 0 : Math.min(answerMs, LEAD_MS_MAX);
  }

  /** The time of a slow write is added to `waitMs`. Otherwise each write could serve only one call. */
  acceptsDelay(delayMs: number, mono: number): boolean {
    return delayMs <= Math.max(this.leadMs, this.until - mono + this.storeLeadMs);
  }

  answer(retryAfterMs: number): void {
    this.onEnd?.();
    this.resolve(retryAfterMs);
  }

  fail(reason: unknown): void {
    this.onEnd?.();
    this.reject(reason);
  }

  isLate({ plannedAt, delayMs, rate: { turnMs, burst } }: Turn, now: Instant): boolean {
    const { cost } = this.request;
    const ownMs = cost * turnMs;
    // Half of a turn is left for the way to the server. A call that cannot wait would be refused because of its own first turn.
    const turnLateMs = delayMs <= this.leadMs && now.mono + ownMs > this.until ? ownMs : ownMs / 2;
    const burstLateMs = delayMs <= this.leadMs ? Math.min((burst - cost) * turnMs, BURST_LATE_MS) : 0;
    return elapsedMs(plannedAt, now) - delayMs >= Math.max(LATE_MS, turnLateMs, burstLateMs);
  }

  /** `answerMs`: how long the reservation of the missed turn took. */
  missTurn(answerMs: number, mono: number): void {
    this.hasTurn = false;
    this.ownLeadMs = Math.min(answerMs, 2 * this.leadMs + LATE_MS, LEAD_MS_MAX);
    if (mono >= this.until && ++this.overdue >= OVERDUE_MAX) this.failAsBusy('has missed each of its turns');
  }

  /** A call with `localLimit` goes on waiting, because it gets a turn from its node if the write fails (Z5). */
  endIfOverdue(mono: number): void {
    if (!this.request.localRate && mono >= this.until + Math.max(OVERDUE_MS, this.leadMs))
      this.failAsBusy('has got no turn in time');
  }

  private failAsBusy(what: string): void {
    this.fail(
      new ClusterError(
        'CLUSTER_BUSY',
        `a call ${what} for ${this.request.key}, because this process or the store is overloaded`,
      ),
    );
  }
}
