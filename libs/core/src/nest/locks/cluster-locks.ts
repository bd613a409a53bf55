/**
 * Locks of the cluster (X1 to X5). The leader grants them, and a quorum stores them.
 */
import { Inject, Injectable } from '@nestjs/common';
import { ClusterError, STORE_DEFAULTS } from '@nest-cluster/protocol';
import { checkKey, Samples, StoreValue } from '../../planes/index.js';
import type { Durations } from '../../ports/durations.js';
import { NODE_RUNTIME, TIMER_MAX_MS, type Runtime } from '../../ports/runtime.js';
import { isRecord } from '../../ports/unknown-value.js';
import type { Cluster } from '../cluster.js';
import { Decisions } from '../coordination/decisions.js';
import { OWN_CLUSTER, RUNTIME } from '../tokens.js';
import { traced } from '../tracing/traced.js';
import { settlesWithin } from '../with-timeout.js';
import { TurnBudget } from '../turn-budget.js';
import { leaving, Lock, nameOf, persist } from './lock.js';
import { numberOf } from '../../ports/typed-value.js';
import { invalidOption, noteUnknown } from '../options/call-options.js';
import { LocalNode } from '../node/local-node.js';

/** Options for locks. */
export interface LockOptions {
  /** Maximum time to wait for the lock, in milliseconds. 0: do not wait. Default 30,000. */
  readonly waitMs?: number;
  /**
   * Time after which the lock is free if this node fails, in milliseconds. The node renews the lock while it holds it. Default
   * 10,000; from 100 to 3,600,000.
   */
  readonly ttlMs?: number;
  /** Aborting it ends the wait. Default: none. */
  readonly signal?: AbortSignal;
}

/** A lock as the status shows it. */
export interface LockStatus {
  /** The locked key. */
  readonly key: string;
  /** Name of the node that holds it. */
  readonly holder: string;
  /** Its fencing token. */
  readonly token: number;
}

/** Counters of the locks of this node. */
export interface LockCounters {
  /** Number of locks that this node holds. */
  readonly held: number;
  /** Number of locks that this node has lost before it released them. */
  readonly lost: number;
  /** How long calls waited for their lock. Includes those that did not get it in time. */
  readonly waitSeconds: Durations;
}

const WAIT_MS = 30_000;
const TTL_MS = 10_000;
const LOCK_TTL_MS_MIN = 100;
/** After a crash, no node can take the lock for this time. */
const LOCK_TTL_MS_MAX = 3_600_000;
const WAIT_MS_MAX = TIMER_MAX_MS;
/** Maximum number of failed calls that are followed up. The locks of further ones end with their time to live. */
const WITHDRAWN_MAX = 10_000;
/** Maximum duration of the last releases, in milliseconds. If all nodes stop, there is no leader for them. */
const RELEASE_MS = 1_000;

/**
 * Locks that at most one node holds at a time. Inject it anywhere. `run()` calls a function while it holds the lock. Each lock has
 * a fencing token and a signal that aborts before the lock is lost. Nodes that wait get the lock in order.
 */
@Injectable()
export class ClusterLocks {
  private readonly turn: TurnBudget;
  private readonly held = new Set<Lock>();
  /** Work that is under way, by its lock. */
  private readonly running = new Map<Lock, Promise<unknown>>();
  /** Calls that have failed, and may have got their lock since. */
  private readonly withdrawn = new Set<Promise<void>>();
  private readonly waits = new Samples();
  private lost = 0;

  constructor(
    @Inject(Decisions) private readonly decisions: Decisions,
    @Inject(OWN_CLUSTER) private readonly cluster: Cluster,
    @Inject(LocalNode) node: LocalNode,
    @Inject(RUNTIME) private readonly runtime: Runtime = NODE_RUNTIME,
  ) {
    this.turn = new TurnBudget(runtime);
    node.register('locks', {
      handOver: (timeoutMs) => this.releaseAll(timeoutMs),
      // This node may have got further locks since.
      release: () => this.releaseAll(RELEASE_MS),
    });
  }

  /**
   * Runs the function while this node holds the lock, then releases the lock. Rejects with `CLUSTER_LOCK_TAKEN` if the lock was
   * not free in time.
   */
  async run<Result>(
    key: string,
    work: (lock: Lock) => Promise<Result> | Result,
    options: LockOptions = {},
  ): Promise<Result> {
    const lock = await this.acquire(key, options);
    if (lock === null)
      throw new ClusterError(
        'CLUSTER_LOCK_TAKEN',
        `the lock on ${key} was not free within ${numberOf(options.waitMs, 'milliseconds') ?? WAIT_MS} ms${this.holderOf(key)}`,
      );
    const result = (async () => traced('lock hold', {}, () => work(lock)))();
    this.running.set(lock, result);
    try {
      return await result;
    } finally {
      this.running.delete(lock);
      await lock.release();
    }
  }

  /**
   * Waits for the lock. Resolves with null if it is not free in time. The caller must release it. Rejects with
   * `CLUSTER_NO_GUARANTEE`, `CLUSTER_NO_LEADER` and `CLUSTER_STOPPED`.
   */
  async acquire(key: string, options: LockOptions = {}): Promise<Lock | null> {
    checkKey(key, STORE_DEFAULTS.keyBytesMax);
    noteUnknown('a lock', options, ['waitMs', 'ttlMs', 'signal']);
    const { waitMs: wait = WAIT_MS, ttlMs: ttl = TTL_MS, signal } = options;
    const waitMs = checkedMs('waitMs', wait, 0, WAIT_MS_MAX);
    const ttlMs = checkedMs('ttlMs', ttl, LOCK_TTL_MS_MIN, LOCK_TTL_MS_MAX);
    return traced('lock wait', {}, () => this.wait(key, waitMs, ttlMs, signal));
  }

  private async wait(
    key: string,
    waitMs: number,
    ttlMs: number,
    signal: AbortSignal | undefined,
  ): Promise<Lock | null> {
    const since = this.runtime.mono();
    try {
      for (;;) {
        const { registers } = this.decisions;
        const leftMs = since + (registers.takesOnlyFreeLocks ? 0 : waitMs) - this.runtime.mono();
        const lock = await this.request(key, Math.max(0, leftMs), ttlMs, signal);
        if (lock === null && waitMs > 0 && registers.takesOnlyFreeLocks) throw leaving();
        if (lock !== 'expired') return lock;
        if (leftMs <= 0) return null;
      }
    } catch (error) {
      // A lock itself is never held back: the node could begin to leave before its work is known.
      return await this.turn.spend(Promise.reject(error));
    } finally {
      this.waits.add(this.runtime.mono() - since);
    }
  }

  /** `expired`: this node got the lock, and lost it before it knew. */
  private async request(
    key: string,
    waitMs: number,
    ttlMs: number,
    signal: AbortSignal | undefined,
  ): Promise<Lock | null | 'expired'> {
    if (this.decisions.registers.isLeaving) throw leaving();
    const { text: value } = StoreValue.of(
      { holder: this.cluster.self.name, id: this.runtime.id() },
      STORE_DEFAULTS.valueBytesMax,
    );
    try {
      return await this.take(key, value, { waitMs, ttlMs, signal });
    } catch (error) {
      if (this.withdrawn.size >= WITHDRAWN_MAX) throw error;
      const withdrawn = this.withdraw(nameOf(key), value, ttlMs).finally(() =>
        this.withdrawn.delete(withdrawn),
      );
      this.withdrawn.add(withdrawn);
      throw error;
    }
  }

  private async take(
    key: string,
    value: string,
    { waitMs, ttlMs, signal }: { waitMs: number; ttlMs: number; signal: AbortSignal | undefined },
  ): Promise<Lock | null | 'expired'> {
    const name = nameOf(key);
    const condition = { type: 'absent' } as const;
    let since = this.runtime.clocks();
    const { type, register } = await this.decisions.execute(
      { type: 'write', key: name, value, ttlMs, condition, waitMs, isUnique: true },
      signal,
    );
    if (type === 'conflict' || register === undefined) return null;
    const { revision } = register;
    // The time to live began after the wait. A renewal provides an earlier time.
    if (this.runtime.mono() - since.mono > ttlMs / 3) {
      since = this.runtime.clocks();
      const renewed = await this.decisions.execute({ type: 'renew', key: name, revision });
      if (renewed.type === 'conflict') return 'expired';
    }
    const lock = new Lock(key, revision, ttlMs, since, this.decisions, (ended, isLost) => {
      this.held.delete(ended);
      if (isLost) this.lost++;
    });
    this.held.add(lock);
    if (lock.isHeld) return lock;
    // The answer came too late (X1). The register may still exist.
    await lock.release();
    return 'expired';
  }

  /** Releases a lock that was given to a call that had ended. Otherwise no node could take it until its time to live ends. */
  private withdraw(name: string, value: string, ttlMs: number): Promise<void> {
    return persist(ttlMs, this.runtime, async () => {
      const { register } = await this.decisions.execute({ type: 'read', key: name });
      if (register?.value !== value) return;
      const condition = { type: 'revision', revision: register.revision } as const;
      await this.decisions.execute({ type: 'delete', key: name, condition });
    });
  }

  /** All held locks of the cluster, as this node knows them. */
  list(): LockStatus[] {
    return [...this.each()];
  }

  /** @internal Like `list`, for a walk over several turns. */
  *each(): IterableIterator<LockStatus> {
    for (const [key, register] of this.decisions.registers.entries('lock'))
      yield { key, holder: holderIn(register.value), token: register.revision };
  }

  private holderOf(key: string): string {
    const register = this.decisions.registers.peek(nameOf(key));
    if (register === undefined) return '';
    const holder = holderIn(register.value);
    // A call under the same lock would wait until its timeout, so the message names the reason.
    return holder === this.cluster.self.name
      ? '; this node holds it, and locks are not re-entrant'
      : `; ${holder} holds it`;
  }

  /** Reads the counters, for metrics. */
  counters(): LockCounters {
    return { held: this.held.size, lost: this.lost, waitSeconds: this.waits.read() };
  }

  /** @internal Number of calls that wait at this node as the leader, by key. */
  waiting(): ReadonlyMap<string, number> {
    const prefix = nameOf('');
    const counts = [...this.decisions.registers.waiting()].filter(([name]) => name.startsWith(prefix));
    return new Map(counts.map(([name, count]) => [name.slice(prefix.length), count]));
  }

  /**
   * Aborts the work under locks, waits for its end, and releases the locks. Work that runs longer keeps its lock until the time to
   * live ends.
   */
  private async releaseAll(timeoutMs: number): Promise<void> {
    for (const lock of this.held) lock.abort('this node leaves the cluster');
    await settlesWithin(timeoutMs, Promise.allSettled(this.running.values()), this.runtime);
    const free = [...this.held].filter((lock) => !this.running.has(lock));
    const releases = [...free.map((lock) => lock.release()), ...this.withdrawn];
    await settlesWithin(RELEASE_MS, Promise.all(releases), this.runtime);
  }
}

function holderIn(value: string): string {
  const content = new StoreValue(value).copy();
  const holder = isRecord(content) ? content['holder'] : undefined;
  return typeof holder === 'string' ? holder : '';
}

function checkedMs(name: string, value: number, min: number, max: number): number {
  const ms = numberOf(value, 'milliseconds') ?? NaN;
  if (ms >= min && ms <= max) return ms;
  throw invalidOption(name, value, `a number of milliseconds from ${min} to ${max}`);
}
