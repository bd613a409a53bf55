/** `wrap` of cache-manager loads a missing value once on each node. This one loads it once in the cluster. */
import { createHash } from 'node:crypto';
import { ClusterLeadership, ClusterLocks, type ClusterStore, type Lock } from '@nest-cluster/core';
import { messageOf, TextLogger } from '@nest-cluster/core/internal';

/** The required part of `CACHE_MANAGER`, or of a `Keyv`. */
export interface LoadedCache {
  /** Undefined for a missing key. */
  get(key: string): Promise<unknown>;
  /** `ttl` is in milliseconds. */
  set(key: string, value: unknown, ttl?: number): Promise<unknown>;
}

/** Time for which a node waits for the load of another one, in milliseconds. */
const WAIT_MS = 30_000;

/** Loads the missing values of a cache whose store is a `ClusterKeyv`. Create one for each cache, and keep it. */
export class ClusterCacheLoader {
  private readonly logger = new TextLogger('ClusterKeyv');
  private readonly loads = new Map<string, Promise<unknown>>();
  private hasWarned = false;

  constructor(
    private readonly cache: LoadedCache,
    private readonly store: ClusterStore,
  ) {}

  /**
   * The cached value, or else the result of `load`, which is cached for `ttl` milliseconds. One node loads under a lock, and the others
   * wait for its value. Without a leader, or after 30 s, a node loads by itself. Rejects if `load` does; then the next node tries.
   */
  async wrap<Value>(key: string, load: () => Value | Promise<Value>, ttl?: number): Promise<Value> {
    const cached = await this.cache.get(key);
    // The caller knows the type of the value.
    if (cached !== undefined) return cached as Value;
    const result = this.loads.get(key) ?? this.loadOnce(key, load, ttl).finally(() => this.loads.delete(key));
    this.loads.set(key, result);
    return result as Promise<Value>;
  }

  private async loadOnce(key: string, load: () => unknown, ttl: number | undefined): Promise<unknown> {
    const { cache, store } = this;
    const name = `nest-cluster:cache:${createHash('sha256').update(key).digest('base64url')}`;
    const lock = await this.lock(name).catch((error: unknown) => this.failed(error));
    const hasEngine = store.status.guarantee !== null;
    // The lock can arrive before the value of its last holder. A write to an engine resolves when this node has all earlier ones.
    if (lock && hasEngine)
      await store.set(name, true, { ttl: 1 }).catch((error: unknown) => this.failed(error));
    let spread: Promise<unknown> = Promise.resolve();
    try {
      const cached = await cache.get(key);
      if (cached !== undefined) return cached;
      const value = await load();
      await cache.set(key, value, ttl);
      // Deleting a missing key writes nothing, and resolves when all nodes have the earlier writes of this one.
      if (lock && !hasEngine)
        spread = store.delete(name, { ack: 'all' }).catch((error: unknown) => this.failed(error));
      return value;
    } finally {
      void spread.then(() => lock?.release()).catch((error: unknown) => this.failed(error));
    }
  }

  private async lock(name: string): Promise<Lock> {
    const { providers, ready } = this.store;
    if (!ready || providers.get(ClusterLeadership).leader === null)
      throw new Error('this node has no leader or no store');
    const lock = await providers.get(ClusterLocks).acquire(name, { waitMs: WAIT_MS });
    if (lock === null) throw new Error(`another node has been loading for ${WAIT_MS} ms`);
    this.hasWarned = false;
    return lock;
  }

  private failed(error: unknown): undefined {
    if (!this.hasWarned)
      this.logger.warn(`several nodes may load the same value for the cache: ${messageOf(error)}`);
    this.hasWarned = true;
  }
}
