/**
 * The replicated store for applications. Reads are local. A write resolves when the requested number of nodes
 * hold it (S1). Values are copied on write and read (S9). A joining node first copies the store; until then
 * calls wait, and synchronous reads throw (S7).
 */
import { UNCLAIMED } from './registers/delete-claims.js';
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
import type { StoreCounters, StoreRevision, StoreRevisionOf } from '../backend/store-provider.js';
import type { StoreValue } from '../codecs/store-value.js';
import { checkFences, confirmFences } from '../leadership/current-work.js';
import { traced } from '../telemetry/traced.js';
import type {
  StoreExportOptions,
  StoreImportOptions,
  StoreImportResult,
  StoreImportSource,
} from './backup/backup-options.js';
import { StoreBackup } from './backup/store-backup.js';
import { choiceOf, viewOf, type PartitionChoice, type PartitionView } from './partition-view.js';
import { checked, checkedMode, checkedRevision, readTtl, hasCondition } from './store-input.js';
import type {
  StoreConditionalOptions,
  StoreDeleteOptions,
  StoreSetOptions,
  StoreWriteOptions,
} from './store-options.js';
import { ReadableStore } from './readable-store.js';
import { MergedDurations } from './merged-durations.js';
import { noteUnknown, flagOption } from '../options/call-options.js';
import { remainingTtl } from './kept-ttl.js';
import { conditionFailed } from './conditional-store.js';
import type { WithDurations } from '../support/duration-options.js';

const SET_OPTIONS = ['ttl', 'ttlMs', 'keepTtl', 'ack', 'lifetime', 'if'];
/** So many writes of this size as `store.writesMax` allows fit into any heap, so the frequent ones need no admission. In bytes. */
const SMALL_BYTES = 256;
/** A value waits as text, and again as the bytes for a link or an engine. */
const WRITE_COPIES = 2;
/** Each caller of `update()` gets a decoded value of its own, which is about so many times as large as the encoded one. */
const DECODED_FACTOR = 4;

/**
 * The replicated in-memory store of the cluster. Inject it anywhere. Reads are local and cost no message. A
 * write resolves when `ack` nodes hold it, by default a quorum, within `store.writeTimeoutMs` (5,000 ms).
 * Values are copied on write and read. A joining node first copies the store: until then calls wait as long,
 * and synchronous reads throw `CLUSTER_STORE_NOT_READY`. Without disks or an engine, the data ends with the last node.
 */
@Injectable()
export class ClusterStore extends ReadableStore {
  private readonly durations = new MergedDurations();
  private ephemeralWrites = 0;
  @Inject(StoreBackup) private readonly backup!: StoreBackup;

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
        this.internals.checkRoom('update', key);
        const kept = this.internals.budget.admit(key, value);
        return this.internals.admit('update', key, WRITE_COPIES * kept.byteLength, () =>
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
        this.internals.checkRoom('conditional', key);
        const encoded = this.internals.budget.admit(key, value);
        const write = (): Promise<number> => this.writeIf(key, encoded, ttl, revision);
        return this.internals.admit(
          'conditional',
          key,
          WRITE_COPIES * encoded.byteLength,
          write,
          revision === 'absent',
        );
      }
      const provider = this.internals.access.running();
      if (lifetime !== undefined) {
        const isStored = (this.internals.keySpace.owner(key) ?? 'ephemeral') !== 'ephemeral';
        this.ephemeralWrites++;
        return Promise.resolve(this.internals.keySpace.ephemeral.set(key, value, isStored, options));
      }
      this.internals.checkOrdinary(key);
      if (ack !== 'local') this.internals.checkRoom(undefined, key);
      const stored = this.internals.budget.admit(key, value);
      const ttlMs = readTtl(options);
      const level = checked(ack);
      const writes = this.internals.writes.current;
      const mustDefer = this.internals.access.mustDeferWrite(!writes.writesWithoutCopy);
      if (!mustDefer && (level === 'local' || stored.byteLength <= SMALL_BYTES) && writes.storesAtOnce(key))
        return writes.write(provider, key, stored, ttlMs, level);
      return this.internals.admit(
        this.internals.budget.kindOf(key),
        key,
        WRITE_COPIES * stored.byteLength,
        () =>
          mustDefer
            ? this.defer(() =>
                writes.write(provider, key, this.internals.budget.admit(key, stored), ttlMs, level),
              )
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
      const provider = this.internals.access.running();
      // Only this node can own such an entry, so its delete undoes nothing that a successor has written.
      if (!this.internals.keySpace.isEphemeral(key)) checkFences();
      if (hasCondition(options)) {
        const expected = checkedRevision(options.if);
        return traced('store delete', {}, () =>
          this.internals.admit('conditional', key, 0, () =>
            this.internals.decide(key, () => this.internals.conditions.delete(key, expected)),
          ),
        );
      }
      if (this.internals.keySpace.isEphemeral(key)) {
        this.ephemeralWrites++;
        return this.internals.keySpace.ephemeral.delete(key);
      }
      const remove = (): Promise<boolean> =>
        this.inOrder(() =>
          this.internals.writes.current.delete(provider, key, checked(ack), !(UNCLAIMED in options)),
        );
      return ack === 'local' && this.internals.writes.current.storesAtOnce(key)
        ? remove()
        : this.internals.admit('delete', key, 0, remove);
    });
  }

  /** Asks the leader or the engine for the current value and its revision. This is slower than `get`, but never outdated. */
  read<Value = unknown>(key: string): Promise<StoreRevisionOf<Value>> {
    return this.turn.run(async () => {
      const { value, revision } = await this.internals.admit('read', key, this.measureCopy(key), () =>
        this.internals.decide(key, () => this.internals.conditions.current<Value>(key)),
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
        this.internals.admit('update', key, this.measureCopy(key), () =>
          this.internals.decide(key, () => this.internals.updates.execute(key, fenced(change), expiry)),
        ),
      );
    });
  }

  /** Deletes all current keys and web sessions, except the keys of `ClusterRateLimiter` and entries with `lifetime: 'node'`. Rejects like `delete`. */
  clear(options: StoreWriteOptions = {}): Promise<void> {
    return this.turn.run(async () => {
      noteUnknown('store.clear()', options, ['ack']);
      const confirmed = confirmFences();
      if (confirmed) await confirmed;
      checkFences();
      await this.inOrder(() =>
        this.internals.writes.current.clear(
          this.internals.access.running(),
          checked(options.ack ?? 'quorum'),
        ),
      );
      await this.internals.sessionRecords.clear();
      await this.internals.requestCounts.clear(options.ack === 'all');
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
    const counters = this.internals.access.running().counters();
    const decided = this.internals.conditional.durations.read();
    return {
      ...counters,
      writes: counters.writes + decided.count + this.internals.updates.shared + this.ephemeralWrites,
      replicationSeconds: this.durations.read(counters.replicationSeconds, decided),
    };
  }

  /** Says whether the stores merge by themselves after a partition, or wait for an operator. It is the same on all nodes. */
  get recovery(): RecoveryMode {
    return this.status.recovery;
  }

  /** Changes the recovery mode on all nodes. `automatic` merges waiting partitions. */
  setRecovery(mode: RecoveryMode): void {
    this.internals.access.running().recover(checkedMode(mode));
  }

  /** Partitions that this node knows, including resolved ones. */
  partitions(): readonly PartitionView[] {
    return (this.internals.access.provider?.status().partitions ?? []).map(viewOf);
  }

  /**
   * Dry run: the effect of a merge on this node. Rejects with `CLUSTER_PARTITION_UNKNOWN` if the partition
   * is not waiting or no node of the other side answers.
   */
  diff(partition: string): Promise<PartitionDiff> {
    return this.turn.run(async () => {
      return this.internals.access.running().diff(partition, (key) => this.internals.isConditional(key));
    });
  }

  /** Like `diff`, with all changed keys of both sides and their values. Save it before a `keep`. */
  partitionChanges(partition: string): Promise<PartitionChanges<unknown>> {
    return this.turn.run(async () => {
      const changes = await this.internals.access.running().changes?.(partition);
      if (changes !== undefined)
        return { here: this.withoutMoves(changes.here), there: this.withoutMoves(changes.there) };
      throw new ClusterError('CLUSTER_PARTITION_UNKNOWN', 'a store in an engine has no sides to compare');
    });
  }

  /** What `keep` has dropped, latest choice first. Each node that took part keeps up to 32 MiB in memory for 24 hours. */
  droppedChanges(): readonly DroppedChanges<unknown>[] {
    return (this.internals.access.running().dropped?.() ?? []).map((dropped) => {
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
      const provider = this.internals.access.running();
      const known = provider.status().partitions.find(({ id }) => id === partition);
      return provider.resolve(partition, choiceOf(choice, known));
    });
  }

  /** A key that becomes conditional loses its plain entry (K6). An operator who repeated that as a delete would remove a live value. */
  private withoutMoves(entries: readonly ChangedEntry<unknown>[]): ChangedEntry<unknown>[] {
    return entries.filter(({ key, value }) => value !== undefined || !this.internals.isConditional(key));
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
      const entry = await this.internals.decide(key, () => this.internals.conditions.current(key));
      checkFences();
      const leftMs = remainingTtl(entry, this.internals.runtime.wall());
      if (leftMs === undefined && expected !== 'absent') throw conditionFailed(key, undefined);
      return this.writeIf(key, stored, expected === 'absent' ? ttlMs : (leftMs ?? ttlMs), expected);
    }
    if (checked(options.ack ?? 'quorum') !== 'local' && this.internals.conditional.decisions.hasGuarantee)
      return void (await this.internals.decide(key, () =>
        this.internals.updates.execute(
          key,
          fenced(() => stored),
          { ttlMs, keepsTtl: true },
        ),
      ));
    if (this.internals.access.mustDefer) await this.get(key);
    const leftMs =
      remainingTtl(this.internals.keySpace.lastWrite(key), this.internals.runtime.wall()) ?? ttlMs;
    return this.write(key, stored, { ...options, ttl: leftMs || undefined, ttlMs: undefined });
  }

  private writeIf(key: string, value: StoreValue, ttlMs: number, expected: StoreRevision): Promise<number> {
    return traced('store set', {}, () =>
      this.internals.decide(key, () =>
        this.internals.conditions.write(key, this.internals.budget.admit(key, value), ttlMs, expected),
      ),
    );
  }

  private measureCopy(key: string): number {
    return typeof key === 'string'
      ? DECODED_FACTOR * (this.internals.keySpace.read(key)?.byteLength ?? 0)
      : 0;
  }

  private inOrder<Result>(call: () => Promise<Result>): Promise<Result> {
    return this.internals.access.mustDeferWrite(true) ? this.defer(call) : call();
  }

  private defer<Result>(write: () => Promise<Result>): Promise<Result> {
    return this.internals.access.defer(fenced(write));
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
