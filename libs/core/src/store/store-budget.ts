/**
 * Keeps the store within the memory of its smallest node, and of its engine. Only new writes of the application are refused. What other
 * nodes send was acknowledged already, so replication, merges and joins never check the budget.
 */
import { Inject, Injectable } from '@nestjs/common';
import { ClusterError, STORE_DEFAULTS, storedBytes } from '@nest-cluster/protocol';
import { checkKey } from '../codecs/store-key.js';
import { StoreValue } from '../codecs/store-value.js';
import { GRID_MS, inBackground, onGrid, type Cancel, type Runtime } from '../support/runtime.js';
import type { DataKind } from '../backend/store-provider.js';
import type { ResolvedOptions } from '../options/resolve-options.js';
import { RESOLVED_OPTIONS, RUNTIME } from '../node/tokens.js';
import { SharedLimits } from '../node/warnings/shared-limits.js';
import { ClusterWarnings } from '../node/warnings/warnings.js';
import { LocalNode } from '../node/local-node.js';
import { kindOf, limitingKindOf, SHARES } from './giving-way.js';
import { KeySpace } from './key-space.js';
import { StoreAccess } from './store-access.js';

/** Part of the room at which the warning ends. */
const CALM_SHARE = SHARES.warning - 0.02;
/** With less room than this, the store is full even while no node tries to write. */
const ROOM_BYTES_MIN = 1_024;
/** Memory that an engine takes for one estimated byte. Its allocator rounds sizes up. */
const ENGINE_BYTES = 4 / 3;
/** A session counts for so much more until the next measurement, because an engine also keeps its date, and doubles its tables at once. */
const SESSION_MARGIN_BYTES = 100;
/** The shares at which writes are refused, and not only cached or counted less. */
const LAST_SHARES = [SHARES.session, SHARES.rate, SHARES.entry];
/** Caches leave room for so long after a new session has needed it, in milliseconds. */
const YIELD_MS = 60_000;

/** The entries of a cache. */
export interface EvictableEntries {
  readonly bytes: number;
  /** Soon evicts as many as the store needs. */
  giveWay(): void;
}

/** The memory budget of the store. */
@Injectable()
export class StoreBudget {
  /** Estimated memory of data that only the engine holds. It counts where the engine does not say what is used. */
  recordBytes = 0;
  /** Functions that return the entries of each cache, by its prefix. */
  private readonly caches = new Map<string, () => EvictableEntries>();
  /** What all nodes may have added to those data since a measurement of the engine. */
  private unmeasured: { readonly since?: object; bytes: number } = { bytes: 0 };
  private cancel: Cancel | undefined;
  private hasWarned = false;
  /** The size at the last check, if that had nothing to report or to evict, and no limit has changed since. */
  private calmBytes: number | undefined;
  private cachesYieldUntil = -Infinity;

  constructor(
    @Inject(RESOLVED_OPTIONS) private readonly options: ResolvedOptions,
    @Inject(SharedLimits) readonly limits: SharedLimits,
    @Inject(ClusterWarnings) readonly warnings: ClusterWarnings,
    @Inject(KeySpace) private readonly keys: KeySpace,
    @Inject(StoreAccess) private readonly access: StoreAccess,
    @Inject(LocalNode) node: LocalNode,
    @Inject(RUNTIME) private readonly runtime: Runtime,
  ) {
    let isOpen = false;
    const watch = (): void => void (isOpen && this.watch());
    node.register('budget', {
      bound: () => {
        isOpen = true;
        watch();
      },
      closed: () => {
        isOpen = false;
        this.rest();
      },
    });
    keys.changes.subscribe(watch);
    limits.changes.subscribe(watch);
  }

  /** Estimated memory of the entries on this node. */
  get bytes(): number {
    return this.keys.bytes;
  }

  /** The smallest budget among the nodes. */
  get bytesMax(): number {
    return this.limits.smallest.bytesMax;
  }

  /** `open` is only called while this node has the store, and once the store needs the room. */
  addCache(prefix: string, open: () => EvictableEntries): void {
    this.caches.set(prefix, open);
  }

  get cachePrefixes(): Iterable<string> {
    return this.caches.keys();
  }

  kindOf(key: string): DataKind {
    return kindOf(key, this.caches.keys());
  }

  /** The size of the store at which it takes this share of its budget, or at which this share of its engine is used. */
  bytesAt(share: number, countsLasting = false): number {
    return Math.max(0, Math.min(share * this.bytesMax, this.engineBytesAt(share, countsLasting)));
  }

  /** The size of the store up to which this kind may grow. Only the engine can tell whether one more entry fits into it. */
  limitOf(kind: DataKind): number {
    if (kind === 'entry') return this.bytesMax;
    const counted = this.bytesAt(SHARES[kind], true);
    if (kind === 'session') return counted;
    // Lasting data must not switch a kind off on an engine that evicts, and that kind must not stop the next one.
    const room = LAST_SHARES.map((share) => this.engineBytesAt(share, true)).find((bytes) => bytes > 0);
    const limit = Math.max(counted, Math.min(this.bytesAt(SHARES[kind]), (room ?? 0) / 2));
    const yields = kind === 'cache' && this.runtime.mono() < this.cachesYieldUntil;
    return yields ? Math.min(limit, this.bytesAt(SHARES.throttler, true)) : limit;
  }

  /** The bytes that the store leaves to this kind, if only the engine holds it. */
  roomOf(kind: DataKind): number {
    return Math.max(0, this.limitOf(kind) - this.lastingBytes);
  }

  /**
   * Encodes the value. Throws `CLUSTER_STORE_FULL` if it would make the store grow beyond the share of its kind. Caches do not count
   * against other kinds, and nor do `cachedBytes` that other nodes will evict.
   */
  admit(key: string, value: unknown, cachedBytes = 0): StoreValue {
    checkKey(key, STORE_DEFAULTS.keyBytesMax);
    const encoded = StoreValue.of(value, this.options.store.maxValueBytes);
    const size = storedBytes(key, encoded.byteLength);
    if (this.bytes + size <= this.ampleBytes) return encoded;
    const kind = this.kindOf(key);
    const previous = this.keys.read(key);
    const growth = previous === undefined ? size : encoded.byteLength - previous.byteLength;
    if (growth <= 0) return encoded;
    if (kind !== 'cache') this.makeRoom();
    const limiting = limitingKindOf(kind, previous !== undefined);
    const counted = (): number =>
      Math.min(this.bytes - cachedBytes, kind === 'cache' ? Infinity : this.lastingBytes);
    this.refuseIf(() => counted() + growth > this.limitOf(limiting));
    return encoded;
  }

  /** For a new session of this size that only the engine will hold. Throws `CLUSTER_STORE_FULL` if the engine has no room for it. */
  admitSession(bytes: number): void {
    const memory = this.access.provider?.engineMemory;
    if (memory === undefined) return;
    if (this.unmeasured.since !== memory) this.unmeasured = { since: memory, bytes: 0 };
    if (this.bytes + bytes > this.engineBytesAt(SHARES.session, true))
      this.cachesYieldUntil = this.runtime.mono() + YIELD_MS;
    if (this.bytes > this.ampleBytes) this.makeRoom();
    this.refuseIf(() => this.lastingBytes + bytes > this.engineBytesAt(SHARES.session, true));
    // A flood reaches all nodes alike.
    this.unmeasured.bytes += (bytes + SESSION_MARGIN_BYTES) * Math.max(1, this.limits.nodeCount);
  }

  /** Reviews the budget soon, and again until there is nothing left to report. */
  watch(): void {
    this.calmBytes = undefined;
    this.cancel ??= onGrid(GRID_MS, () => this.check(), inBackground(this.runtime));
  }

  private rest(): void {
    this.cancel?.();
    this.cancel = undefined;
  }

  private check(): void {
    const { bytes } = this;
    if (bytes === this.calmBytes) return;
    this.review();
    if (this.bytes > this.limitOf('cache')) this.makeRoom();
    const isCalm =
      this.access.isReady &&
      bytes < this.ampleBytes &&
      !this.limits.hasReached &&
      !this.access.provider?.engineMemory;
    this.calmBytes = isCalm ? bytes : undefined;
    if (this.access.provider?.reportsEachChange && !this.limits.hasReached) this.rest();
  }

  private makeRoom(): void {
    if (this.access.isReady) for (const open of this.caches.values()) open().giveWay();
    if (!this.hasWarned && this.lastingBytes >= this.bytesAt(SHARES.warning, true)) this.review();
  }

  private refuseIf(exceeds: () => boolean): void {
    if (!exceeds()) return;
    this.limits.refused('store', exceeds);
    this.review();
    throw new ClusterError('CLUSTER_STORE_FULL', `nothing was written: ${this.usage()}`);
  }

  /** Up to this size of the store, each kind has room. */
  private get ampleBytes(): number {
    return this.bytesAt(SHARES.cache, true);
  }

  /** The entries that no eviction frees. Below the share of caches it does not matter, and so no cache needs an index for it. */
  private get lastingBytes(): number {
    let { bytes } = this;
    if (!this.access.isReady || bytes <= this.ampleBytes) return bytes;
    const prefixes = [...this.caches.keys()];
    for (const [prefix, open] of this.caches)
      if (!prefixes.some((outer) => outer !== prefix && prefix.startsWith(outer))) bytes -= open().bytes;
    return bytes;
  }

  /** Negative if other data takes more than this share. `countsLasting`: on an engine that evicts, the lasting data of other programs counts. */
  private engineBytesAt(share: number, countsLasting: boolean): number {
    const memory = this.access.provider?.engineMemory;
    if (memory === undefined) return Infinity;
    const { bytesMax, usedBytes, lastingBytes, storeBytes, evicts = usedBytes === undefined } = memory;
    const addedBytes = this.unmeasured.since === memory ? this.unmeasured.bytes : 0;
    const measuredBytes = usedBytes === undefined ? lastingBytes : usedBytes - storeBytes * ENGINE_BYTES;
    const otherBytes =
      measuredBytes === undefined || (evicts && !countsLasting)
        ? this.recordBytes
        : Math.max(0, measuredBytes / ENGINE_BYTES + addedBytes);
    return (share * bytesMax) / ENGINE_BYTES - otherBytes;
  }

  private review(): void {
    const { lastingBytes, bytesMax, limits, warnings } = this;
    limits.review();
    this.hasWarned = lastingBytes >= this.bytesAt(this.hasWarned ? CALM_SHARE : SHARES.warning, true);
    if (this.hasWarned) warnings.raise('CLUSTER_STORE_NEARLY_FULL', this.usage());
    else warnings.clear('CLUSTER_STORE_NEARLY_FULL');
    if (bytesMax - lastingBytes < ROOM_BYTES_MIN || limits.nodesAt('store').length > 0)
      warnings.raise('CLUSTER_STORE_FULL', `new writes are refused: ${this.usage()}`);
    else warnings.clear('CLUSTER_STORE_FULL', undefined, 'the store takes new writes again');
  }

  private usage(): string {
    const { node, bytesMax } = this.limits.smallest;
    const { provider } = this.access;
    if (provider?.engineMemory && this.engineBytesAt(SHARES.warning, true) < SHARES.warning * bytesMax)
      return (
        `${provider.name} is near its limit of ${provider.engineMemory.bytesMax} bytes, and the store takes about ${this.bytes} of them. ` +
        `Delete entries or other data there, or give ${provider.name} more memory`
      );
    return (
      `the store takes ${this.bytes} of the ${bytesMax} bytes that ${node} allows. ` +
      'Delete entries, give the nodes more memory, or raise store.bytesMax (CLUSTER_STORE_BYTES_MAX)'
    );
  }
}
