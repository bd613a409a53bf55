/**
 * Evicts the cold entries among the keys with one prefix. Each node that uses the cache knows all entries and their order of use. The
 * node that writes also deletes. Reads are local, so a node reports the keys that are hot on it to the others.
 */
import { ClusterBus, type ClusterStore } from '@nest-cluster/core';
import {
  yieldToLoop,
  runtimeOf,
  storedBytes,
  type KeyIndex,
  type Cancel,
  unfenced,
} from '@nest-cluster/core/internal';
import { hideEntry } from './hidden-entry.js';
import { Recency } from './recency.js';

const EVICTED_AT_ONCE = 256;
/** Time from a change of the store to the next check of the limits, in milliseconds. */
const REVIEW_MS = 1_000;
const TOPIC = 'nest-cluster:cache';
/** Maximum number of keys in one report. */
const REPORTED_MAX = 256;

export interface CacheLimits {
  readonly bytesMax: number;
  readonly entriesMax: number;
}

const NO_LIMITS: CacheLimits = { bytesMax: Infinity, entriesMax: Infinity };

/** Applications may create any number of adapters for the same keys. */
const running = new WeakMap<ClusterStore, Map<string, Eviction>>();

export class Eviction implements KeyIndex {
  private readonly recency = new Recency();
  /** Evicted entries that the store still counts, because another system has to delete them first. */
  private readonly leaving = new Recency();
  private readonly bus: ClusterBus;
  private readonly stopHandling: () => void;
  /** Undefined once all keys are known. */
  private loading: Promise<void> | undefined;
  /** Bytes of the other entries that the first walk has seen so far. */
  private othersSeen = 0;
  /** Those of this node's last write. */
  private limits: CacheLimits | undefined;
  private cancelReview: Cancel | undefined;
  private isGivingWay = false;
  private hasEnded = false;
  private hot: string[] = [];

  /** Throws `CLUSTER_STORE_NOT_READY`. */
  static of(store: ClusterStore, prefix: string): Eviction {
    const known = running.get(store)?.get(prefix);
    if (known !== undefined) return known;
    const eviction = new Eviction(store, prefix);
    running.set(store, (running.get(store) ?? new Map<string, Eviction>()).set(prefix, eviction));
    return eviction;
  }

  private constructor(
    private readonly store: ClusterStore,
    private readonly prefix: string,
  ) {
    this.loading = store.internals.indexes.add(this).then(() => (this.loading = undefined));
    this.bus = store.internals.providers.get(ClusterBus);
    this.stopHandling = this.bus.handle(TOPIC, ({ body }) => {
      if (Array.isArray(body)) for (const key of body) this.recency.use(String(key));
    });
  }

  get bytes(): number {
    return this.recency.bytes + this.leaving.bytes;
  }

  /** Other entries need room. A node that has not written to the cache knows no limits but that of the store. */
  giveWay(): void {
    if (this.isGivingWay) return;
    this.isGivingWay = true;
    runtimeOf(this.store).soon(() => {
      const done = (): void => void (this.isGivingWay = false);
      Promise.resolve(this.hasEnded ? undefined : this.evictFor(this.limits ?? NO_LIMITS)).then(done, done);
    });
  }

  set(key: string, valueBytes: number): void {
    if (key.startsWith(this.prefix)) this.recency.set(key, storedBytes(key, valueBytes));
    else this.othersSeen += storedBytes(key, valueBytes);
    if (this.limits !== undefined)
      this.cancelReview ??= runtimeOf(this.store).background(REVIEW_MS, () => this.review());
  }

  delete(key: string): void {
    this.recency.delete(key);
    this.leaving.delete(key);
  }

  ended(): void {
    this.hasEnded = true;
    this.cancelReview?.();
    this.stopHandling();
    running.get(this.store)?.delete(this.prefix);
  }

  used(key: string): void {
    if (!this.recency.use(key)) return;
    const count = this.hot.push(key);
    if (count === 1) runtimeOf(this.store).soon(() => this.report());
    else if (count === REPORTED_MAX) this.report();
  }

  /** The bytes that these entries may take now. */
  room({ bytesMax }: CacheLimits): number {
    const { budget } = this.store.internals;
    const rest = budget.bytes - this.bytes;
    const others = this.loading === undefined ? rest : Math.min(rest, this.othersSeen);
    return Math.max(0, Math.floor(Math.min(bytesMax, budget.limitOf('cache') - others)));
  }

  /** Deletes cold entries until the rest is within the limits. Returns undefined if it already is. */
  trim(limits: CacheLimits): Promise<void> | undefined {
    this.limits = limits;
    return this.evictFor(limits);
  }

  private evictFor(limits: CacheLimits): Promise<void> | undefined {
    const { recency } = this;
    const fits = recency.size <= limits.entriesMax && recency.bytes <= this.room(limits);
    return fits && this.loading === undefined ? undefined : this.evictBeyond(limits);
  }

  private async evictBeyond(limits: CacheLimits): Promise<void> {
    const { recency } = this;
    // A burst of writes must not outrun the index, so what is known is trimmed at once.
    for (;;) {
      const { loading } = this;
      const room = this.room(limits);
      const deletes: Promise<void>[] = [];
      while (!this.hasEnded && recency.coldest !== undefined && deletes.length < EVICTED_AT_ONCE) {
        if (recency.bytes <= room && recency.size <= limits.entriesMax) break;
        deletes.push(this.evict(recency.coldest.key, recency.coldest.bytes));
      }
      if (deletes.length > 0) await Promise.all(deletes);
      if (loading === undefined && deletes.length < EVICTED_AT_ONCE) return;
      await (loading ?? yieldToLoop(runtimeOf(this.store)));
    }
  }

  /** A merge or the application can take the room of the cache while no node writes to it. The next write logs a lasting failure. */
  private review(): void {
    this.cancelReview = undefined;
    if (this.limits !== undefined) this.trim(this.limits)?.catch(() => undefined);
  }

  private async evict(key: string, bytes: number): Promise<void> {
    const { store, recency, leaving } = this;
    recency.delete(key);
    leaving.set(key, bytes);
    try {
      await hideEntry(
        unfenced(() => store.delete(key, { ack: 'local' })),
        key,
      );
    } catch (error) {
      if (store.ready && store.has(key)) recency.set(key, bytes);
      throw error;
    } finally {
      leaving.delete(key);
    }
  }

  private report(): void {
    const { hot } = this;
    this.hot = [];
    try {
      if (hot.length > 0) this.bus.publish(TOPIC, hot, { self: false });
    } catch {
      // This node has left, or its messages are limited to a smaller size. At worst, a hot entry is loaded again.
    }
  }
}
