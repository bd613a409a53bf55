/**
 * Locks of the cluster (X1 to X7). The leader grants them, and a quorum stores them.
 */
import { isObservable } from 'rxjs';
import { Inject, Injectable } from '@nestjs/common';
import { ALL_LOCKS_BAR, barOf, ClusterError, PERMIT_PREFIX, STORE_DEFAULTS } from '@nest-cluster/protocol';
import { checkKey } from '../codecs/store-key.js';
import { Samples } from '../support/samples.js';
import type { Durations } from '../support/durations.js';
import { NODE_RUNTIME, type Cancel, type Runtime } from '../support/runtime.js';
import { prepareAlone, runAlone } from '../methods/call-origin.js';
import type { Cluster } from '../membership/cluster.js';
import { Decisions } from '../coordination/decisions.js';
import { watchAbort } from '../coordination/run-waits.js';
import { currentWork, endFence, runWork, type Fence } from '../leadership/current-work.js';
import { LocalNode } from '../node/local-node.js';
import { StoreAccess } from '../store/store-access.js';
import { OWN_CLUSTER, OWN_EVENTS, RUNTIME } from '../node/tokens.js';
import { traced } from '../telemetry/traced.js';
import { settlesWithin } from '../support/with-timeout.js';
import { LockClaim } from './lock-claim.js';
import { nameOf, queueKeyOf, withoutSlot } from './lock-names.js';
import { LockHandovers } from './lock-handovers.js';
import { requestOf, type LockOptions, type LockRequest } from './lock-options.js';
import { PermitLines } from './permit-line.js';
import { Lock, NO_LOCK } from './lock.js';
import { holdObservable } from '../methods/application-call.js';
import type { EventDispatcher } from '../node/events/event-dispatcher.js';
import type { WithDurations } from '../support/duration-options.js';
import { holderIn, LockListings, statusesOf, type LockStatus } from './lock-listings.js';

export type { LockOptions, LockStatus };

/** Counters of the locks of this node. */
export interface LockCounters {
  /** Number of locks that this node holds. */
  readonly held: number;
  /** Number of locks that this node has lost before it released them. */
  readonly lost: number;
  /** How long calls waited for their lock. Includes those that did not get it in time. */
  readonly waitSeconds: Durations;
}

/** Maximum number of failed calls that are followed up. The locks of further ones end with their time to live. */
const WITHDRAWN_MAX = 10_000;
/** The memory of a call for each of its keys, in bytes. */
const LEASE_BYTES = 4_096;
/** Maximum duration of the last releases, in milliseconds. If all nodes stop, there is no leader for them. */
const RELEASE_MS = 1_000;

/**
 * Locks that at most one node holds at a time. Inject it anywhere. `run()` calls a function while it holds the lock. Each lock has
 * a fencing token and a signal that aborts before the lock is lost. Nodes that wait get the lock in order.
 */
@Injectable()
export class ClusterLocks {
  /** All calls whose leases have not ended. The discarded tables of a `Set` would keep them alive until a full garbage collection. */
  private readonly slots: (LockClaim | undefined)[] = [];
  private readonly freeSlots: number[] = [];
  /** The slot of the call that last got each register. */
  private readonly holders = new Map<string, number>();
  /** Number of calls that have failed, and may have got their lock since. */
  private withdrawn = 0;
  /** What new calls get. It narrows during a shutdown. */
  private admits: 'all' | 'free' | 'none' = 'all';
  private readonly waits = new Samples();
  private lost = 0;
  private readonly lines: PermitLines;
  private readonly handovers: LockHandovers;

  constructor(
    @Inject(Decisions) private readonly decisions: Decisions,
    @Inject(OWN_CLUSTER) private readonly cluster: Cluster,
    @Inject(LocalNode) private readonly node: LocalNode,
    @Inject(LockListings) private readonly listings: LockListings,
    @Inject(StoreAccess) store: StoreAccess,
    @Inject(RUNTIME) private readonly runtime: Runtime = NODE_RUNTIME,
    @Inject(OWN_EVENTS) private readonly events?: EventDispatcher,
  ) {
    this.handovers = new LockHandovers(decisions, store);
    this.lines = new PermitLines(decisions);
    this.followShutdown(node);
    decisions.registers.listeners.set('lock', ({ change: { key, register }, previous }) => {
      const claim = register === undefined && this.holders.size > 0 ? this.holderOf(key) : undefined;
      if (register === undefined && claim?.value !== previous?.value) this.handovers.noteForeignEnd(key);
      if (register === undefined) this.lines.noteFreeSlot(withoutSlot(key));
      if (claim?.state === 'holding' && claim.value === previous?.value)
        for (const lease of claim.leases) lease.feed({ type: 'doubt' });
    });
  }

  /**
   * The signal of the innermost lock of `@WithLock()` or `run()` under which the current code runs, also after `await` and in other
   * providers. Elsewhere it is already aborted.
   */
  get signal(): AbortSignal {
    return (currentWork(this) ?? NO_LOCK).signal;
  }

  /** The fencing token of that lock, and 0 elsewhere. */
  get token(): number {
    return (currentWork(this) ?? NO_LOCK).token;
  }

  /**
   * Runs the function while this node holds the lock, then releases the lock. Several keys are locked together, without a deadlock.
   * Rejects with `CLUSTER_LOCK_TAKEN` if the lock was not free in time. A returned Observable keeps the lock until it ends.
   * If the lock is lost, the function's writes to the store reject with `CLUSTER_LOCK_LOST`.
   *
   * @example
   * ```ts
   * await locks.run('invoice:42', async ({ signal }) => {
   *   await fetch('https://billing.example/invoices/42/send', { method: 'POST', signal });
   * });
   * ```
   */
  run<Result>(
    key: string | readonly string[],
    work: (lock: Lock) => Promise<Result> | Result,
    options: WithDurations<LockOptions> = {},
  ): Promise<Result> {
    return new Promise((resolve, reject) => {
      const perform = async (lock: Lock): Promise<Result> => {
        const result = await work(lock);
        if (!isObservable(result)) return result;
        const { values, ended } = holdObservable(
          result,
          lock.signal,
          (source) => this.run(key, () => source, options),
          (error) => this.events?.emitFailure(error, 'observable', 'work under a lock', String(key)),
        );
        resolve(values as Result);
        await ended;
        return result;
      };
      this.hold(key, perform, options).then(resolve, reject);
    });
  }

  private hold<Result>(
    key: string | readonly string[],
    work: (lock: Lock) => Promise<Result>,
    options: WithDurations<LockOptions>,
  ): Promise<Result> {
    return this.call(key, options, async (claim) => {
      const lock = await traced('lock wait', {}, () => this.wait(claim));
      if (typeof lock === 'string') throw this.taken(lock, claim.request);
      const fence: Fence = { check: () => claim.checkHeld() };
      const perform = (): Promise<Result> => traced('lock hold', {}, () => work(lock));
      // Replicas that wait for the lock all get their turn (L14).
      const isAlone = claim.request.waitMs === 0;
      const result = runWork(this, lock, isAlone ? () => runAlone(this, perform) : perform, fence);
      claim.work = result;
      let hasFailed = true;
      try {
        const value = await result;
        hasFailed = false;
        return value;
      } finally {
        claim.work = undefined;
        endFence(fence, hasFailed, this.runtime);
        await lock.release();
      }
    });
  }

  /**
   * Waits for the lock on one key or several. Resolves with null if it is not free in time. The caller must release it. Rejects with
   * `CLUSTER_NO_GUARANTEE`, `CLUSTER_NO_LEADER` and `CLUSTER_STOPPED`.
   */
  acquire(key: string | readonly string[], options: WithDurations<LockOptions> = {}): Promise<Lock | null> {
    const noteAlone = prepareAlone();
    return new Promise((resolve, reject) => {
      // The call lasts until the release, so that a shutdown waits for the holder as it does for the function of `run`.
      const hold = async (claim: LockClaim): Promise<void> => {
        const lock = await traced('lock wait', {}, () => this.wait(claim));
        if (typeof lock === 'string') return resolve(null);
        resolve(lock);
        if (claim.state !== 'holding') return;
        const finished = claim.awaitFinish();
        if (claim.request.waitMs === 0) noteAlone(lock, finished);
        await finished;
      };
      this.call(key, options, hold).catch(reject);
    });
  }

  /**
   * Takes a lock from its holder on any node, for operators. `token` is the one in `list()`. The next holder may begin before the signal
   * of this one aborts, so only fencing tokens keep their work apart. Resolves with false if the lock has another token, or is free.
   */
  async forceRelease(key: string, token: number): Promise<boolean> {
    const isPermit = typeof key === 'string' && key.startsWith(PERMIT_PREFIX);
    checkKey(key, STORE_DEFAULTS.keyBytesMax + (isPermit ? queueKeyOf('').length : 0));
    const { register } = await this.decisions.execute({ type: 'read', key: nameOf(key) });
    if (register === undefined || register.revision !== token) return false;
    await this.decisions.execute({
      type: 'delete',
      key: nameOf(key),
      condition: { type: 'revision', revision: token },
    });
    return true;
  }

  /** All held locks of the cluster. With the option `engine`, it asks the engine, and each lock has `waiting`. */
  async listAll(): Promise<LockStatus[]> {
    return [...(await this.listings.fetchAll())];
  }

  /** The held locks that this node knows: in a mesh all, and with the option `engine` those that it holds or waits for. */
  list(): LockStatus[] {
    const known = this.decisions.registers.entries('lock');
    return [
      ...statusesOf(Array.from(known, ([key, register]) => ({ key, register, ageMs: this.ageOf(key) }))),
    ];
  }

  /** Reads the counters, for metrics. */
  counters(): LockCounters {
    const held = this.claims.filter(({ state }) => state === 'holding').length;
    return { held, lost: this.lost, waitSeconds: this.waits.read() };
  }

  private get claims(): LockClaim[] {
    return this.slots.filter((claim) => claim !== undefined);
  }

  private holderOf(name: string): LockClaim | undefined {
    const slot = this.holders.get(name);
    return slot === undefined ? undefined : this.slots[slot];
  }

  private call<Result>(
    key: string | readonly string[],
    options: WithDurations<LockOptions>,
    act: (claim: LockClaim) => Promise<Result>,
  ): Promise<Result> {
    const { decisions } = this;
    const result = decisions.track(() => {
      const request = requestOf(key, options);
      const bytes = request.keys.reduce((sum, { length }) => sum + LEASE_BYTES + length, 0);
      return decisions.budget.admit(request.permits > 1 ? 'permit' : 'lock', bytes, () =>
        act(new LockClaim(request, decisions, this.handovers, this.lines, () => this.lost++)),
      );
    });
    // A lock is never held back for a turn after it was found valid.
    return result.catch(() => decisions.turn.spend(result));
  }

  /** Resolves with the lock, or with the key that was not free. */
  private async wait(claim: LockClaim): Promise<Lock | string> {
    const { keys, waitMs, signal } = claim.request;
    const since = this.runtime.mono();
    // Workers of a queue begin in `onModuleInit`, before the node enters its cluster.
    if (this.node.state === 'new' && waitMs > 0) {
      await this.node.gate.until('joined', { ms: waitMs, signal });
      signal?.throwIfAborted();
    }
    const { admits } = this;
    if (admits === 'none') throw leaving();
    this.decisions.check(true);
    signal?.throwIfAborted();
    const stopWatch = watchAbort(signal, (reason) => claim.cancel(reason));
    const slot = this.freeSlots.pop() ?? this.slots.length;
    this.slots[slot] = claim;
    try {
      const token = await claim.take(this.cluster.self.name, since + (admits === 'all' ? waitMs : 0));
      if (typeof token === 'number') return new Lock(keys[0], keys, token, claim);
      if (admits === 'free' && waitMs > 0) throw leaving();
      return token;
    } finally {
      stopWatch?.();
      this.waits.add(this.runtime.mono() - since);
      this.follow(claim, slot);
    }
  }

  /** Frees the slot when the leases have ended. Those of a failed call end now. */
  private follow(claim: LockClaim, slot: number): void {
    const hasFailed = claim.state !== 'holding';
    claim.cancel(undefined);
    if (!hasFailed) for (const name of claim.names) this.holders.set(name, slot);
    else if (++this.withdrawn > WITHDRAWN_MAX)
      claim.stop(new ClusterError('CLUSTER_BUSY', 'too many calls have failed'));
    void claim.ended.then(() => {
      if (hasFailed) this.withdrawn--;
      for (const name of claim.names) if (this.holders.get(name) === slot) this.holders.delete(name);
      this.slots[slot] = undefined;
      this.freeSlots.push(slot);
    });
  }

  private taken(key: string, { waitMs, permits }: LockRequest): ClusterError {
    return new ClusterError(
      'CLUSTER_LOCK_TAKEN',
      permits > 1
        ? `none of the ${permits} permits of ${key} was free within ${waitMs} ms`
        : `the lock on ${key} was not free within ${waitMs} ms${this.causeOf(key, waitMs)}`,
    );
  }

  private causeOf(key: string, waitMs: number): string {
    const { registers } = this.decisions;
    const register = registers.peek(nameOf(key));
    if (register === undefined) {
      const bar = registers.peek(ALL_LOCKS_BAR) ?? registers.peek(barOf(nameOf(key)));
      return bar === undefined ? '' : '; a node that the cluster has lost may still hold it';
    }
    if (this.holderOf(nameOf(key))?.state !== 'holding') return `; ${holderIn(register.value)} holds it`;
    const mayBeNested = waitMs > 0 && this.ageOf(key) >= waitMs;
    return `; another call on this node holds it${mayBeNested ? '. If this call is nested in that one, it waits for itself' : ''}`;
  }

  private ageOf(key: string): number {
    const now = this.runtime.mono();
    return Math.round(now - (this.decisions.registers.writtenAt(nameOf(key)) ?? now));
  }

  /**
   * `Decisions` waits for the calls. Those from before the shutdown are interrupted if they outlast the drain, and later ones at its
   * deadline: open requests may wait for them, and Nest waits for open requests (N6).
   */
  private followShutdown(node: LocalNode): void {
    let earlier: LockClaim[] = [];
    let deadline: Cancel | undefined;
    node.register('locks', {
      connect: () => {
        this.admits = 'all';
        this.handovers.forgetStore();
      },
      drain: () => (earlier = this.claims),
      handOver: (timeoutMs) => {
        deadline = this.runtime.after(timeoutMs, () => {
          this.admits = 'free';
          for (const claim of this.claims) claim.interrupt(leaving());
        });
        return this.interrupt(earlier.splice(0), timeoutMs);
      },
      release: () => {
        deadline?.();
        this.admits = 'none';
        return this.releaseAll();
      },
    });
  }

  private async interrupt(claims: readonly LockClaim[], timeoutMs: number): Promise<void> {
    const error = leaving();
    for (const claim of claims) claim.interrupt(error);
    await settlesWithin(
      timeoutMs,
      Promise.allSettled(claims.flatMap(({ work }) => work ?? [])),
      this.runtime,
    );
  }

  /** Work that ignores its signal keeps its lock until the time to live ends. */
  private async releaseAll(): Promise<void> {
    await this.interrupt(this.claims, RELEASE_MS);
    const free = this.claims.filter(({ work }) => work === undefined);
    for (const claim of free) void claim.release();
    await settlesWithin(RELEASE_MS, Promise.all(free.map(({ ended }) => ended)), this.runtime);
    for (const claim of this.claims) claim.stop(leaving());
  }
}

function leaving(): ClusterError {
  return new ClusterError('CLUSTER_STOPPED', 'this node leaves the cluster');
}
