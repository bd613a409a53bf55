/**
 * Finds a permit for one call (Z6). A permit is an ordinary lock on one of the key's slots, and only that lock gives safety.
 *
 * The call tries the slots that its line offers. Without an offer it waits for the key's queue lock, which keeps the order of arrival
 * (X4). It needs only its place in that queue, and may get a slot before it gets that lock.
 */
import type { Cancel } from '../support/runtime.js';
import { codeOf } from '../support/unknown-value.js';
import type { Decisions } from '../coordination/decisions.js';
import type { HeldLease } from '../coordination/held-lease.js';
import { nameOf, queueKeyOf, slotKeyOf } from './lock-names.js';
import type { LockRequest } from './lock-options.js';
import type { PermitLine, PermitLines, PermitSeeker } from './permit-line.js';

/** A node that crashes at the head of the queue stops the others for this time, in milliseconds. */
const QUEUE_TTL_MS = 2_000;
/** Interval of the surveys of the first call, in milliseconds. A slot that expires, or that a plain lock held, is not announced. */
const POLL_MS = 250;

export interface Permit {
  readonly slot: number;
  readonly lease: HeldLease;
  readonly token: number;
}

/** Throws if the call was cancelled. */
type OpenLease = (name: string, ttlMs: number, waitMs: number) => HeldLease;

export class PermitSearch implements PermitSeeker {
  ticket: string | undefined;
  isFirst = false;
  isLastTry = false;
  readonly tried = new Set<number>();
  private offer: { resolve(slot: number | undefined): void; reject(error: unknown): void } | undefined;
  private failure: { readonly error: unknown } | undefined;
  private timer: Cancel | undefined;
  private isOver = false;

  constructor(
    private readonly request: LockRequest,
    /** Monotonic time at which the wait ends. */
    private readonly until: number,
    private readonly decisions: Decisions,
    private readonly lines: PermitLines,
    private readonly openLease: OpenLease,
  ) {}

  /** Resolves with undefined if no slot was free in time. The caller cancels all other leases that were opened. */
  async findPermit(): Promise<Permit | undefined> {
    const line = this.lines.openLine(this.request.keys[0], this.request.permits);
    const isBehind = line.hasQueued;
    this.isLastTry = this.leftMs === 0;
    line.seekers.add(this);
    try {
      if (isBehind && !this.isLastTry) this.joinQueue(line);
      else line.requestSurvey();
      for (;;) {
        const slot = await this.awaitOffer();
        if (slot === undefined && this.isLastTry) return undefined;
        const permit = slot === undefined ? undefined : await this.trySlot(slot);
        if (permit !== undefined) return permit;
        if (this.ticket === undefined && !this.isLastTry) this.joinQueue(line);
        if (line.claims.delete(this)) line.requestSurvey();
      }
    } finally {
      this.isOver = true;
      this.timer?.();
      line.removeSeeker(this);
    }
  }

  offerSlot(slot: number | undefined): void {
    if (slot === undefined && !this.isLastTry) this.tried.clear();
    if (slot !== undefined || this.isLastTry || this.ticket === undefined) this.offer?.resolve(slot);
  }

  /** Rejects `findPermit` with this error, unless it is trying a slot and gets it. */
  abort(error: unknown): void {
    this.failure ??= { error };
    this.offer?.reject(error);
  }

  private get leftMs(): number {
    return Math.max(0, this.until - this.decisions.runtime.mono());
  }

  private awaitOffer(): Promise<number | undefined> {
    if (this.failure) throw this.failure.error;
    return new Promise((resolve, reject) => (this.offer = { resolve, reject }));
  }

  private joinQueue(line: PermitLine): void {
    // The line must have the order of the tickets.
    line.seekers.delete(this);
    line.seekers.add(this);
    const lease = this.openLease(nameOf(queueKeyOf(this.request.keys[0])), QUEUE_TTL_MS, this.leftMs);
    this.ticket = lease.value;
    const poll = (isFirst: boolean): void => {
      if (this.isOver) return;
      this.isFirst = isFirst;
      this.isLastTry = !isFirst || this.leftMs === 0;
      if (this.isLastTry) this.tried.clear();
      else this.timer = this.decisions.runtime.after(Math.min(POLL_MS, this.leftMs), () => poll(true));
      line.requestSurvey(isFirst);
    };
    lease.acquired.then(
      (token) => poll(token !== undefined),
      (error: unknown) => this.abort(error),
    );
  }

  private async trySlot(slot: number): Promise<Permit | undefined> {
    this.tried.add(slot);
    const lease = this.openLease(nameOf(slotKeyOf(this.request.keys[0], slot)), this.request.ttlMs, 0);
    try {
      const token = await lease.acquired;
      return token === undefined ? undefined : { slot, lease, token };
    } catch (error) {
      // Like a call for a lock, this one waits for a leader as long as it waits for holders.
      if (this.leftMs > 0 && isUnanswered(error)) return undefined;
      throw error;
    }
  }
}

function isUnanswered(error: unknown): boolean {
  return codeOf(error) === 'CLUSTER_NO_LEADER' || codeOf(error) === 'CLUSTER_QUORUM_UNAVAILABLE';
}
