/**
 * The store of this node when another system keeps the entries. Reads use the copy of this node. The system decides
 * all writes, so there are no concurrent ones, and every write can have a condition.
 */
import { LRUCache } from 'lru-cache';
import {
  ClusterError,
  STORE_DEFAULTS,
  type AckLevel,
  type NodeInfo,
  type PartitionDiff,
  type RecoveryMode,
  type StoreStatus,
} from '@nest-cluster/protocol';
import { checkKey } from '../../codecs/store-key.js';
import { StoreValue } from '../../codecs/store-value.js';
import type { AwaitedWrites } from '../../channels/bus/awaited-writes.js';
import type { StoreEngine, StoreEngineEntry, StoreEngineHead } from '../../backend/store-engine.js';
import type {
  ApplicationValue,
  ConditionalStore,
  LastWrite,
  StoreCounters,
  StoreProvider,
  StoreProviderListener,
  StoreRevision,
} from '../../backend/store-provider.js';
import { messageOf } from '../../support/unknown-value.js';
import type { StoreLimits } from '../../options/cluster-options.js';
import {
  encodeRecord,
  entryOf,
  type MirroredEntry,
  type UnreadableValue,
} from '../../codecs/entry-record.js';
import { isConditionFailure } from '../../store/conditional-store.js';
import { outlastsClear } from '../../store/own-entries.js';
import type { StoreClock } from '../../coordination/store-clock.js';
import { EngineClock } from './engine-clock.js';
import type { Runtime } from '../../support/runtime.js';
import { StoreEngineRequests } from './engine-requests.js';
import type { RequestedWrite } from './engine-write.js';
import { MirrorFeed } from './mirror-feed.js';
import { Mirror } from './mirror.js';
import { Refusals } from '../../backend/refusals.js';
import { isReserved, ReservedEntries } from './reserved-entries.js';
import { UpdateTurns } from './update-turns.js';
import { TextLogger } from '../../telemetry/text-logger.js';
import { inBatches, inSlices } from '../../support/in-slices.js';
import { RESERVED_PREFIX, type MirroredStore } from '../../backend/mirrored-store.js';

/** Number of keys that `clear` deletes at the same time: a whole batch, if that leaves most of `writesMax` to other calls. */
const CLEARED_AT_ONCE = { min: 64, max: 256 };
/** Minimum interval of log lines about unreadable entries, in milliseconds. All entries may be so. */
const UNREADABLE_LOG_MS = 60_000;
/** Number of keys whose last read is remembered. */
const READS_MAX = 4_096;

interface Running {
  readonly self: NodeInfo;
  readonly listener: StoreProviderListener;
  readonly mirror: Mirror;
  readonly feed: MirrorFeed;
  readonly turns: UpdateTurns;
  readonly engine: StoreEngine;
}

export class MirrorStore implements MirroredStore {
  readonly reserved = new ReservedEntries();
  readonly reportsEachChange = true;
  isReady = false;
  isLagging = false;
  private isReviewDue = false;
  private unreadableAt = -Infinity;
  private running: Running | undefined;
  private listedEra: string | undefined;
  private readonly requests: StoreEngineRequests;
  private readonly turns: UpdateTurns;
  private readonly runtime: Runtime;
  private readonly engineClock: EngineClock;
  /** Writes that wait for the time, and what they wait for. */
  private early: { count: number; readonly learned: Promise<void> } | undefined;
  /** A read can be ahead of the copy. */
  private readonly lastReads = new LRUCache<string, Pick<MirroredEntry, 'revision' | 'expiresAt'>>({
    max: READS_MAX,
  });

  constructor(
    readonly name: string,
    private readonly engine: StoreEngine,
    private readonly settings: StoreLimits,
    private readonly links: () => Pick<StoreCounters, 'transport' | 'rejected'>,
    private readonly clock: StoreClock,
    private readonly awaited?: AwaitedWrites,
  ) {
    const { runtime } = clock;
    this.runtime = runtime;
    this.engineClock = new EngineClock(engine, name, clock);
    this.requests = new StoreEngineRequests(
      name,
      settings,
      runtime,
      () => this.running?.feed.isBehind ?? false,
    );
    this.turns = new UpdateTurns(this, runtime);
    const reached = (): number => (this.isReady ? (this.running?.feed.revision ?? 0) : 0);
    awaited?.setCounter('engine', { own: () => this.requests.lastRevision, reached });
  }

  get guarantee(): 'engine' | 'best-effort' {
    return this.engine.guarantee ?? 'engine';
  }

  get limits(): readonly string[] {
    return this.engine.limits ?? [];
  }

  get engineMemory(): StoreProvider['engineMemory'] {
    return this.running?.feed.memory;
  }

  get copyFailure(): string | undefined {
    const error = this.running?.feed.listFailure;
    return error === undefined ? undefined : `the store in ${this.name} cannot be read: ${messageOf(error)}`;
  }

  start(self: NodeInfo, listener: StoreProviderListener): void {
    void this.stop();
    const mirror = new Mirror(
      self.name,
      this.name,
      (change) => {
        if (change.type === 'written') this.turns.noteWrite(change.key, change.node);
        listener.changed(change);
      },
      (value) => this.logUnreadable(value),
    );
    const feed: MirrorFeed = new MirrorFeed(
      this.engine,
      this.name,
      mirror,
      this.reserved,
      {
        advanced: () => this.reviewAtTurnEnd(),
        ready: () => {
          // An engine that has lost the last write of this node may never reach its revision.
          this.requests.lastRevision = Math.min(this.requests.lastRevision, mirror.revision);
          if (!this.isReady) {
            this.isReady = true;
            listener.ready('complete');
          }
          if (feed.era === undefined || feed.era !== this.listedEra) listener.doubted?.();
          this.listedEra = feed.era;
          this.awaited?.review?.();
        },
        lost: (loss) => listener.lost?.(loss, this.name),
        measured: () => listener.measured?.(),
        expiredUpTo: () => this.expiredUpTo(),
        learnTime: () => this.engineClock.learn(),
        peers: listener.peers,
        outdated: (isOutdated) => {
          this.isLagging = isOutdated;
          const problem = this.isReady ? 'its reads may be outdated' : 'it has no entries yet';
          listener.lagging(
            isOutdated,
            `this node gets no changes from the store in ${this.name}, so ${problem}`,
          );
        },
      },
      this.runtime,
    );
    this.running = { self, listener, mirror, feed, turns: this.turns, engine: this.engine };
    listener.peers?.serve((reached) => (reached && this.hasReached(reached) ? undefined : this.catchUp()));
  }

  async stop(): Promise<void> {
    const { running } = this;
    this.running = undefined;
    this.isLagging = false;
    if (this.isReady) {
      this.isReady = false;
      running?.listener.ready('stopped');
    }
    await running?.feed.close();
  }

  async close(): Promise<void> {
    await this.stop();
    this.requests.close();
    this.engineClock.close();
    await this.engine.close?.();
  }

  get bytes(): number {
    return this.running?.mirror.bytes ?? 0;
  }

  get size(): number {
    return this.running?.mirror.size ?? 0;
  }

  lastWrite(key: string): LastWrite | undefined {
    const entry = this.read(key) && this.running?.mirror.get(key);
    return entry && { node: entry.node, time: entry.revision, expiresAt: entry.expiresAt };
  }

  read(key: string): ApplicationValue | undefined {
    const entry = this.running?.mirror.get(key);
    const isGone = entry === undefined || (entry.expiresAt !== 0 && entry.expiresAt <= this.expiredUpTo());
    return isGone ? undefined : entry.value;
  }

  *entries(prefix?: string): IterableIterator<readonly [string, ApplicationValue]> {
    const now = this.expiredUpTo();
    for (const [key, { value, expiresAt }] of this.running?.mirror.all(prefix) ?? [])
      if (expiresAt === 0 || expiresAt > now) yield [key, value];
  }

  async write(key: string, value: unknown, ttlMs: number, ack: AckLevel): Promise<void> {
    await this.put(key, value, ttlMs);
    if (ack === 'all') await this.awaitCopies();
  }

  async delete(key: string, ack: AckLevel): Promise<boolean> {
    const now = this.expiredUpTo();
    let wasThere = false;
    const noteReplaced = (expiresAt: number): void => void (wasThere = !isOver(expiresAt, now));
    await this.inOrder(false, () => this.change({ key, bytes: null, expected: undefined, noteReplaced }));
    if (ack === 'all') await this.awaitCopies();
    return wasThere;
  }

  async clear(ack: AckLevel): Promise<void> {
    const keys: string[] = [];
    await inSlices(this.entries(), this.runtime, ([key]) => outlastsClear(key) || keys.push(key));
    const { min, max } = CLEARED_AT_ONCE;
    const size = Math.min(Math.max(min, this.settings.writesMax >> 2), max);
    await inBatches(keys, size, this.runtime, (key) =>
      this.inOrder(false, () => this.change({ key, bytes: null, expected: undefined })),
    );
    if (ack === 'all') await this.awaitCopies();
  }

  /**
   * Resolves when the copy of this node has every change that the system had acknowledged to any node before this call.
   * Rejects with `CLUSTER_STORE_UNAVAILABLE` if the system fails, or after `writeTimeoutMs`.
   */
  async catchUp(): Promise<void> {
    const { feed } = this.running ?? this.started();
    await this.requests.read((signal) => feed.catchUp(signal), 'this node may lack its latest writes');
  }

  hasReached(head: StoreEngineHead): boolean {
    return this.running?.feed.hasReached(head) ?? false;
  }

  /** Every write can have a condition, because the system decides all of them. */
  readonly conditions: ConditionalStore = {
    copyHasRevisions: true,
    current: async <Value>(key: string) => {
      // Another key, or the marker of a system, could answer for an invalid one.
      checkOwnKey(key);
      const entry = await this.requests.read((signal) => this.engine.read(key, signal));
      if (entry === undefined) return { value: undefined, revision: 'absent' };
      const record = entryOf(entry);
      const { expiresAt } = record;
      if (expiresAt !== 0 && !this.clock.isKnown) await this.learnTime('nothing was read');
      if (!isOver(expiresAt, this.runtime.wall())) {
        this.lastReads.set(key, { revision: entry.revision, expiresAt });
        return {
          value: record.value.copy() as Value,
          revision: entry.revision,
          expiresAt: expiresAt || undefined,
        };
      }
      // Otherwise no write with the condition `absent` would succeed until its writer has deleted it.
      await this.requests.read((signal) =>
        this.engine.write({ key, bytes: null, expected: entry.revision }, signal),
      );
      return { value: undefined, revision: 'absent' };
    },
    write: async (key, value, ttlMs, expected) => {
      if (this.mayHaveExpired(key, expected)) await this.conditions.current(key);
      try {
        return await this.put(key, value, ttlMs, expected);
      } catch (error) {
        if (expected !== 'absent' || !isConditionFailure(error)) throw error;
        // The entry may have expired, and this deletes it.
        if ((await this.conditions.current(key)).revision !== 'absent') throw error;
        return this.put(key, value, ttlMs, expected);
      }
    },
    delete: async (key, expected) => {
      if (expected === undefined) return this.delete(key, 'quorum');
      if (this.mayHaveExpired(key, expected)) await this.conditions.current(key);
      await this.inOrder(false, () => this.change({ key, bytes: null, expected }));
      return typeof expected === 'number';
    },
    takeTurn: (key, isNeeded, attempt = 1, leftMs) =>
      this.turns.takeTurn(key, this.running?.self.name ?? '', isNeeded || attempt > 1, leftMs),
    readCopy: (key) => {
      const entry = this.turns.hasTurn(key) && this.read(key) ? this.running?.mirror.get(key) : undefined;
      return (
        entry && {
          value: entry.value.copy(),
          revision: entry.revision,
          expiresAt: entry.expiresAt || undefined,
        }
      );
    },
  };

  get era(): string | undefined {
    return this.running?.feed.era;
  }

  get revision(): number | undefined {
    const revision = this.running?.feed.revision ?? 0;
    return this.isAt(revision) ? revision : undefined;
  }

  isAt(revision: number): boolean {
    return this.running?.feed.isAt(revision) ?? false;
  }

  watchRefusals(task: string): Refusals {
    return new Refusals(
      this.engine,
      (cause) => this.running?.listener.refused?.(cause, this.name, task),
      (cause) => this.running?.listener.unanswered?.(cause, this.name, task),
    );
  }

  checkWriter(): void {
    this.started();
  }

  readReserved(key: string): Promise<StoreEngineEntry | undefined> {
    return this.requests.read((signal) => this.engine.read(RESERVED_PREFIX + key, signal));
  }

  /** Like a conditional write. It passes other writes and a full engine, unless it adds a schedule, of which there can be any number. */
  async writeReserved(key: string, bytes: Uint8Array | null, expected: StoreRevision): Promise<number> {
    const isEssential = expected !== 'absent' || !key.startsWith('schedule:');
    return this.requests.write({ key: RESERVED_PREFIX + key, bytes, expected, isEssential }, this.started());
  }

  status(): StoreStatus {
    return {
      ready: this.isReady,
      size: this.size,
      replicas: { all: 1, inSync: this.isReady && !this.isLagging ? 1 : 0 },
      conflicts: 0,
      resolverFailures: 0,
      waiting: this.requests.pending,
      partitions: [],
      recovery: 'automatic',
    };
  }

  counters(): StoreCounters {
    return { ...this.links(), ...this.requests.counters() };
  }

  recover(mode: RecoveryMode): void {
    if (mode === 'automatic') return;
    throw new ClusterError(
      'CLUSTER_OPTIONS_INVALID',
      `the store in ${this.name} has no sides after a partition, so its recovery is always automatic`,
    );
  }

  diff(partition: string): Promise<PartitionDiff> {
    return Promise.reject(this.noPartition(partition));
  }

  resolve(partition: string): Promise<void> {
    return Promise.reject(this.noPartition(partition));
  }

  private put(key: string, value: unknown, ttlMs: number, expected?: StoreRevision): Promise<number> {
    return this.inOrder(ttlMs !== 0, () =>
      this.change({ key, bytes: this.recordOf(key, value, ttlMs, expected === undefined), expected }),
    );
  }

  /** A write with a time to live waits until the time is known, and later writes wait behind it. */
  private inOrder(needsTime: boolean, write: () => Promise<number>): Promise<number> {
    if (this.early === undefined && (!needsTime || this.clock.isKnown)) return write();
    this.started();
    const early = (this.early ??= { count: 0, learned: this.learnTime('nothing was written') });
    const leave = (): void => void (this.early = --early.count > 0 ? early : undefined);
    early.count++;
    early.learned.then(leave, leave);
    return early.learned.then(write);
  }

  /** Until the time is known, the copy has only entries that were written a moment ago. */
  private expiredUpTo(): number {
    return this.clock.isKnown ? this.runtime.wall() : 0;
  }

  private learnTime(consequence: string): Promise<void> {
    return this.requests.read(() => this.engineClock.learn(), consequence);
  }

  /** The engine keeps the revision of an expired entry until a node deletes it, which `current` does (S5). */
  private mayHaveExpired(key: string, expected: StoreRevision | undefined): boolean {
    if (typeof expected !== 'number') return false;
    const copy = this.running?.mirror.get(key);
    const known = copy !== undefined && copy.revision >= expected ? copy : this.lastReads.get(key);
    if (known === undefined || known.revision < expected) return true;
    return (
      known.revision === expected &&
      isOver(known.expiresAt, this.clock.isKnown ? this.runtime.wall() : Infinity)
    );
  }

  checkEntry(key: string, value: unknown, ttlMs: number): void {
    this.recordOf(key, value, ttlMs, true);
  }

  /** The bytes for the system. Throws if it cannot take this entry. */
  private recordOf(key: string, value: unknown, ttlMs: number, isUnconditional: boolean): Uint8Array {
    checkOwnKey(key);
    const { maxValueBytes } = this.settings;
    const encoded = StoreValue.of(value, maxValueBytes);
    const { self } = this.started();
    const expiresAt = ttlMs === 0 ? 0 : this.runtime.wall() + ttlMs;
    const bytes = encodeRecord({ value: encoded, node: self.name, expiresAt }, isUnconditional);
    const { entryBytesMax = Infinity } = this.engine;
    if (bytes.length > entryBytesMax)
      throw new ClusterError(
        'CLUSTER_VALUE_TOO_LARGE',
        `the value has ${encoded.byteLength} bytes, and ${this.name} stores at most ${entryBytesMax}`,
      );
    return bytes;
  }

  /** Resolves with the new revision, when the copy of this node has the change (S1). */
  private change(write: RequestedWrite): Promise<number> {
    checkOwnKey(write.key);
    return this.requests.write(write, this.started());
  }

  /** A page of changes leaves out a version that it overwrites later, so the copy has that write only at the end of the page (B9). */
  private reviewAtTurnEnd(): void {
    if (this.isReviewDue || !this.isReady || this.awaited?.review === undefined) return;
    this.isReviewDue = true;
    this.runtime.turnEnd(() => {
      this.isReviewDue = false;
      this.awaited?.review?.();
    });
  }

  async awaitCopies(): Promise<void> {
    const { era, revision, running } = this;
    // Without an era, a revision may stand for other writes on another node.
    const isKnown = era !== undefined && revision !== undefined && revision === running?.mirror.revision;
    await running?.listener.peers?.awaitCopies(isKnown ? { revision, era } : undefined);
  }

  private logUnreadable(value: UnreadableValue): void {
    const now = this.runtime.mono();
    if (now - this.unreadableAt < UNREADABLE_LOG_MS) return;
    this.unreadableAt = now;
    new TextLogger('ClusterStore').error(
      `the store in ${this.name} has entries in an unknown format; ${value.error.message}`,
    );
  }

  private started(): Running {
    if (this.running === undefined)
      throw new ClusterError(
        'CLUSTER_STORE_NOT_READY',
        'the store is not running, because this node is not in the cluster',
      );
    if (this.running.self.role === 'observer')
      throw new ClusterError(
        'CLUSTER_OBSERVER',
        'an observer cannot write to the store; write on a member, or start this node as a member (CLUSTER_ROLE)',
      );
    return this.running;
  }

  private noPartition(partition: string): ClusterError {
    return new ClusterError(
      'CLUSTER_PARTITION_UNKNOWN',
      `there is no partition ${partition}: all nodes share the store in ${this.name}`,
    );
  }
}

function checkOwnKey(key: string): void {
  checkKey(key, STORE_DEFAULTS.keyBytesMax);
  if (isReserved(key))
    throw new ClusterError(
      'CLUSTER_KEY_INVALID',
      `keys that begin with ${RESERVED_PREFIX} hold the records of jobs; use another key`,
    );
}

function isOver(expiresAt: number, now: number): boolean {
  return expiresAt !== 0 && expiresAt <= now;
}
