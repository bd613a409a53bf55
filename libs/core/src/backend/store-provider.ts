/**
 * The replicated store as the application's main thread sees it. The embedded replica implements this
 * interface; a store that keeps its entries elsewhere can also implement it.
 *
 * Guarantees: reads are local and show every write of this node at once (S1). S1 to S6 define
 * acknowledgements and change events. Mutating a value after a write or a read never changes the store (S9).
 */
import type {
  AckLevel,
  Address,
  Choice,
  MergeReport,
  NodeInfo,
  Partition,
  DroppedChanges,
  PartitionChanges,
  PartitionDiff,
  RecoveryMode,
  StoreStatus,
  StoreEffect,
} from '@nest-cluster/protocol';
import type { StoreEngineHead } from './store-engine.js';
import type { Durations } from '../support/durations.js';
import type { StoreEngineMemory } from './store-engine.js';
import type { DialFailure, RejectReason, TransportCounters } from './transport.js';

/** The store behind `ClusterStore`. Reads are local. A write resolves once enough nodes hold it. */
export interface StoreProvider {
  /** Short name for logs and status. */
  readonly name: string;
  /** Whether the system that keeps the entries may lose acknowledged writes. Undefined if the nodes keep them. */
  readonly guarantee?: 'engine' | 'best-effort';
  /** What may happen to the entries, for operators: one short sentence each. Default: none. */
  readonly limits?: readonly string[];
  /** The store is complete on this node and may be read and written. */
  readonly isReady: boolean;
  /** This node is missing writes that its peers had some seconds ago. */
  readonly isLagging: boolean;
  /** Number of visible keys. */
  readonly size: number;
  /** Estimated memory of the entries on this node. Without it, the store has no budget. */
  readonly bytes?: number;
  /** The last measurement, if the engine has a limit. `storeBytes` is what `bytes` was then. */
  readonly engineMemory?: (StoreEngineMemory & { readonly storeBytes: number }) | undefined;
  /** The listener gets each change, even if it is not observed. */
  readonly reportsEachChange?: boolean;
  /** Undefined for a missing key. */
  read(key: string): ApplicationValue | undefined;
  /** The write that `read` shows. */
  lastWrite?(key: string): LastWrite | undefined;
  /** @internal The key has an empty value, and the real one of a cache may still be on its way (S14). */
  awaitsFill?(key: string): boolean;
  /** All visible entries, or those whose keys have this prefix, unordered. */
  entries(prefix?: string): IterableIterator<readonly [key: string, value: ApplicationValue]>;
  /**
   * Resolves when as many nodes hold the write as `ack` requires. Throws synchronously for an invalid
   * key or value. A write that has waited for a quorum calls `check` before it leaves, and fails if that throws.
   */
  write(key: string, value: unknown, ttlMs: number, ack: AckLevel, check?: () => void): Promise<void>;
  /** Throws what `write` would throw for this entry. Undefined if the store has no limits of its own. */
  checkEntry?(key: string, value: unknown, ttlMs: number): void;
  /** Resolves with whether the key existed. */
  delete(key: string, ack: AckLevel, check?: () => void): Promise<boolean>;
  /** Deletes every key that exists now. */
  clear(ack: AckLevel, check?: () => void): Promise<void>;
  /** Resolves when reads show each write that was acknowledged before, on any node. Undefined if they always do. */
  catchUp?(): Promise<void>;
  /** Resolves when a quorum has this node's earlier writes, or the wait has timed out. Returns undefined if there is nothing to wait for. */
  spreadWrites?(): Promise<void> | undefined;
  /** Why the last attempt to copy the entries from another system has failed. */
  readonly copyFailure?: string | undefined;
  /** Writes with a condition. Undefined if the leader decides them. */
  readonly conditions?: ConditionalStore;
  /** Reads the current status. */
  status(): StoreStatus;
  /** Counters for metrics. */
  counters(): StoreCounters;
  /** Changes the recovery mode on all nodes. */
  recover(mode: RecoveryMode): void;
  /** Dry run of a merge. Rejects with `CLUSTER_PARTITION_UNKNOWN`. Leaves out the deletes of keys that have moved elsewhere. */
  diff(partition: string, hasMoved?: (key: string) => boolean): Promise<PartitionDiff>;
  /** Like `diff`, with all keys and copies of their values. Undefined if the store has no sides. */
  changes?(partition: string): Promise<PartitionChanges<unknown>> | undefined;
  /** What recent `keep` choices have dropped, latest first. Undefined if the store has no sides. */
  dropped?(): readonly DroppedChanges<unknown>[] | undefined;
  /**
   * Resolves a pending partition on all nodes. Rejects with `CLUSTER_PARTITION_UNKNOWN`,
   * `CLUSTER_PARTITION_DECIDED`, `CLUSTER_QUORUM_UNAVAILABLE`.
   */
  resolve(partition: string, choice: Choice): Promise<void>;
}

/** The last write of an entry. */
export interface LastWrite {
  /** Name of the node that wrote it. */
  readonly node: string;
  /** Orders the writes of a key: a hybrid time, or the revision in another system. */
  readonly time: number;
  /** Wall clock in milliseconds; 0 if it never expires. */
  readonly expiresAt: number;
  /** In a mesh: the entry also holds concurrent writes, which have lost to this one. */
  readonly hidesOthers?: boolean;
}

/** `absent`, or the revision of the last write. */
export type StoreRevision = number | 'absent';

/** An entry as `read()` returns it. */
export interface StoreRevisionOf<Value> {
  /** A copy of the value; undefined without an entry. */
  readonly value: Value | undefined;
  /** Pass it as `if` to write only if the entry has not changed. */
  readonly revision: StoreRevision;
}

/** An entry as a conditional write finds it. */
export interface CurrentEntry<Value> extends StoreRevisionOf<Value> {
  /** Wall clock in milliseconds; undefined if it never expires. */
  readonly expiresAt?: number | undefined;
}

/** Writes with a condition (K1, K2). */
export interface ConditionalStore {
  /** The current entry, from the one that decides the writes. */
  current<Value>(key: string): Promise<CurrentEntry<Value>>;
  /** Resolves with the new revision. `isFresh`: `current` has just returned `expected`. */
  write(
    key: string,
    value: unknown,
    ttlMs: number,
    expected?: StoreRevision,
    isFresh?: boolean,
  ): Promise<number>;
  /** Resolves with true if the key existed. */
  delete(key: string, expected?: StoreRevision): Promise<boolean>;
  /**
   * Waits for this node's turn to update the entry if `isNeeded`, or if another node has the turn. Resolves with a function that ends
   * it, or with undefined if this node can write without one. A turn makes updates fair. It excludes no other write. Undefined if no
   * node is faster than the others. `attempt` counts from 1, for a store whose repeated attempts cost more than a turn. `leftMs` is
   * the time after which the update gives up.
   */
  takeTurn?(
    key: string,
    isNeeded: boolean,
    attempt?: number,
    leftMs?: number,
  ): Promise<(() => void) | undefined>;
  /** @internal This node's copy at the start of its turn, if that is likely to be current. Other nodes then do not wait for a read. */
  readCopy?(key: string): CurrentEntry<unknown> | undefined;
  /** Each entry in the copy of this node has its revision, so an update can begin without a read. */
  readonly copyHasRevisions?: boolean;
}

/** A stored value. Decoded on access. */
export interface ApplicationValue {
  /** Encoded size in bytes. */
  readonly byteLength: number;
  /** A copy that belongs to the caller. */
  copy(): unknown;
  /** A deeply frozen value that all readers share; a copy when it holds bytes, `Map`, `Set` or `Date`. */
  peek(): unknown;
}

/** One visible change. Per key in causal order, each exactly once (S6). */
export type ApplicationChange =
  | {
      readonly type: 'written';
      readonly key: string;
      readonly value: ApplicationValue;
      /** Name of the node that wrote it. */
      readonly node: string;
      readonly local: boolean;
      /** The `time` of this write, as in `LastWrite`. */
      readonly time: number;
    }
  | {
      readonly type: 'deleted';
      readonly key: string;
      readonly node: string;
      readonly local: boolean;
      /** The `time` of the write that is gone. */
      readonly time: number;
      /** The entry expired (S5). */
      readonly expired: boolean;
    };

/**
 * `incomplete`: the node started with a partial copy, because no peer had the rest (S7). `stopped`: the store
 * is no longer ready.
 */
export type StoreReadiness = 'complete' | 'incomplete' | 'stopped';

/** What a key holds. */
export type DataKind = 'cache' | 'throttler' | 'session' | 'rate' | 'entry';

/** What an engine has lost. */
export interface StoreLoss {
  /** Number of keys of the store. */
  readonly keys: number;
  /** Keys of schedules and of the records of jobs. */
  readonly records: readonly string[];
  /** False if a node may just as well have deleted them all. */
  readonly isCertain: boolean;
}

/** The other nodes that copy the same engine. */
export interface StorePeers {
  /** This node deletes the expired entries that their writers have left. */
  isCleaner(): boolean;
  /** Answers the `awaitCopies` of other nodes with this function. */
  serve(catchUp: (reached?: StoreEngineHead) => Promise<void> | undefined): void;
  /** Resolves when each member that is up has all earlier writes, which `reached` covers. Rejects with `CLUSTER_QUORUM_UNAVAILABLE`. */
  awaitCopies(reached?: StoreEngineHead): Promise<void>;
}

/** Callbacks of a store, in the order of events. */
export interface StoreProviderListener {
  /** Whether the application listens to changes. If not, `changed` need not be called. */
  readonly isObserved: boolean;
  /** Whether `changed` must be called for this key in any case. */
  watches?(key: string): boolean;
  /** Default `entry`. */
  kindOf?(key: string): DataKind;
  /** Without it, a store in an engine acts as if it were alone. */
  readonly peers?: StorePeers;
  changed(change: ApplicationChange): void;
  /** About this many writes never reach `changed`, because this node got only the latest values of their keys (S6). */
  missed(count: number): void;
  ready(readiness: StoreReadiness, unmetIncarnations?: readonly string[]): void;
  /** A `keep` has dropped this number of changes. This node has saved the values of `saved` of them (P4). */
  dropped(total: number, saved: number): void;
  /**
   * This node or a peer is missing writes that are some seconds old, or both have caught up. `problem`: another reason why
   * this node may be outdated.
   */
  lagging(isLagging: boolean, problem?: string): void;
  /** Another system lacks changes that this node had. */
  lost?(loss: StoreLoss, system: string): void;
  /** This node has copied another system, which may lack writes that it has acknowledged before. */
  doubted?(): void;
  /** Another system has refused a write. Without a cause, it has taken one. `task` names writes other than those of the store. */
  refused?(cause: string | undefined, system: string, task?: string): void;
  /** A write to another system has failed without a refusal. Without a cause, one has been answered. */
  unanswered?(cause: string | undefined, system: string, task?: string): void;
  /** `engineMemory` has changed. */
  measured?(): void;
  /** The disk was too old to merge, so this node has discarded its entries. */
  diskOutdated?(count: number): void;
  /** This node and a peer have the data of different clusters. */
  otherCluster?(meeting: OtherCluster): void;
  connected(node: NodeInfo): void;
  disconnected(node: NodeInfo): void;
  /** Concurrent writes met. `threw`: the error of the resolver; the latest write won instead. */
  conflict(key: string, siblings: number, threw: unknown): void;
  partitionDetected(partition: Partition): void;
  partitionHealed(partition: Partition, report: MergeReport): void;
  recoveryChanged(mode: RecoveryMode): void;
  /** Input or peers were rejected. */
  rejected(reason: RejectReason, detail: string, count: number): void;
  /** A live node has no store link with this one, because its data port cannot be dialled. */
  unreachable(node: NodeInfo, address: Address, failure: DialFailure): void;
  /** A write was refused, because too many wait. */
  busy?(): void;
  /** The replica broke an invariant and has stopped. */
  failed(error: Error): void;
}

/** One of several concurrent writes, as passed to a resolver. */
export interface ConflictingWrite {
  /** Deeply frozen, or a copy when it holds bytes, `Map`, `Set` or `Date`. */
  readonly value: unknown;
  /** Name of the node that wrote it. */
  readonly node: string;
  /** Wall clock of the write in milliseconds. Never earlier than a write that it has seen. */
  readonly at: number;
}

/** Merges concurrent writes into one value. Must be pure and the same on all nodes (S3). Latest first. */
export type ResolveConflict = (key: string, writes: readonly ConflictingWrite[]) => unknown;

/** Counters of the store since its start. */
export interface StoreCounters {
  /** Traffic of the data plane's links. */
  readonly transport: TransportCounters;
  /** Rejections by reason. */
  readonly rejected: Readonly<Partial<Record<RejectReason, number>>>;
  /** Writes and deletes of this node. */
  readonly writes: number;
  /** Times that writes waited for their acknowledgements. */
  readonly replicationSeconds: Durations;
}

/**
 * Merges concurrent writes to one key. The result must be the same on all nodes. `checkResolver` of the
 * testing package verifies that.
 */
export interface ConflictResolver {
  /**
   * Receives two or more concurrent writes, latest first. Must be fast, without side effects, and depend on
   * its arguments only. If it throws or returns an invalid value, the latest write wins.
   */
  resolve(key: string, writes: readonly ConflictingWrite[]): unknown;
}

export type OtherCluster = Extract<StoreEffect, { readonly type: 'otherCluster' }>;
