/** `wrap` of cache-manager loads a missing value once on each node. This one loads it once in the cluster. */
import { createHash } from 'node:crypto';
import { ClusterLeadership, ClusterLocks, type ClusterStore, type Lock } from '@nest-cluster/core';
import { isRecord, messageOf, Once, TextLogger, TransientMap } from '@nest-cluster/core/internal';
import { Deletions } from './deletions.js';
import { ClusterKeyv } from './cluster-keyv.js';
import { entryKeyOf } from './entry-key.js';
import { Patience } from './patience.js';

/** The required part of `CACHE_MANAGER`, or of a `Keyv`. */
export interface LoadedCache {
  /** Undefined or null for a missing key. */
  get(key: string): Promise<unknown>;
  /** `ttl` is in milliseconds. */
  set(key: string, value: unknown, ttl?: number): Promise<unknown>;
}

/** Empty for the default of the cache, because cache-manager 8 takes an explicit `undefined` for no expiry. */
type TtlOf = (value: unknown) => readonly [ttl?: number];

/** Time for which a node waits for the load of another one, in milliseconds. */
const WAIT_MS = 30_000;

/** Loads the missing values of a cache whose store is a `ClusterKeyv`. Create one for each cache, and keep it. */
export class ClusterCacheLoader {
  private readonly logger = new TextLogger('ClusterKeyv');
  private readonly loads = new TransientMap<string, Promise<unknown>>();
  private miss: Promise<unknown> | undefined;
  private readonly warning = new Once();

  constructor(
    private readonly cache: LoadedCache,
    private readonly store: ClusterStore,
  ) {}

  /**
   * The cached value, or else the result of `load`, which is cached for `ttl` milliseconds, or for the default of the cache. One node loads under a lock, and the others
   * wait for its value. Without a leader, while the engine is silent, or after 30 s, a node loads by itself. Rejects if `load` does; then the next node tries.
   * A value whose key is deleted during its load is returned, but not cached.
   */
  async wrap<Value>(
    key: string,
    load: () => Value | Promise<Value>,
    ttl?: number | ((value: Value) => number),
  ): Promise<Value> {
    const cached = await this.cache.get(key);
    // The caller knows the type of the value.
    if (await this.isHit(cached)) return cached as Value;
    const ttlOf: TtlOf = (value) =>
      ttl === undefined ? [] : [typeof ttl === 'function' ? ttl(value as Value) : ttl];
    const result: Promise<unknown> =
      this.loads.get(key) ??
      this.loadOnce(key, load, ttlOf).finally(() => {
        if (this.loads.get(key) === result) this.loads.delete(key);
      });
    this.loads.set(key, result);
    return result as Promise<Value>;
  }

  private async loadOnce(key: string, load: () => unknown, ttlOf: TtlOf): Promise<unknown> {
    const { cache, store } = this;
    const entry = storeKeyOf(cache, key) ?? key;
    await Deletions.of(store).listen();
    const name = `nest-cluster:cache:${createHash('sha256').update(entry).digest('base64url')}`;
    const lock = await this.lock(name).catch((error: unknown) => this.failed(error));
    try {
      // The holder of a lock reads the value that an earlier one has loaded (X6).
      const cached = await cache.get(key);
      return (await this.isHit(cached)) ? cached : await this.loadAndSet(key, entry, load, ttlOf);
    } finally {
      lock?.release().catch((error: unknown) => this.failed(error));
    }
  }

  /** `entry` is the key in the store. */
  private async loadAndSet(key: string, entry: string, load: () => unknown, ttlOf: TtlOf): Promise<unknown> {
    const { cache, store } = this;
    let isOutdated = false;
    let writing: Promise<unknown> | undefined;
    const deletions = Deletions.of(store);
    const unwatch = deletions.watch(entry, () => {
      // Later callers must not get the value of this load.
      if (!isOutdated) this.loads.delete(key);
      isOutdated = true;
      return writing?.then(() => deletions.withdraw(entry)).catch((error: unknown) => this.failed(error));
    });
    try {
      const value = await load();
      // A value that was set meanwhile is newer.
      if (!(await this.isHit(await cache.get(key))) && !isOutdated)
        await (writing = cache.set(key, value, ...ttlOf(value)));
      return value;
    } finally {
      unwatch();
    }
  }

  /** Null is a cached value, unless the cache answers a miss with it, as cache-manager 6 does. */
  private async isHit(cached: unknown): Promise<boolean> {
    if (cached !== null) return cached !== undefined;
    return (await (this.miss ??= this.cache.get('nest-cluster:never-set').catch(() => null))) !== null;
  }

  private async lock(name: string): Promise<Lock> {
    const { internals, ready } = this.store;
    if (!ready || internals.providers.get(ClusterLeadership).leader === null)
      throw new Error('this node has no leader or no store');
    const lock = await Patience.of(this.store).whileAnswering((signal) =>
      internals.providers.get(ClusterLocks).acquire(name, { waitMs: WAIT_MS, signal }),
    );
    if (lock === null) throw new Error(`another node has been loading for ${WAIT_MS} ms`);
    this.warning.reset();
    return lock;
  }

  private failed(error: unknown): undefined {
    if (this.warning.isFirst())
      this.logger.warn(`several nodes may load the same value for the cache: ${messageOf(error)}`);
  }
}

/** The key in the cluster's store. The cache is a `ClusterKeyv`, a `Keyv` around one, or a manager of several. */
function storeKeyOf(cache: unknown, key: string): string | undefined {
  if (cache instanceof ClusterKeyv) return entryKeyOf(cache.prefix, key);
  if (!isRecord(cache)) return undefined;
  const { stores, store, namespace, useKeyPrefix } = cache;
  if (Array.isArray(stores))
    return stores.map((each) => storeKeyOf(each, key)).find((found) => found !== undefined);
  // Keyv 6 puts an adapter of its own around ours, which adds the namespace with another separator.
  if (isRecord(store) && typeof store['namespaceSeparator'] === 'string') {
    const start = typeof namespace === 'string' && namespace ? namespace + store['namespaceSeparator'] : '';
    return storeKeyOf(store['store'], start + key);
  }
  const hasPrefix = typeof namespace === 'string' && namespace !== '' && useKeyPrefix !== false;
  return storeKeyOf(store, hasPrefix && !key.startsWith(`${namespace}:`) ? `${namespace}:${key}` : key);
}
