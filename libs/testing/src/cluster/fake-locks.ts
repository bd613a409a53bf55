/** Locks that a unit test controls, for classes with `@WithLock()` or `ClusterLocks`. Needs neither a cluster nor Nest. */
import { setMaxListeners } from 'node:events';
import {
  ClusterError,
  type ClusterLocks,
  type Lock,
  type LockOptions,
  type LockStatus,
  type WithDurations,
} from '@nest-cluster/core';
import {
  bindLocks,
  currentWork,
  holdObservable,
  lockRequestOf,
  NO_LOCK,
  runWork,
  slotKeyOf,
} from '@nest-cluster/core/internal';
import { isObservable } from 'rxjs';

interface Grant {
  readonly keys: readonly string[];
  readonly slot: number;
  readonly token: number;
  readonly holder: string;
  readonly ending: AbortController;
}

const THIS_NODE = 'this node';

/**
 * Replaces a `ClusterLocks`: as a constructor argument, as a provider of a testing module, or bound to an instance. Calls for one key
 * run one after the other. The fake has no clock, so no lock expires, and only a `waitMs` of 0 ends a wait.
 */
export class FakeLocks {
  /** The keys of all locks that the tested code has got, in order. */
  readonly granted: string[] = [];
  readonly #grants = new Map<string, Grant>();
  #lastToken = 0;

  /** Like `ClusterLocks.signal`. */
  get signal(): AbortSignal {
    return (currentWork(this) ?? NO_LOCK).signal;
  }

  /** Like `ClusterLocks.token`. */
  get token(): number {
    return (currentWork(this) ?? NO_LOCK).token;
  }

  /** Makes `@WithLock()` methods of this instance use these locks, if Nest did not instantiate it. Returns the instance. */
  bind<Instance extends object>(instance: Instance): Instance {
    bindLocks(instance, this as FakeLocks as FakeLocks & ClusterLocks);
    return instance;
  }

  /** Gives the lock with all its permits to another node, so calls for it fail at once. Returns a function that frees it. */
  take(key: string, holder = 'another node'): () => void {
    this.lose(key);
    const grant = this.#grant([key], holder);
    return () => this.#end(grant, 'the test freed the lock');
  }

  /** Takes the lock, or each permit, from its holder, whose `signal` aborts. */
  lose(key: string): void {
    for (const grant of this.#grants.values())
      if (grant.keys.includes(key)) this.#end(grant, 'the test took the lock away');
  }

  /** Like `ClusterLocks.run()`. */
  async run<Result>(
    key: string | readonly string[],
    work: (lock: Lock) => Promise<Result> | Result,
    options?: WithDurations<LockOptions>,
  ): Promise<Result> {
    const lock = await this.acquire(key, options);
    if (lock === null)
      throw new ClusterError('CLUSTER_LOCK_TAKEN', `the lock on ${String(key)} was not free`);
    let stream: Promise<unknown> | undefined;
    try {
      const result = await runWork(this, lock, () => work(lock));
      if (!isObservable(result)) return result;
      const { values, ended } = holdObservable(result, lock.signal, (source) =>
        this.run(key, () => source, options),
      );
      stream = Promise.allSettled([ended]).then(() => lock.release());
      return values as Result;
    } finally {
      if (stream === undefined) await lock.release();
    }
  }

  /** Like `ClusterLocks.acquire()`. */
  async acquire(
    key: string | readonly string[],
    options: WithDurations<LockOptions> = {},
  ): Promise<Lock | null> {
    const { keys, permits, waitMs, signal } = lockRequestOf(key, options);
    const slots = Array.from({ length: permits }, (_, slot) => keys.map((one) => slotKeyOf(one, slot)));
    let slot: number;
    for (;;) {
      signal?.throwIfAborted();
      const others = slots.map((names) => names.flatMap((one) => this.#grants.get(one) ?? [])[0]);
      if (others[0] !== undefined && others[0].holder !== THIS_NODE) return null;
      slot = others.indexOf(undefined);
      if (slot >= 0) break;
      if (waitMs === 0) return null;
      await new Promise((resolve) => {
        for (const one of [...others.map((other) => other?.ending.signal), signal])
          one?.addEventListener('abort', resolve, { once: true });
      });
    }
    const grant = this.#grant(keys, THIS_NODE, slot);
    this.granted.push(...keys);
    const lock: Pick<Lock, keyof Lock> = {
      key: keys[0],
      keys,
      slot,
      token: grant.token,
      signal: grant.ending.signal,
      get isHeld() {
        return !grant.ending.signal.aborted;
      },
      release: async () => this.#end(grant, 'the lock was released'),
      [Symbol.asyncDispose]: () => lock.release(),
    };
    return lock as Lock;
  }

  /** Like `ClusterLocks.forceRelease()`. */
  async forceRelease(key: string, token: number): Promise<boolean> {
    const grant = this.#grants.get(key);
    if (grant?.token !== token) return false;
    this.#end(grant, 'the test took the lock away');
    return true;
  }

  /** The locks that are held now. */
  list(): LockStatus[] {
    return Array.from(this.#grants, ([key, { holder, token }]) => ({ key, holder, token, ageMs: 0 }));
  }

  #grant(keys: readonly string[], holder: string, slot = 0): Grant {
    const grant = { keys, slot, holder, token: ++this.#lastToken, ending: new AbortController() };
    setMaxListeners(0, grant.ending.signal);
    for (const key of keys) this.#grants.set(slotKeyOf(key, slot), grant);
    return grant;
  }

  #end({ keys, slot, ending }: Grant, why: string): void {
    if (ending.signal.aborted) return;
    for (const key of keys) this.#grants.delete(slotKeyOf(key, slot));
    ending.abort(new ClusterError('CLUSTER_LOCK_LOST', why));
  }
}

/** Creates a fake in which all locks are free. `take()` and `lose()` change that. */
export function fakeLocks(): FakeLocks & ClusterLocks {
  return new FakeLocks() as FakeLocks & ClusterLocks;
}
