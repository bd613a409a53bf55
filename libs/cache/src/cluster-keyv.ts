/**
 * A store for Keyv on the store of the cluster. It follows the interface of Keyv 5, which Keyv 6 accepts as well. It does not import
 * Keyv's types, because they differ between these versions.
 */
import { Logger } from '@nestjs/common';
import { ClusterError, type ClusterStore, type StoreWriteOptions } from '@nest-cluster/core';
import { messageOf, runtimeOf } from '@nest-cluster/core/internal';

/** Options of a `ClusterKeyv`. */
export interface ClusterKeyvOptions {
  /** Start of the keys in the cluster's store. Default `cache:`. */
  readonly prefix?: string;
  /** Nodes that must hold a write before it resolves. Default `local`. */
  readonly ack?: StoreWriteOptions['ack'];
  /** New keys are not cached while the cluster's store has this many entries, of any kind. Default 100,000. */
  readonly entriesMax?: number;
}

/** Minimum time between two warnings with the same code, in milliseconds. */
const WARNING_INTERVAL_MS = 60_000;
const DELETED_AT_ONCE = 100;

/**
 * A cache that all nodes share, for Keyv and Nest's `CacheModule`. Reads are local. It never rejects: while this node does not have
 * the store, every read is a miss. Writes and deletes that fail have no effect, and the log contains the reason.
 */
export class ClusterKeyv {
  /** Keyv 5 offers `iterator()` only for dialects that it knows, so this names one of them. */
  readonly opts: Record<string, unknown> = { dialect: 'redis', url: '' };
  /** Set by Keyv, which also adds it to the keys. `clear()` deletes only this namespace; without one, the whole cache. */
  namespace?: string | undefined;

  private readonly logger = new Logger('ClusterKeyv');
  private readonly warnedAt = new Map<string, number>();
  private readonly prefix: string;
  private readonly writing: StoreWriteOptions;
  private readonly entriesMax: number;

  constructor(
    private readonly store: ClusterStore,
    { prefix = 'cache:', ack = 'local', entriesMax = 100_000 }: ClusterKeyvOptions = {},
  ) {
    this.prefix = prefix;
    this.writing = { ack };
    this.entriesMax = entriesMax;
  }

  /** The value; undefined if it is not cached or this node does not have the store. */
  async get<Value>(key: string): Promise<Value | undefined> {
    return this.store.ready ? this.store.get<Value>(this.prefix + key) : undefined;
  }

  /**
   * Resolves with false if the value was not cached. Then the earlier value is deleted. `ttl` is in milliseconds; without it, the value
   * does not expire.
   */
  async set(key: string, value: unknown, ttl?: number): Promise<boolean> {
    const entry = this.prefix + key;
    return this.attempt(`${key} was not cached`, async () => {
      this.checkSpace(entry);
      try {
        await this.store.set(entry, value, { ...this.writing, ...(ttl && { ttl }) });
      } catch (error) {
        // All nodes would go on returning the outdated value.
        await this.store.delete(entry, { ack: 'local' }).catch(() => undefined);
        throw error;
      }
      return true;
    });
  }

  /** Resolves with true if the key was cached. */
  async delete(key: string): Promise<boolean> {
    return this.attempt(`${key} was not deleted from the cache`, () =>
      this.store.delete(this.prefix + key, this.writing),
    );
  }

  /** Deletes the keys of the namespace that exist now. */
  async clear(): Promise<void> {
    await this.attempt('The cache was not cleared', async () => {
      const keys = this.keysOf(this.namespace);
      while (keys.length > 0)
        await Promise.all(keys.splice(0, DELETED_AT_ONCE).map((key) => this.store.delete(key, this.writing)));
      return true;
    });
  }

  /** Pairs of key and value, unordered. Keys contain the namespace, and Keyv removes it. */
  async *iterator<Value>(namespace?: string): AsyncGenerator<[key: string, value: Value]> {
    if (!this.store.ready) return;
    for (const key of this.keysOf(namespace)) {
      const value = await this.store.get<Value>(key);
      if (value !== undefined) yield [key.slice(this.prefix.length), value];
    }
  }

  /** Does nothing, because this store emits no events. Keyv needs the method. */
  on(): this {
    return this;
  }

  private keysOf(namespace: string | undefined): string[] {
    const start = this.prefix + (namespace ? `${namespace}:` : '');
    return [...this.store.keys()].filter((key) => key.startsWith(start));
  }

  private checkSpace(key: string): void {
    if (this.store.size < this.entriesMax || this.store.has(key)) return;
    throw new ClusterError(
      'CLUSTER_ENTRIES_FULL',
      `the store has ${this.store.size} entries. Set a ttl, or raise entriesMax`,
    );
  }

  private async attempt(failure: string, act: () => Promise<boolean>): Promise<boolean> {
    try {
      return await act();
    } catch (error) {
      this.warn(failure, error);
      return false;
    }
  }

  private warn(failure: string, error: unknown): void {
    const code = error instanceof ClusterError ? error.code : '';
    const now = runtimeOf(this.store).wall();
    if (now - (this.warnedAt.get(code) ?? -Infinity) < WARNING_INTERVAL_MS) return;
    this.warnedAt.set(code, now);
    this.logger.warn(`${failure}: ${messageOf(error)}`);
  }
}
