/**
 * The replicated store for applications. Reads are local. A write resolves when the requested number of nodes
 * hold it (S1). Values are copied on write and read (S9). A joining node first copies the store; until then
 * calls wait, and synchronous reads throw (S7).
 */
import { UNCLAIMED } from './delete-claims.js';
import { Readable } from 'node:stream';
import { Inject, Injectable } from '@nestjs/common';
import {
  ClusterError,
  type ChangedEntry,
  type DroppedChanges,
  type PartitionChanges,
  type PartitionDiff,
  type RecoveryMode,
} from '@nest-cluster/protocol';
import type {
  ConditionalStore,
  CurrentEntry,
  StoreCounters,
  StoreRevision,
  StoreRevisionOf,
} from '../../ports/store-provider.js';
import type { StoreValue } from '../../planes/index.js';
import type { CallKind } from '../coordination/call-budget.js';
import { checkFences, confirmFences } from '../leadership/current-work.js';
import { traced } from '../tracing/traced.js';
import type {
  StoreExportOptions,
  StoreImportOptions,
  StoreImportResult,
  StoreImportSource,
} from './backup/backup-options.js';
import { StoreBackup } from './backup/store-backup.js';
import { taken } from './ephemeral-store-entries.js';
import { choiceOf, viewOf, type PartitionChoice, type PartitionView } from './partition-view.js';
import { checked, checkedMode, checkedRevision, readTtl, hasCondition } from './store-input.js';
import type {
  StoreConditionalOptions,
  StoreDeleteOptions,
  StoreSetOptions,
  StoreWriteOptions,
} from './store-options.js';
import { ReadableStore } from './readable-store.js';
import { RequestCounts } from './records/request-counts.js';
import { SessionRecords } from './records/session-records.js';
import { MergedDurations } from './merged-durations.js';
import { isOwnEntry, isRequestCount } from './own-entries.js';
import { UNCHANGED, Updates } from './updates.js';
import { noteUnknown, flagOption } from '../options/call-options.js';
import { remainingTtl } from './kept-ttl.js';
import { conditionFailed } from './conditional-store.js';
import type { WithDurations } from '../../ports/duration-options.js';

const SET_OPTIONS = ['ttl', 'ttlMs', 'keepTtl', 'ack', 'lifetime', 'if'];
/** So many writes of this size as `store.writesMax` allows fit into any heap, so the frequent ones need no admission. In bytes. */
const SMALL_BYTES = 256;
/** A value waits as text, and again as the bytes for a link or an engine. */
const WRITE_COPIES = 2;
/** Each caller of `update()` gets a decoded value of its own, which is about so many times as large as the encoded one. */
const DECODED_FACTOR = 4;
/** The entries of `ClusterLockStore`. */
const LOCK_PREFIX = 'nestjs-lock:';

/**
 * The replicated in-memory store of the cluster. Inject it anywhere. Reads are local and cost no message. A
 * write resolves when `ack` nodes hold it, by default a quorum, within `store.writeTimeoutMs` (5,000 ms).
 * Values are copied on write and read. A joining node first copies the store: until then calls wait as long,
 * and synchronous reads throw `CLUSTER_STORE_NOT_READY`. Without disks or an engine, the data ends with the last node.
 */
@Injectable()
export class ClusterStore extends ReadableStore {
  private readonly updates = new Updates(
    () => this.conditions,
    this.budget,
    {
      wall: () => this.runtime.wall(),
      mono: () => this.runtime.mono(),
      soon: (act) => this.runtime.soon(act),
    },
    (key) => this.guessEntry(key),
  );
  private readonly durations = new MergedDurations();
  private ephemeralWrites = 0;
  @Inject(StoreBackup) private readonly backup!: StoreBackup;
  /** @internal */
  @Inject(SessionRecords) readonly sessionRecords!: SessionRecords;
  /** @internal */
  @Inject(RequestCounts) readonly requestCounts!: RequestCounts;

  /**
   * Stores a copy of the value. Default `ack`: `quorum`. Rejects with `CLUSTER_QUORUM_UNAVAILABLE` if too few
   * nodes acknowledged it in time. It may then still spread, unless this node has known all the time that it lacks a quorum. With the store in another system, it rejects with
   * `CLUSTER_STORE_UNAVAILABLE` instead; it may have been written. All other errors mean that nothing was written:
   *
   * - `CLUSTER_KEY_INVALID`, `CLUSTER_VALUE_INVALID`, `CLUSTER_VALUE_TOO_LARGE`, `CLUSTER_OPTIONS_INVALID`
   * - `CLUSTER_KEY_TAKEN`: the key has `lifetime: 'node'`
   * - `CLUSTER_NOT_STARTED`, `CLUSTER_STORE_NOT_READY`: this node does not have the store
   * - `CLUSTER_STORE_FULL`: the store would grow beyond `store.bytesMax`
   * - `CLUSTER_STORE_BUSY`: too many writes wait for acknowledgements
   * - `CLUSTER_MINORITY`: this node sees no quorum, and `minority` is `read-only`
   * - `CLUSTER_OBSERVER`: observers cannot write
   * - `CLUSTER_LOCK_LOST`, `CLUSTER_NOT_LEADER`: the calling work has lost its lock or its lead, and a successor may have begun
   */
  set(key: string, value: unknown, options?: WithDurations<StoreSetOptions>): Promise<void>;
  /**
   * Stores a copy of the value if the condition holds, and resolves with its revision. The leader decides. Rejects with
   * `CLUSTER_CONDITION_FAILED`, `CLUSTER_NO_LEADER` and `CLUSTER_NO_GUARANTEE` (nothing was written), and with
   * `CLUSTER_QUORUM_UNAVAILABLE` (it may have been written, and `read()` shows it).
   */
  set(key: string, value: unknown, options: WithDurations<StoreConditionalOptions>): Promise<number>;
  set(
    key: string,
    value: unknown,
    options?: WithDurations<StoreSetOptions> | WithDurations<StoreConditionalOptions>,
  ): Promise<number | void> {
    return this.turn.spend(this.write(key, value, options));
  }

  private write(
    key: string,
    value: unknown,
    options?: WithDurations<StoreSetOptions> | WithDurations<StoreConditionalOptions>,
  ): Promise<number | void> {
    // Not `async`, because that has a measurable cost for frequent writes.
    try {
      noteUnknown('store.set()', options, SET_OPTIONS);
      const confirmed = confirmFences();
      if (confirmed) return confirmed.then(() => this.write(key, value, options));
      checkFences();
      const { keepTtl, ack = 'quorum', lifetime, if: expected } = (options ?? {}) as AnySetOptions;
      if (keepTtl !== undefined && flagOption('keepTtl', keepTtl, false)) {
        this.checkRoom('update', key);
        const kept = this.budget.admit(key, value);
        return this.admit('update', key, WRITE_COPIES * kept.byteLength, () =>
          this.writeKeepingTtl(key, kept, { ...options, keepTtl: false }),
        );
      }
      if (hasCondition(options)) {
        if (lifetime !== undefined)
          throw new ClusterError(
            'CLUSTER_OPTIONS_INVALID',
            'an entry with a lifetime cannot have a condition',
          );
        const [ttl, revision] = [readTtl(options), checkedRevision(expected)];
        this.checkRoom('conditional', key);
        const encoded = this.budget.admit(key, value);
        const write = (): Promise<number> => this.writeIf(key, encoded, ttl, revision);
        return this.admit(
          'conditional',
          key,
          WRITE_COPIES * encoded.byteLength,
          write,
          revision === 'absent',
        );
      }
      const provider = this.access.running();
      if (lifetime !== undefined) {
        const isStored = (this.keySpace.owner(key) ?? 'ephemeral') !== 'ephemeral';
        this.ephemeralWrites++;
        return Promise.resolve(this.keySpace.ephemeral.set(key, value, isStored, options));
      }
      this.checkOrdinary(key);
      if (ack !== 'local') this.checkRoom(undefined, key);
      const stored = this.budget.admit(key, value);
      const ttlMs = readTtl(options);
      const level = checked(ack);
      const writes = this.writes.current;
      const mustDefer = this.access.mustDeferWrite(!writes.writesWithoutCopy);
      if (!mustDefer && (level === 'local' || stored.byteLength <= SMALL_BYTES) && writes.storesAtOnce(key))
        return writes.write(provider, key, stored, ttlMs, level);
      return this.admit(this.budget.kindOf(key), key, WRITE_COPIES * stored.byteLength, () =>
        mustDefer
          ? this.defer(() => writes.write(provider, key, this.budget.admit(key, stored), ttlMs, level))
          : writes.write(provider, key, stored, ttlMs, level),
      );
    } catch (error) {
      return Promise.reject(error);
    }
  }

  /**
   * Resolves with true if this call has deleted an entry. Of simultaneous calls on all nodes, at most one does, unless `ack` is `local`
   * or the guarantee is `best-effort`. Rejects like `set`. With `if`, it deletes only an entry with this revision, and rejects like a
   * conditional `set`.
   */
  delete(key: string, options: StoreDeleteOptions = {}): Promise<boolean> {
    return this.turn.run(async () => {
      noteUnknown('store.delete()', options, ['ack', 'if']);
      const { ack = 'quorum' } = options;
      const confirmed = confirmFences();
      if (confirmed) await confirmed;
      const provider = this.access.running();
      // Only this node can own such an entry, so its delete undoes nothing that a successor has written.
      if (!this.keySpace.isEphemeral(key)) checkFences();
      if (hasCondition(options)) {
        const expected = checkedRevision(options.if);
        return traced('store delete', {}, () =>
          this.admit('conditional', key, 0, () =>
            this.decide(key, () => this.conditions.delete(key, expected)),
          ),
        );
      }
      if (this.keySpace.isEphemeral(key)) {
        this.ephemeralWrites++;
        return this.keySpace.ephemeral.delete(key);
      }
      const remove = (): Promise<boolean> =>
        this.inOrder(() => this.writes.current.delete(provider, key, checked(ack), !(UNCLAIMED in options)));
      return ack === 'local' && this.writes.current.storesAtOnce(key)
        ? remove()
        : this.admit('delete', key, 0, remove);
    });
  }

  /** Asks the leader or the engine for the current value and its revision. This is slower than `get`, but never outdated. */
  read<Value = unknown>(key: string): Promise<StoreRevisionOf<Value>> {
    return this.turn.run(async () => {
      const { value, revision } = await this.admit('read', key, this.measureCopy(key), () =>
        this.decide(key, () => this.conditions.current<Value>(key)),
      );
      return { value, revision };
    });
  }

  /**
   * Replaces the value by the result of the function, which gets the latest known one; undefined without an entry. Repeats this if
   * that was outdated, up to 100 times. Resolves with the new value. Rejects like a conditional `set`. Simultaneous updates of
   * this node to one key share one write. The entry keeps its expiry, unless you pass `ttl` or `keepTtl: false`. A function that returns
   * nothing leaves a missing key missing, and is refused with `CLUSTER_VALUE_INVALID` for an existing one.
   *
   * @example
   * ```ts
   * const visits = await store.update<number>('visits', (count = 0) => count + 1);
   * ```
   */
  update<Value>(
    key: string,
    change: (value: Value | undefined) => Value,
    options: WithDurations<Pick<StoreSetOptions, 'ttl' | 'ttlMs' | 'keepTtl'>> = {},
  ): Promise<Value> {
    return this.turn.run(async () => {
      noteUnknown('store.update()', options, ['ttl', 'ttlMs', 'keepTtl']);
      const confirmed = confirmFences();
      if (confirmed) await confirmed;
      checkFences();
      const ttlMs = readTtl(options);
      const expiry = { ttlMs, keepsTtl: flagOption('keepTtl', options.keepTtl, ttlMs === 0) };
      return traced('store update', {}, () =>
        this.admit('update', key, this.measureCopy(key), () =>
          this.decide(key, () => this.updates.execute(key, fenced(change), expiry)),
        ),
      );
    });
  }

  /** @internal Like `update`, but `change` returns undefined to leave the entry as it is. Resolves with true if it was written. */
  async changeEntry<Value>(
    key: string,
    change: (value: unknown) => Value | undefined,
    ttlOf: (value: Value) => number,
  ): Promise<boolean> {
    const result = this.admit(this.budget.kindOf(key), key, 0, () =>
      this.decide(key, () =>
        this.updates.execute<unknown>(
          key,
          (value) => change(value) ?? UNCHANGED,
          { ttlMs: 0, keepsTtl: false },
          (value) => ttlOf(value as Value),
        ),
      ),
    );
    return (await this.turn.spend(result)) !== UNCHANGED;
  }

  /** @internal True if this entry has `lifetime: 'node'`. */
  isEphemeral(key: string): boolean {
    return this.keySpace.isEphemeral(key);
  }

  /** @internal True if this entry has a revision. */
  isConditional(key: string): boolean {
    return this.writes.current.isConditional(key);
  }

  /** Deletes all current keys and web sessions, except the keys of `ClusterRateLimiter` and entries with `lifetime: 'node'`. Rejects like `delete`. */
  clear(options: StoreWriteOptions = {}): Promise<void> {
    return this.turn.run(async () => {
      noteUnknown('store.clear()', options, ['ack']);
      const confirmed = confirmFences();
      if (confirmed) await confirmed;
      checkFences();
      await this.inOrder(() =>
        this.writes.current.clear(this.access.running(), checked(options.ack ?? 'quorum')),
      );
      await this.sessionRecords.clear();
      await this.requestCounts.clear(options.ack === 'all');
    });
  }

  /**
   * This node's copy of the entries, job records and schedules, as a file for `import()`. Writes go on meanwhile, so it shows no single
   * instant. Entries with `lifetime: 'node'`, locks, caches, web sessions and rate limits are left out.
   * The stream fails if it cannot be completed, and without `ownCopy` also if this node may lack acknowledged writes.
   */
  export(options: StoreExportOptions = {}): Readable {
    return Readable.from(this.backup.export(options), { objectMode: false });
  }

  /**
   * Verifies an export, and then writes its items. Rejects before the first write if the file is cut or changed
   * (`CLUSTER_IMPORT_INVALID`), or if it does not fit. A later error says how far it came; the call can then be repeated.
   */
  import(source: StoreImportSource, options: StoreImportOptions = {}): Promise<StoreImportResult> {
    return this.turn.run(() => this.backup.import(source, options));
  }

  /** Leaves the keys with this prefix out of the exports and imports of all nodes, like those of a cache, while this node runs. */
  markTransient(prefix: string): void {
    this.backup.markTransient(prefix);
  }

  /** Reads the counters, for metrics. */
  counters(): StoreCounters {
    const counters = this.access.running().counters();
    const decided = this.conditional.durations.read();
    return {
      ...counters,
      writes: counters.writes + decided.count + this.updates.shared + this.ephemeralWrites,
      replicationSeconds: this.durations.read(counters.replicationSeconds, decided),
    };
  }

  /** Says whether the stores merge by themselves after a partition, or wait for an operator. It is the same on all nodes. */
  get recovery(): RecoveryMode {
    return this.status.recovery;
  }

  /** Changes the recovery mode on all nodes. `automatic` merges waiting partitions. */
  setRecovery(mode: RecoveryMode): void {
    this.access.running().recover(checkedMode(mode));
  }

  /** Partitions that this node knows, including resolved ones. */
  partitions(): readonly PartitionView[] {
    return (this.access.provider?.status().partitions ?? []).map(viewOf);
  }

  /**
   * Dry run: the effect of a merge on this node. Rejects with `CLUSTER_PARTITION_UNKNOWN` if the partition
   * is not waiting or no node of the other side answers.
   */
  diff(partition: string): Promise<PartitionDiff> {
    return this.turn.run(async () => {
      return this.access.running().diff(partition, (key) => this.isConditional(key));
    });
  }

  /** Like `diff`, with all changed keys of both sides and their values. Save it before a `keep`. */
  partitionChanges(partition: string): Promise<PartitionChanges<unknown>> {
    return this.turn.run(async () => {
      const changes = await this.access.running().changes?.(partition);
      if (changes !== undefined)
        return { here: this.withoutMoves(changes.here), there: this.withoutMoves(changes.there) };
      throw new ClusterError('CLUSTER_PARTITION_UNKNOWN', 'a store in an engine has no sides to compare');
    });
  }

  /** What `keep` has dropped, latest choice first. Each node that took part keeps up to 32 MiB in memory for 24 hours. */
  droppedChanges(): readonly DroppedChanges<unknown>[] {
    return (this.access.running().dropped?.() ?? []).map((dropped) => {
      const entries = this.withoutMoves(dropped.entries);
      return { ...dropped, entries, total: dropped.total - dropped.entries.length + entries.length };
    });
  }

  /**
   * Resolves a waiting partition on all nodes: merges its two sides, or keeps the side of one node. Rejects
   * with `CLUSTER_PARTITION_UNKNOWN` if it is not waiting or the node is on none of its sides, with
   * `CLUSTER_PARTITION_DECIDED` after another choice, and with `CLUSTER_QUORUM_UNAVAILABLE` without a leader or
   * a quorum.
   */
  resolve(partition: string, choice: PartitionChoice): Promise<void> {
    return this.turn.run(async () => {
      const provider = this.access.running();
      const known = provider.status().partitions.find(({ id }) => id === partition);
      return provider.resolve(partition, choiceOf(choice, known));
    });
  }

  /** A key that becomes conditional loses its plain entry (K6). An operator who repeated that as a delete would remove a live value. */
  private withoutMoves(entries: readonly ChangedEntry<unknown>[]): ChangedEntry<unknown>[] {
    return entries.filter(({ key, value }) => value !== undefined || !this.isConditional(key));
  }

  private guessEntry(key: string): CurrentEntry<unknown> | undefined {
    if (!this.ready) return undefined;
    // In a mesh, only these entries are certain to have a revision in the copy.
    if (!(this.conditions.copyHasRevisions || isOwnEntry(key) || isRequestCount(key))) return undefined;
    const write = this.keySpace.lastWrite(key);
    if (write === undefined) return { value: undefined, revision: 'absent' };
    const value = this.keySpace.read(key);
    return value && { value: value.copy(), revision: write.time, expiresAt: write.expiresAt || undefined };
  }

  private get conditions(): ConditionalStore {
    return this.writes.current.conditions;
  }

  /** The copy of this node may lack the last expiry, so it counts only where no leader can be asked. */
  private async writeKeepingTtl(
    key: string,
    stored: StoreValue,
    options: AnySetOptions,
  ): Promise<number | void> {
    if (options.lifetime !== undefined)
      throw new ClusterError(
        'CLUSTER_OPTIONS_INVALID',
        'an entry with a lifetime has no ttl to keep; remove keepTtl',
      );
    const ttlMs = readTtl(options);
    if (hasCondition(options)) {
      const expected = checkedRevision(options.if);
      const entry = await this.decide(key, () => this.conditions.current(key));
      checkFences();
      const leftMs = remainingTtl(entry, this.runtime.wall());
      if (leftMs === undefined && expected !== 'absent') throw conditionFailed(key, undefined);
      return this.writeIf(key, stored, expected === 'absent' ? ttlMs : (leftMs ?? ttlMs), expected);
    }
    if (checked(options.ack ?? 'quorum') !== 'local' && this.conditional.decisions.hasGuarantee)
      return void (await this.decide(key, () =>
        this.updates.execute(
          key,
          fenced(() => stored),
          { ttlMs, keepsTtl: true },
        ),
      ));
    if (this.access.mustDefer) await this.get(key);
    const leftMs = remainingTtl(this.keySpace.lastWrite(key), this.runtime.wall()) ?? ttlMs;
    return this.write(key, stored, { ...options, ttl: leftMs || undefined, ttlMs: undefined });
  }

  private writeIf(key: string, value: StoreValue, ttlMs: number, expected: StoreRevision): Promise<number> {
    return traced('store set', {}, () =>
      this.decide(key, () => this.conditions.write(key, this.budget.admit(key, value), ttlMs, expected)),
    );
  }

  /** Of the calls for a lock of `@nestjs/locks`, only the first can be refused: the others renew or release it. */
  private admit<Result>(
    kind: CallKind,
    key: string,
    valueBytes: number,
    call: () => Promise<Result>,
    creates = false,
  ): Promise<Result> {
    // The call refuses a key that is no text.
    if (typeof key !== 'string') return call();
    const { budget } = this.conditional.decisions;
    if (!key.startsWith(LOCK_PREFIX)) return budget.admit(kind, key.length + valueBytes, call);
    return creates ? budget.admit('lock', valueBytes, call) : call();
  }

  /** Without a kind, it is that of the key. */
  private checkRoom(kind: CallKind | undefined, key: string): void {
    const { budget } = this.conditional.decisions;
    if (budget.hasRefused && typeof key === 'string' && !key.startsWith(LOCK_PREFIX))
      budget.checkRoom(kind ?? this.budget.kindOf(key));
  }

  private measureCopy(key: string): number {
    return typeof key === 'string' ? DECODED_FACTOR * (this.keySpace.read(key)?.byteLength ?? 0) : 0;
  }

  private decide<Result>(key: string, call: () => Promise<Result>): Promise<Result> {
    this.checkOrdinary(key);
    return this.conditional.decisions.track(call);
  }

  private inOrder<Result>(call: () => Promise<Result>): Promise<Result> {
    return this.access.mustDeferWrite(true) ? this.defer(call) : call();
  }

  private defer<Result>(write: () => Promise<Result>): Promise<Result> {
    return this.access.defer(fenced(write));
  }

  private checkOrdinary(key: string): void {
    if (this.keySpace.isEphemeral(key)) throw taken(key, 'it belongs to a node; delete it there first');
  }
}

/** For a step of a write that comes after a wait, in the context of its caller. */
function fenced<Args extends unknown[], Result>(act: (...args: Args) => Result): (...args: Args) => Result {
  return (...args) => {
    checkFences();
    return act(...args);
  };
}

type AnySetOptions = WithDurations<StoreSetOptions & Partial<StoreConditionalOptions>>;
