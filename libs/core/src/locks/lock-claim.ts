/**
 * One call for a lock, with a lease for each of its keys. All calls take their keys in the same order, so no two of them wait for each
 * other.
 *
 *   state     has all keys   a key is not free, interrupted   a lease is lost   released
 *   waiting   holding        released                         (starts again)
 *   holding                  (aborts the signal)              lost              released
 *   lost                                                                        released
 */
import { ALL_LOCKS_BAR, ClusterError, STORE_DEFAULTS } from '@nest-cluster/protocol';
import { StoreValue } from '../codecs/store-value.js';
import { messageOf } from '../support/unknown-value.js';
import type { Decisions } from '../coordination/decisions.js';
import { HeldLease, type LeaseLoss } from '../coordination/held-lease.js';
import { leaseSignal } from '../host/lease-signal.js';
import type { LockHandovers } from './lock-handovers.js';
import { nameOf, slotKeyOf } from './lock-names.js';
import type { LockRequest } from './lock-options.js';
import type { PermitLines } from './permit-line.js';
import { PermitSearch } from './permit-search.js';

/** V8 may allocate an array literal in the old generation, where it would keep the whole call alive after its end. */
const NO_LEASES: readonly HeldLease[] = [];
/** Pause after the store has failed to catch up, in milliseconds. An engine that is down fails at once. */
const RETRY_MS = 100;

export class LockClaim {
  state: 'waiting' | 'holding' | 'lost' | 'released' = 'waiting';
  /** Set while the function of `run` is under way. */
  work: Promise<unknown> | undefined;
  private finished: (() => void) | undefined;
  private onLost: ((error: ClusterError, cause: LeaseLoss) => void) | undefined;
  /** The call has waited for another holder. */
  hasWaited = false;
  /** Names of its registers. */
  names: readonly string[];
  leases = NO_LEASES;
  slot = 0;
  /** The leases that the search for a permit has opened, and that have not ended. */
  private searched: Set<HeldLease> | undefined;
  /** The value of its registers. */
  value = '';
  /** Created when it is needed: most locks are released without it, and errors are slow to create. */
  private controller: AbortController | undefined;
  private reason:
    { readonly code: 'CLUSTER_LOCK_LOST' | 'CLUSTER_STOPPED'; readonly why: string } | undefined;
  /** The lock was lost while it was held. It is also the reason of the signal, by which a job recognises it. */
  private loss: ClusterError | undefined;
  private cancelledBy: unknown;
  /** Ends the wait for the store or for a slot. */
  private wake: (() => void) | undefined;
  private keptUntil = -Infinity;

  constructor(
    readonly request: LockRequest,
    private readonly decisions: Decisions,
    private readonly handovers: LockHandovers,
    private readonly lines: PermitLines,
    private readonly lost: () => void,
  ) {
    this.names = request.keys.map(nameOf);
  }

  /** Resolves when the holder has nothing more to finish: the lock is released or lost, or the shutdown has interrupted it. */
  awaitFinish(): Promise<void> {
    return new Promise((finished) => (this.finished = finished));
  }

  /** Calls `onLost` if the lock is lost while it is held. That costs less than the signal. */
  watchLoss(onLost: (error: ClusterError, cause: LeaseLoss) => void): void {
    this.onLost = onLost;
  }

  get signal(): AbortSignal {
    if (this.controller === undefined) {
      this.controller = new AbortController();
      leaseSignal(this.controller, () => this.reviewLeases());
      if (this.reason !== undefined) this.abort(this.reason.code, this.reason.why);
    }
    return this.controller.signal;
  }

  get isHeld(): boolean {
    return this.state === 'holding' && this.leases.every(({ isHeld }) => isHeld);
  }

  /** Resolves when all leases have ended. */
  get ended(): Promise<unknown> {
    const leases = this.openLeases;
    return (
      (leases.length === 1 ? leases[0]?.ended : undefined) ?? Promise.all(leases.map(({ ended }) => ended))
    );
  }

  /** Resolves with the token, or with the key that was not free by the monotonic time `until`. */
  async take(holder: string, until: number): Promise<number | string> {
    const { runtime } = this.decisions;
    const { keys, permits } = this.request;
    for (;;) {
      const token = await (permits > 1 ? this.takePermit(holder, until) : this.takeKeys(holder, until));
      if (this.state !== 'waiting') throw this.cancelledBy;
      if (typeof token === 'string') return token;
      const hasWrites = this.handovers.hasWrites(this.names, token) || (await this.awaitWrites(token, until));
      if (this.state !== 'waiting') throw this.cancelledBy;
      const lapsed = keys.find((_key, at) => !this.leases[at]?.isHeld);
      if (lapsed === undefined && hasWrites) return this.hold(token);
      if (lapsed !== undefined && runtime.mono() >= until) return lapsed;
      for (const lease of this.leases) lease.feed({ type: 'release', keepMs: 0 });
      this.leases = NO_LEASES;
    }
  }

  /** Timers are late after a pause of the process, so this looks at the clock (L9). */
  reviewLeases(): void {
    if (this.state === 'holding' && !this.isHeld)
      for (const lease of this.leases) lease.feed({ type: 'tick' });
  }

  /** Throws if another holder may have begun (X8). Work that has released its lock by itself goes on without one. */
  checkHeld(): void {
    this.reviewLeases();
    const { loss } = this;
    if (loss)
      throw new ClusterError(loss.code, `nothing was written, because ${loss.message}`, { cause: loss });
  }

  /** Ends a wait with this error, and frees the keys that it has. */
  cancel(reason: unknown): void {
    if (this.state !== 'waiting') return;
    this.state = 'released';
    this.cancelledBy = reason;
    this.wake?.();
    for (const lease of this.openLeases) lease.cancel(reason);
  }

  /** Makes no further call. Its registers end with their time to live. */
  stop(error: ClusterError): void {
    for (const lease of this.openLeases) lease.stop(error);
  }

  /** Ends a wait, or aborts the signal. The lock stays until it is released. */
  interrupt(error: ClusterError): void {
    this.cancel(error);
    this.abort('CLUSTER_STOPPED', error.message);
    this.finished?.();
  }

  release(): Promise<void> {
    if (this.state === 'released') return Promise.resolve();
    if (this.work !== undefined) this.reviewLeases();
    const passed = this.state === 'holding' ? this.handovers.passWrites() : undefined;
    this.state = 'released';
    this.abort('CLUSTER_LOCK_LOST', `the lock on ${this.request.keys.join(', ')} was released`);
    return passed === undefined ? this.releaseLeases() : passed.then(() => this.releaseLeases());
  }

  private get openLeases(): readonly HeldLease[] {
    return this.searched ? [...this.searched] : this.leases;
  }

  private async takeKeys(holder: string, until: number): Promise<number | string> {
    const { decisions } = this;
    const { keys, ttlMs } = this.request;
    const value = (this.value = this.createValue(holder));
    let token = 0;
    for (const [at, key] of keys.entries()) {
      const waitMs = Math.max(0, until - decisions.runtime.mono());
      const plan = { key: this.names[at] as string, value, ttlMs, waitMs };
      const { ends } = this.handovers;
      const lease = new HeldLease(plan, decisions, (why, cause) => this.lose(key, why, cause));
      this.leases = this.leases.concat(lease);
      const revision = await decisions.turn.spend(lease.acquired);
      if (this.state !== 'waiting' || revision === undefined) return key;
      // The copy of this node may not have shown the last holder yet, but it shows that holder's end before the grant (C19).
      this.hasWaited ||= lease.wasTaken || this.handovers.hasEndedSince(plan.key, ends);
      token = Math.max(token, revision);
    }
    return token;
  }

  private async takePermit(holder: string, until: number): Promise<number | string> {
    const { decisions, request } = this;
    const [key] = request.keys;
    const searched = (this.searched ??= new Set());
    const search = new PermitSearch(request, until, decisions, this.lines, (name, ttlMs, waitMs) => {
      if (this.state !== 'waiting') throw this.cancelledBy;
      // With a shared value, the withdrawal of a failed try would release a later grant of the same slot.
      const plan = { key: name, value: this.createValue(holder), ttlMs, waitMs };
      const lease = new HeldLease(plan, decisions, (why, cause) => {
        if (this.leases[0]?.value === plan.value) this.lose(key, why, cause);
      });
      searched.add(lease);
      void lease.ended.then(() => searched.delete(lease));
      return lease;
    });
    this.wake = () => search.abort(this.cancelledBy);
    const permit = await decisions.turn.spend(search.findPermit());
    if (permit === undefined) return key;
    void permit.lease.ended.then(() => this.lines.openLine(key, request.permits).requestSurvey(true));
    for (const lease of searched) if (lease !== permit.lease) lease.cancel(undefined);
    this.hasWaited ||= search.ticket !== undefined;
    this.slot = permit.slot;
    this.names = [nameOf(slotKeyOf(key, permit.slot))];
    this.leases = NO_LEASES.concat(permit.lease);
    this.value = permit.lease.value;
    return permit.token;
  }

  private createValue(holder: string): string {
    return StoreValue.of({ holder, id: this.decisions.runtime.id() }, STORE_DEFAULTS.valueBytesMax).text;
  }

  /** Resolves with false if the call should let other nodes have the lock, and ask for it again (X6). */
  private awaitWrites(token: number, until: number): Promise<boolean> {
    const { runtime } = this.decisions;
    return new Promise((resolve, reject) => {
      this.wake = () => resolve(false);
      this.handovers.receiveWrites(token).then(
        () => resolve(true),
        (cause: unknown) => {
          if (runtime.mono() + RETRY_MS < until) runtime.after(RETRY_MS, () => resolve(false));
          else reject(outdatedStore(this.request.keys, cause));
        },
      );
    });
  }

  private releaseLeases(): Promise<void> {
    const { runtime } = this.decisions;
    const keepMs = this.request.holdMinMs && Math.max(0, this.keptUntil - runtime.mono());
    return new Promise((resolve) => {
      let left = this.leases.length;
      const released = (): void => {
        if (--left > 0) return;
        resolve();
        this.finished?.();
      };
      for (const lease of this.leases) lease.release(keepMs, released);
    });
  }

  private hold(token: number): number {
    const { holdMinMs, holdMaxMs } = this.request;
    this.state = 'holding';
    if (holdMinMs > 0) this.keptUntil = this.decisions.runtime.mono() + holdMinMs;
    if (holdMaxMs < Infinity)
      for (const lease of this.leases) lease.feed({ type: 'limit', forMs: holdMaxMs });
    return token;
  }

  /** The other keys stay locked until the work has stopped, and releases them. */
  private lose(key: string, why: string, cause: LeaseLoss): void {
    if (this.state !== 'holding') return;
    this.state = 'lost';
    this.lost();
    this.finished?.();
    const message = `the lock on ${key} was lost: ${why}`;
    // After a loss of data all locks are barred, and no operator has released this one.
    const isForgotten = cause === 'gone' && this.decisions.registers.peek(ALL_LOCKS_BAR) !== undefined;
    this.loss = new ClusterError('CLUSTER_LOCK_LOST', message);
    this.onLost?.(this.loss, isForgotten ? 'late' : cause);
    this.abort('CLUSTER_LOCK_LOST', message);
  }

  private abort(code: 'CLUSTER_LOCK_LOST' | 'CLUSTER_STOPPED', why: string): void {
    this.reason ??= { code, why };
    this.controller?.abort(this.loss ?? new ClusterError(this.reason.code, this.reason.why));
  }
}

function outdatedStore(keys: readonly string[], cause: unknown): ClusterError {
  return new ClusterError(
    cause instanceof ClusterError ? cause.code : 'CLUSTER_STORE_NOT_READY',
    `the lock on ${keys.join(', ')} was not taken, because this node may lack the writes of its last holder: ${messageOf(cause)}`,
    { cause },
  );
}
