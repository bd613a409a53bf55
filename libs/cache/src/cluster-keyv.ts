/**
 * A store for Keyv on the store of the cluster. It follows the interface of Keyv 5, which Keyv 6 accepts as well. It does not import
 * Keyv's types, because they differ between these versions.
 */
import { Cluster, ClusterError, type ClusterStore, type StoreWriteOptions } from '@nest-cluster/core';
import {
  CacheRefusal,
  choiceOption,
  codeOf,
  inBatches,
  inSlices,
  invalidOption,
  isUnset,
  messageOf,
  noteUnknown,
  numberOf,
  Once,
  runtimeOf,
  storedBytes,
  StoreValue,
  TextLogger,
  unfenced,
  withoutClaim,
} from '@nest-cluster/core/internal';
import { Eviction, type CacheLimits } from './eviction.js';
import { Clears, isPassing } from './clears.js';
import { Deletions } from './deletions.js';
import { entryKeyOf } from './entry-key.js';
import { hideEntry } from './hidden-entry.js';
import { LateDeletes } from './late-deletes.js';
import { noteWrite, watchWrites, type LaterWrites } from './later-writes.js';
import { stopSerializing } from './host/module-keyvs.js';
import { Patience, PROBE_KEY } from './patience.js';
import { CLEAR_MARK, listOrMarkClear } from './namespace-clears.js';
import { ReadBatches } from './read-batches.js';
import { StoredForms } from './stored-forms.js';
import { WholeKeys } from './whole-keys.js';

/** Options of a `ClusterKeyv`. */
export interface ClusterKeyvOptions {
  /** Start of the keys in the cluster's store. Default `cache:`. It may be empty only under a Keyv 5 with a namespace. */
  readonly prefix?: string;
  /** Nodes that must hold a write before it resolves. Default `local`, which waits for an engine for at most 500 ms. */
  readonly ack?: StoreWriteOptions['ack'];
  /**
   * The most memory that the cache may take, in bytes. Beyond it, the least recently used entries are evicted. Default: a quarter of
   * `store.bytesMax`, or of the memory of Redis if that is less.
   */
  readonly bytesMax?: number;
  /** Beyond this number of entries, the least recently used ones are evicted. Default 100,000. */
  readonly entriesMax?: number;
}

/** Minimum time between two warnings with the same code, in milliseconds. */
const WARNING_INTERVAL_MS = 60_000;
const DELETED_AT_ONCE = 256;
const LOCAL: StoreWriteOptions = { ack: 'local' };
const ENTRIES_MAX = 100_000;
/** Default part of the store's budget for a cache. */
const BUDGET_SHARE = 0.25;

/**
 * A cache that all nodes share, for Keyv and Nest's `CacheModule`. Reads are local. It never rejects: while this node does not have
 * the store, every read is a miss. If a write or a delete fails in an outage, the log contains the reason, and this node deletes the key afterwards.
 */
export class ClusterKeyv {
  /** Keyv 5 offers `iterator()` only for dialects that it knows, so this names one of them. */
  readonly opts: Record<string, unknown> = { dialect: 'redis', url: '' };
  /** Set by Keyv, which also adds it to the keys. `clear()` deletes only this namespace; without one, the whole cache. */
  declare namespace?: string | undefined;

  private readonly keys = new WholeKeys();
  private readonly logger = new TextLogger('ClusterKeyv');
  private readonly warnedAt = new Map<string, number>();
  /** @internal */
  readonly prefix: string;
  private readonly writing: StoreWriteOptions;
  private readonly bytesMax: number | undefined;
  private readonly entriesMax: number | undefined;
  /** The namespace of each Keyv that uses this adapter, except that of the latest one. */
  private readonly otherNamespaces = new Set<string | undefined>();
  private readonly sharingWarning = new Once();
  private readonly forms = new StoredForms();
  /** A module that is loaded after the start gets its Keyv only after it has made this adapter, so the first call looks again. */
  private hasNewKeyv = false;
  private readonly hits: ReadBatches;
  private readonly misses: ReadBatches;
  /** Keyv has passed a key without its namespace, as it does with `useKeyPrefix: false`. */
  private hasBareKeys = false;

  constructor(
    private readonly store: ClusterStore,
    options: ClusterKeyvOptions = {},
  ) {
    noteUnknown('ClusterKeyv', options, ['prefix', 'ack', 'bytesMax', 'entriesMax']);
    Object.defineProperty(this, 'namespace', {
      configurable: true,
      get: () => this.keys.showNamespace(),
      set: (namespace: string | undefined) => {
        this.keys.namespace = namespace;
      },
    });
    this.prefix = options.prefix ?? 'cache:';
    if (this.prefix !== '') this.claim(this.prefix);
    this.hits = new ReadBatches(runtimeOf(store), 'hits');
    this.misses = new ReadBatches(runtimeOf(store), 'misses');
    this.writing = withoutClaim({
      ack: choiceOption('ack of ClusterKeyv', options.ack, ['local', 'quorum', 'all']) ?? 'local',
    });
    this.bytesMax = this.limitOf('bytesMax', options.bytesMax, 'bytes');
    this.entriesMax = this.limitOf('entriesMax', options.entriesMax, 'count');
    // A mock of the store has no access.
    store.internals?.access.whenStarted(() => {
      this.checkPrefix();
      this.takeOverSerializer();
      Deletions.of(store).guardWrites();
    });
  }

  /** The value; undefined if it is not cached or this node does not have the store. */
  async get<Value>(key: string): Promise<Value | undefined> {
    if (!this.store.ready) return undefined;
    this.meetKeyv();
    const entry = entryKeyOf(this.prefix, key);
    if (this.isOutdated(entry)) return undefined;
    this.evictionFor(key)?.used(entry);
    const value = await hideEntry(this.store.get(entry), entry);
    const batch = (value === undefined ? this.misses : this.hits).joinBatch();
    if (batch) await batch;
    if (batch === undefined || value !== undefined) return this.forms.unpack(value) as Value | undefined;
    // The caller of an outdated miss would replace a newer value.
    if (!this.store.ready || !this.store.has(entry)) return undefined;
    return this.forms.unpack(await this.store.get(entry)) as Value | undefined;
  }

  /** Whether the key is cached. Keyv 5 could not tell that by itself of a value that `CacheModule` has stored. */
  async has(key: string): Promise<boolean> {
    return (await this.get(key)) !== undefined;
  }

  /**
   * Resolves with false if the value was not cached, or not yet. The earlier value is deleted in any case. `ttl` is in milliseconds; without it, the value
   * does not expire.
   */
  async set(key: string, value: unknown, ttl?: number): Promise<boolean> {
    const entry = entryKeyOf(this.prefix, key);
    this.meetKeyv();
    return this.change(entry, 'A value was not cached', async () => {
      try {
        if (this.lacksStore) await this.refuseChange();
        await this.write(key, this.forms.pack(value), this.readTtl(ttl));
      } catch (error) {
        // All nodes would go on returning the outdated value. Under overload, a delete for each refused value would add to it.
        const mayExist =
          !(error instanceof CacheRefusal) &&
          (codeOf(error) !== 'CLUSTER_STORE_BUSY' ||
            !this.store.ready ||
            this.store.peek(entry) !== undefined ||
            Patience.of(this.store).isUnconfirmed(entry));
        if (mayExist && !this.store.ready) this.deleteLater(entry, error);
        else if (mayExist)
          await hideEntry(
            unfenced(() => this.store.delete(entry, LOCAL)),
            entry,
          ).catch((cause: unknown) => this.deleteLater(entry, cause));
        throw error;
      }
      return true;
    });
  }

  /** Resolves with true if this node or the engine had the key. It wins over earlier writes and running loads of all connected nodes. */
  async delete(key: string): Promise<boolean> {
    this.checkPrefix();
    if (key.endsWith(CLEAR_MARK))
      return this.clearNamespaces([key.slice(0, -CLEAR_MARK.length)]).then(() => true);
    const entry = entryKeyOf(this.prefix, key);
    let announced: Promise<unknown> | undefined;
    const wasCached = await this.change(entry, 'A value was not deleted from the cache', async () => {
      try {
        if (this.lacksStore) await this.refuseChange();
        announced = Deletions.of(this.store).announceDelete(entry);
        return await this.deleteEntry(entry);
      } catch (error) {
        this.deleteLater(entry, error);
        throw error;
      }
    });
    await announced;
    return wasCached;
  }

  /** Deletes the keys of the namespace that exist now. While the engine is silent, this node misses them, and deletes them later. */
  async clear(): Promise<void> {
    this.checkPrefix();
    // Keyv does not say for which namespace it calls. A cache may lose too much, but must not keep what was cleared.
    const isWhole = !this.noteSharing() && this.hasBareKeys && this.prefix !== '';
    await this.clearNamespaces(isWhole ? [undefined] : [this.keys.namespace, ...this.otherNamespaces]);
  }

  /** Pairs of key and value, unordered. Keys contain the namespace, and Keyv removes it. */
  iterator<Value>(namespace?: string): AsyncGenerator<[key: string, value: Value]> {
    this.meetKeyv();
    // Only Keyv 6 has a namespace that it does not set here.
    if (
      this.forms.hasKeyv &&
      namespace &&
      this.keys.namespace === undefined &&
      !this.keys.isPlaceholder(namespace)
    )
      return listOrMarkClear(namespace, () => this.listEntries<Value>(namespace));
    return this.keys.iterate(namespace, (own) => this.listEntries<Value>(own));
  }

  private async *listEntries<Value>(namespace?: string): AsyncGenerator<[key: string, value: Value]> {
    if (!this.store.ready) return;
    for (const key of await this.keysOf([namespace])) {
      const value = await this.store.get<Value>(key);
      if (value === undefined || this.isOutdated(key)) continue;
      const probe = this.keys.isListedAsItIs && this.forms.makeProbe(value);
      if (probe) yield ['\0', probe as Value];
      yield [key.slice(this.prefix.length), this.forms.unpackListed(value) as Value];
    }
  }

  /** This store emits no events. Each Keyv calls this once, before it sets its namespace. */
  on(): this {
    if (this.forms.hasKeyv) this.otherNamespaces.add(this.keys.namespace);
    this.forms.hasKeyv = this.hasNewKeyv = true;
    // Keyv sets the namespace next. Without a prefix, only that tells a backup which keys are cached.
    if (this.prefix === '')
      queueMicrotask(
        () => this.keys.namespace && this.store.markTransient(this.startOf(this.keys.namespace)),
      );
    return this;
  }

  private meetKeyv(): void {
    if (!this.hasNewKeyv) return;
    this.checkPrefix();
    if (this.store.internals) this.takeOverSerializer();
    this.hasNewKeyv = false;
  }

  /** Nothing would tell the cache from other entries, so it would never be evicted, backups would have it, and `clear()` could delete them. */
  private checkPrefix(): void {
    if (this.prefix === '' && this.forms.hasKeyv && !this.keys.namespace)
      throw new ClusterError(
        'CLUSTER_OPTIONS_INVALID',
        "the prefix of ClusterKeyv is empty, and Keyv tells it no namespace. Remove the option, or give a prefix such as 'pages:'",
      );
  }

  private takeOverSerializer(): void {
    this.forms.parse = stopSerializing(this, this.store) ?? this.forms.parse;
  }

  /** The copy of this node may still have a value that the application has replaced, deleted or cleared. */
  private isOutdated(entry: string): boolean {
    return (
      Patience.of(this.store).isUnconfirmed(entry) ||
      Clears.of(this.store).hides(entry) ||
      LateDeletes.of(this.store).hides(entry)
    );
  }

  /** In a mesh, a value that is still on its way would win over a delete. It loses to a later empty value that expires with it. */
  private deleteEntry(entry: string, writing = this.writing): Promise<boolean> {
    const { store } = this;
    // A mock of the store has no key space.
    const ttl = store.internals?.keySpace.awaitsFill(entry) ? store.ttl(entry) : undefined;
    if (ttl === undefined)
      return hideEntry(
        unfenced(() => store.delete(entry, writing)),
        entry,
      );
    const emptied = unfenced(() =>
      store.set(entry, undefined, ttl < Infinity ? { ttl, ...writing } : writing),
    );
    return hideEntry(emptied, entry).then(() => true);
  }

  private async clearNamespaces(namespaces: readonly (string | undefined)[]): Promise<void> {
    await this.attempt('The cache was not cleared', async () => {
      const isDone = await watchWrites(this.store, (later) => this.awaitClear(namespaces, later)).catch(
        (error: unknown) => {
          if (!isPassing(error, this.store)) throw error;
          if (!this.store.ready) this.warn('The cache is not cleared yet', error);
          return false;
        },
      );
      if (!isDone) this.clearLater(namespaces);
      return true;
    });
  }

  private async deleteAll(namespaces: readonly (string | undefined)[], later: LaterWrites): Promise<void> {
    const { store } = this;
    const patience = Patience.of(store);
    const unconfirmed = patience
      .listUnconfirmed()
      .filter((key) => namespaces.some((namespace) => key.startsWith(this.startOf(namespace))));
    const keys = new Set([...unconfirmed, ...(await this.keysOf(namespaces))]);
    // A later write replaces the cleared value, unless it fails.
    const deleteKey = (key: string): Promise<unknown> =>
      later.get(key)?.catch(() => this.deleteEntry(key)) ?? this.deleteEntry(key);
    const deleteKeys = (some: readonly string[]): Promise<void> =>
      inBatches(some, DELETED_AT_ONCE, runtimeOf(store), (key) => patience.observe(deleteKey(key)));
    // The copy may be empty only because the engine is silent.
    await deleteKeys(keys.size > 0 ? [...keys] : [PROBE_KEY]);
    if (!store.internals.providers.get(Cluster).engine) return;
    // The engine may have confirmed writes to other nodes that this copy did not have yet.
    await patience.observe(store.internals.access.catchUp());
    await deleteKeys((await this.keysOf(namespaces)).filter((key) => !keys.has(key)));
  }

  /** Resolves with false if the engine falls silent first. */
  private async awaitClear(
    namespaces: readonly (string | undefined)[],
    later: LaterWrites,
  ): Promise<boolean> {
    if (this.lacksStore) await this.refuseChange();
    // This read waits for the store, behind the earlier writes.
    if (!this.store.ready) await this.store.get(this.prefix);
    const deleted = this.deleteAll(namespaces, later);
    const isDone = await (this.writing.ack === 'local'
      ? Patience.of(this.store).awaitChanges(deleted)
      : deleted.then(() => true));
    await Promise.all(namespaces.map((each) => Deletions.of(this.store).announceClear(this.startOf(each))));
    return isDone;
  }

  private deleteLater(entry: string, error: unknown): void {
    const { store } = this;
    const act = (): Promise<boolean> => {
      void Deletions.of(store).announceDelete(entry);
      return Patience.of(store).observe(this.deleteEntry(entry, LOCAL));
    };
    if (isPassing(error, store) && !LateDeletes.of(store).add(entry, act))
      this.warn(
        'Too many changes have failed to repeat them all. Call clear() after the outage',
        error,
        'late deletes',
      );
  }

  private clearLater(namespaces: readonly (string | undefined)[]): void {
    const { store } = this;
    const patience = Patience.of(store);
    this.warn(
      'Other nodes may still serve the cleared entries. Wait until this node repeats the clear',
      'the store is silent or busy',
      'late clear',
    );
    for (const namespace of namespaces)
      Clears.of(store)
        .repeat(this.startOf(namespace), async () => {
          // With the answer, the copy has the entries that other nodes have written before.
          await patience.observe(unfenced(() => store.delete(PROBE_KEY, this.writing)));
          await watchWrites(store, (later) => this.deleteAll([namespace], later));
          await Deletions.of(store).announceClear(this.startOf(namespace));
        })
        .catch((error: unknown) =>
          this.warn('The cache was not cleared. Call clear() on a node that runs', error, 'failed clear'),
        );
  }

  /** Writes before it waits for anything, so a later `delete` cannot be overtaken. */
  private async write(key: string, value: unknown, ttl: number | undefined): Promise<void> {
    const { store } = this;
    const entry = entryKeyOf(this.prefix, key);
    const eviction = store.ready ? this.evictionFor(key) : undefined;
    const limits = {
      bytesMax: this.bytesMax ?? BUDGET_SHARE * store.internals.budget.bytesAt(1),
      entriesMax: this.entriesMax ?? ENTRIES_MAX,
    };
    const encoded = StoreValue.of(value, store.internals.conditional.valueBytesMax);
    const bytes = storedBytes(entry, encoded.byteLength);
    const room = eviction?.room(limits) ?? this.roomWithoutEviction(entry, limits);
    // Entries of the application may have taken the room of the cache.
    const before = this.trim(eviction, limits);
    if (bytes > room)
      throw new ClusterError(
        'CLUSTER_ENTRIES_FULL',
        `it takes ${bytes} bytes, and the cache has room for ${room}. Raise bytesMax, or store.bytesMax`,
      );
    const written = unfenced(() => store.set(entry, encoded, ttl ? { ttl, ...this.writing } : this.writing));
    noteWrite(store, entry, written);
    await written;
    if (before) await before;
    const after = this.trim(eviction, limits);
    if (after) await after;
  }

  private trim(eviction: Eviction | undefined, limits: CacheLimits): Promise<void> | undefined {
    return eviction
      ?.trim(limits)
      ?.catch((error: unknown) => this.warn('The least recently used entries were not evicted', error));
  }

  /**
   * Caches with the default limits share them. One with its own limits has them for its namespace. Undefined if nothing distinguishes the
   * keys of the cache from those of the application, which must never be evicted.
   */
  private evictionFor(key: string): Eviction | undefined {
    const { prefix, namespace } = this;
    const isShared = this.noteSharing();
    const isInNamespace = !namespace || key.startsWith(`${namespace}:`);
    this.hasBareKeys ||= !isInNamespace && !isShared;
    const isApart = prefix === '' || (this.bytesMax ?? this.entriesMax) !== undefined;
    const start = isApart && isInNamespace && !isShared ? this.startOf(namespace) : prefix;
    if (prefix === '' && start !== '') this.claim(start);
    return start === '' ? undefined : Eviction.of(this.store, start);
  }

  /** The keys with this start are left out of backups, and give way to other entries. */
  private claim(start: string): void {
    const { store } = this;
    store.markTransient(start);
    // A mock of the store has no budget.
    store.internals?.budget.addCache(start, () => Eviction.of(store, start));
  }

  /** Returns true if instances of Keyv with different namespaces use this adapter, and warns once. */
  private noteSharing(): boolean {
    const isShared = this.otherNamespaces.size > Number(this.otherNamespaces.has(this.keys.namespace));
    if (isShared && this.sharingWarning.isFirst())
      this.logger.warn(
        'several namespaces share one ClusterKeyv, so clear() deletes all of them: create one for each Keyv',
      );
    return isShared;
  }

  /** All entries of the store count. */
  private roomWithoutEviction(entry: string, { bytesMax, entriesMax }: CacheLimits): number {
    const { store } = this;
    if (!store.ready || store.has(entry)) return Infinity;
    return store.size < entriesMax ? Math.max(0, bytesMax - store.internals.budget.bytes) : 0;
  }

  private startOf(namespace: string | undefined): string {
    return namespace ? `${this.prefix}${namespace}:` : this.prefix;
  }

  private async keysOf(namespaces: readonly (string | undefined)[]): Promise<string[]> {
    const starts = namespaces.map((namespace) => this.startOf(namespace));
    const keys: string[] = [];
    await inSlices(this.store.keys(), runtimeOf(this.store), (key) => {
      if (starts.some((start) => key.startsWith(start))) keys.push(key);
    });
    return keys;
  }

  private readTtl(ttl: number | undefined): number | undefined {
    if (Number.isNaN(ttl)) throw invalidOption('ttl', ttl, 'a number of milliseconds');
    return ttl === Infinity ? undefined : (numberOf(ttl, 'milliseconds') ?? ttl);
  }

  private limitOf(name: string, given: unknown, unit: 'bytes' | 'count'): number | undefined {
    const limit = numberOf(given, unit) ?? NaN;
    if (limit >= 0) return limit;
    if (isUnset(given)) return undefined;
    throw invalidOption(name, given, 'a number');
  }

  private change(entry: string, failure: string, begin: () => Promise<boolean>): Promise<boolean> {
    const act = (): Promise<boolean> =>
      LateDeletes.of(this.store).supersede(entry, hideEntry(begin(), entry));
    if (this.writing.ack !== 'local') return this.attempt(failure, act);
    const patience = Patience.of(this.store);
    return patience.awaitChange(
      entry,
      this.attempt(failure, () => patience.observe(act())),
    );
  }

  /** After one wait for the store has failed, further ones would only delay the application's requests. */
  private get lacksStore(): boolean {
    return !this.store.ready && this.warnedAt.has('CLUSTER_STORE_NOT_READY');
  }

  /** Rejects with the reason why this node lacks the store. */
  private refuseChange(): Promise<unknown> {
    return this.store.get(this.prefix, { wait: false });
  }

  private async attempt(failure: string, act: () => Promise<boolean>): Promise<boolean> {
    try {
      return await act();
    } catch (error) {
      this.warn(failure, error);
      return false;
    }
  }

  private warn(
    failure: string,
    error: unknown,
    code: string = error instanceof ClusterError ? error.code : '',
  ): void {
    const now = runtimeOf(this.store).wall();
    if (now - (this.warnedAt.get(code) ?? -Infinity) < WARNING_INTERVAL_MS) return;
    this.warnedAt.set(code, now);
    this.logger.warn(`${failure}: ${messageOf(error)}`);
  }
}
