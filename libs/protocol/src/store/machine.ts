/**
 * The replicated store as a state machine. Each step takes an input and the current time, and returns effects (T2). Reads
 * are plain calls. Everything else goes through `step`. Values are opaque. Membership is an input.
 *
 * The driver executes the effects in order, and steps a `tick` no later than `nextDeadline()`. The deadline is `-Infinity`
 * while messages wait to be sent. The driver then steps a `flush` at the end of the current turn. This sends all writes of
 * a turn in one message.
 */
import type { ClusterErrorCode } from '../error.js';
import type { Instant } from '../instant.js';
import type { Evidence, Holders } from '../machine.js';
import type { Incarnation, NodeInfo } from '../node.js';
import type { Random } from '../random.js';
import type { Entry, EntryView, ReadValue, Replica, StoredValue } from './state/entry.js';
import type { RegisterOperation, RegisterOutcome } from '../registers/message.js';
import type { StoredChanges, StoredState } from './disk/stored.js';
import type { Choice } from './message-parts.js';
import type { RecoveryMode, StoreMessage } from './message.js';
import type { StoreOptions } from './options.js';
import type { Proposal, Seat } from '../voter-list.js';

/** Which nodes must hold a write before it resolves: this node, a quorum of voters, or all nodes that are up. */
export type AckLevel = 'local' | 'quorum' | 'all';

/** One of several concurrent writes, as a resolver gets it (S3). */
export interface ConcurrentWrite {
  /** The written value. */
  readonly value: StoredValue;
  /** The writer. */
  readonly node: Replica;
  /** Hybrid time: milliseconds since 1970 times 2048, plus a count. */
  readonly time: number;
}

/**
 * Merges concurrent values into one (S3). It must be pure and return the same result on all nodes. The writes are sorted,
 * latest first, and the order is the same on all nodes. If it throws, the latest write wins.
 */
export type Resolver = (key: string, writes: readonly ConcurrentWrite[]) => StoredValue;

/** Configuration of a replica. */
export interface ReplicaConfig {
  /** This node. */
  readonly self: NodeInfo;
  /** Options of the store. */
  readonly options: StoreOptions;
  /** Random numbers in [0, 1). */
  readonly random: Random;
  /** Names or addresses of the voters (S2, L5). Default: all nodes vote. */
  readonly voters?: readonly string[];
  /**
   * The deployment configures the number of nodes, by `size` or named voters. A new store then needs a quorum of nodes that
   * have none (S7).
   */
  readonly isCounted: boolean;
  /** The input `holders` says whose disks a new store needs. Default: those of a quorum (R2). */
  readonly awaitsHolders?: boolean;
  /** Default: the latest hybrid time wins. */
  readonly resolver?: Resolver;
  /** Whether anything receives `change` effects of writes at the moment. If not, none are created. Default: always. */
  readonly isObserved?: (key: string) => boolean;
  /** Whether `wall` of the steps is the time of the cluster yet. No entry expires before (S16). Default: always. */
  readonly knowsTime?: () => boolean;
}

/** Inputs of a replica. */
export type StoreInput =
  /** With a disk, this comes before `start`. It has no effects, and throws if the state is not whole (R4). */
  | { readonly type: 'load'; readonly stored: StoredState }
  | { readonly type: 'start' }
  /** The last `persist` is written. Between `diskRewrite` and `diskRecovered`, it is not durable yet. */
  | { readonly type: 'persisted' }
  /** The disk has failed; it has begun an empty file; that file has replaced the old one (R5). */
  | { readonly type: 'diskFailed' | 'diskRewrite' | 'diskRecovered' }
  | Holders
  | Evidence
  /** Discovery has completed. Nodes that are not up by now are absent (S7). */
  | { readonly type: 'discoveryCompleted' }
  /** There are nodes that may have a store, and that this one cannot link with. */
  | { readonly type: 'discoveryReopened' }
  | { readonly type: 'peerUp'; readonly node: NodeInfo }
  | { readonly type: 'peerDown'; readonly node: NodeInfo; readonly left: boolean }
  | { readonly type: 'linkOpened'; readonly peer: NodeInfo }
  | { readonly type: 'linkClosed'; readonly incarnation: Incarnation }
  /** The send buffer of this peer is full. It gets no messages until `drained`, and a repair follows. */
  | { readonly type: 'congested'; readonly incarnation: Incarnation }
  | { readonly type: 'drained'; readonly incarnation: Incarnation }
  /** `needed`: the size of a quorum. `voters`: their number. `up`: voters that are up. All include this node. */
  | {
      readonly type: 'quorum';
      readonly needed: number;
      readonly voters: number;
      readonly up: number;
      /** A quorum includes a majority of these (V1). */
      readonly listed?: readonly Seat[] | undefined;
      readonly listVersion?: number;
    }
  /** The list of voters is about to change. Repeat it until the effect `prepared` (V1). */
  | { readonly type: 'prepare'; readonly proposal: Proposal }
  /** The effect `acked` follows when this node has all writes that a quorum had acknowledged before (S11). */
  | { readonly type: 'catchUp'; readonly id: number }
  /** The effect `acked` follows when a quorum has all earlier writes of this node. */
  | { readonly type: 'spread'; readonly id: number }
  /** This node is about to leave. Repeat it until the effect `handedOver` (V2). */
  | { readonly type: 'handOver' }
  /** The result of the effect `register`. */
  | {
      readonly type: 'registerAnswered';
      readonly operation: RegisterOperation;
      readonly outcome: RegisterOutcome;
    }
  | { readonly type: 'message'; readonly from: Incarnation; readonly message: StoreMessage }
  /** Ends with `acked` or `failed`, like `delete` and `clear`. The caller chooses ids that are unique among pending calls. */
  | {
      readonly type: 'write';
      readonly id: number;
      readonly key: string;
      readonly value: StoredValue;
      /** 0: never expires (S5). */
      readonly ttlMs: number;
      readonly ack: AckLevel;
    }
  /**
   * Gives an earlier write its value, and keeps its hybrid time and expiry. So it loses to each write that has followed, also to one that
   * is still on its way. It changes nothing if that write is no longer the latest one of its key (S14).
   */
  | {
      readonly type: 'fill';
      readonly id: number;
      readonly key: string;
      readonly value: StoredValue;
      readonly time: number;
      readonly ack: AckLevel;
    }
  | { readonly type: 'delete'; readonly id: number; readonly key: string; readonly ack: AckLevel }
  /** Deletes all current keys, a limited number per tick. */
  | { readonly type: 'clear'; readonly id: number; readonly ack: AckLevel }
  /** Switches the recovery mode of all nodes (P4). */
  | { readonly type: 'recovery'; readonly mode: RecoveryMode }
  /**
   * Carries out a choice for a waiting partition. Ends with `acked`, or with `failed` and one of these codes:
   * `CLUSTER_PARTITION_UNKNOWN`, `CLUSTER_PARTITION_DECIDED` if another choice was first, `CLUSTER_QUORUM_UNAVAILABLE`
   * without a leader, or after an interruption (P4).
   */
  | { readonly type: 'resolve'; readonly id: number; readonly partition: string; readonly choice: Choice }
  /** Dry run. Ends with `diff` or `failed` (P4). */
  | { readonly type: 'diff'; readonly id: number; readonly partition: string }
  /** The end of a turn. Only sends pending messages. */
  | { readonly type: 'flush' }
  | { readonly type: 'tick' };

/** A change of a visible value. Reported exactly once, in causal order per key (S6). */
export type StoreChange =
  | {
      readonly type: 'written';
      readonly key: string;
      readonly value: StoredValue;
      readonly previous: StoredValue | undefined;
      /** The writer. For a value resolved from several writes: the latest writer. */
      readonly node: Replica;
      readonly local: boolean;
      /** The hybrid time of the latest write. */
      readonly time: number;
    }
  | {
      readonly type: 'deleted';
      readonly key: string;
      readonly previous: StoredValue | undefined;
      readonly node: Replica;
      readonly local: boolean;
      /** The hybrid time of the write that is gone. */
      readonly time: number;
      /** The key expired (S5). */
      readonly expired: boolean;
    };

/** One side of a partition. */
export interface Side {
  /** The smallest incarnation of the side. `keep` accepts any node of the side. */
  readonly id: Incarnation;
  /** The replicas of the side. */
  readonly nodes: readonly Replica[];
}

/** A partition, as this node knows it. */
export interface Partition {
  /** The same on all nodes. */
  readonly id: string;
  /** The sides, the one of this node first. */
  readonly sides: readonly Side[];
  /** `waiting`: needs an operator's choice. `copying`: this side takes the values of the kept side (P4). `merging`. `healed`: finished. */
  readonly state: 'waiting' | 'copying' | 'merging' | 'healed';
  /** Wall clock when it was detected, in milliseconds. */
  readonly detectedAt: number;
}

/** Effects of a recovery on this node (P3). */
export interface MergeReport {
  /** Keys that this node took from the other sides. */
  readonly merged: number;
  /** Number of keys with concurrent writes. */
  readonly conflicts: number;
  /** Number of keys that the other sides had deleted. */
  readonly deletes: number;
  /** Changes of this side that a `keep` dropped (P4). */
  readonly dropped: number;
  /** The keys, at most `reportKeysMax` per list. */
  readonly conflictKeys: readonly string[];
  /** Keys of the dropped changes. */
  readonly droppedKeys: readonly string[];
}

/** The expected result of a merge, seen from this node. */
export interface PartitionDiff {
  /** Id of the partition. */
  readonly partition: string;
  /** Changes of the other sides. */
  readonly sides: readonly {
    readonly side: Incarnation;
    /** Keys that this side changed and the answering node lacks. Lists are cut at `reportKeysMax`, totals are exact. */
    readonly written: readonly string[];
    readonly deleted: readonly string[];
    readonly conflicts: readonly string[];
    readonly total: number;
  }[];
  /** Keys changed here that other sides lack. A `keep` of another side would drop them. */
  readonly here: { readonly keys: readonly string[]; readonly total: number };
}

/** The state of a key that one side of a partition has changed. */
export interface ChangedEntry<Value = StoredValue> {
  /** The key. */
  readonly key: string;
  /** Its value on that side. Undefined if the side has deleted it. */
  readonly value: Value | undefined;
  /** Wall-clock time of the expiry, in milliseconds; 0 for never. */
  readonly expiresAt: number;
}

/** The changes of both sides of a waiting partition, with their values. */
export interface PartitionChanges<Value = StoredValue> {
  /** Changes of this node's side. Old deletes may be missing; a node of the other side lists all. */
  readonly here: readonly ChangedEntry<Value>[];
  /** Changes of the other side. */
  readonly there: readonly ChangedEntry<Value>[];
}

/** The changes that one `keep` has dropped. */
export interface DroppedChanges<Value = StoredValue> {
  /** Id of the partition. */
  readonly partition: string;
  /** Wall clock of this node, in milliseconds. */
  readonly droppedAt: number;
  /** Number of dropped changes. More than `entries` has if they exceed 32 MiB. */
  readonly total: number;
  /** The entries as the dropped side had them. */
  readonly entries: readonly ChangedEntry<Value>[];
}

/** Effects of a replica. */
export type StoreEffect =
  /** The same message for all peers. Encode it once. */
  | { readonly type: 'send'; readonly to: readonly Incarnation[]; readonly message: StoreMessage }
  /** Only after `load`. Ends with `persisted` or `diskFailed`, and no other one comes before that (R1). */
  | { readonly type: 'persist'; readonly changes: StoredChanges }
  /** The disk has missed an epoch, so the node has discarded this many entries, and copies the store (S10). */
  | { readonly type: 'outdated'; readonly entries: number }
  /** A peer has the data of another cluster (R4). Unless that peer is refused, stop this replica and the registers at once. */
  | {
      readonly type: 'otherCluster';
      /** `refused`: this node leaves, and keeps its files. `wrongCopy`: it has only begun to copy, and starts again empty. */
      readonly outcome: 'refused' | 'wrongCopy' | 'peerRefused';
      readonly node: NodeInfo;
      /** The wall times of the two foundings; 1 for one whose time 0.1 has not noted. */
      readonly own: number;
      readonly theirs: number;
    }
  | { readonly type: 'acked'; readonly id: number }
  | { readonly type: 'failed'; readonly id: number; readonly code: ClusterErrorCode; readonly reason: string }
  | { readonly type: 'change'; readonly change: StoreChange }
  /**
   * The node has the store (S7). `isComplete` is false if it started with a partial copy because no node had the rest, or without the
   * stores of the `unmet` voters.
   */
  | { readonly type: 'ready'; readonly isComplete: boolean; readonly unmet?: readonly string[] }
  /** A `keep` has taken effect on this node, on either side. `isOwn`: the changes were those of its side (P4). */
  | { readonly type: 'dropped'; readonly dropped: DroppedChanges; readonly isOwn: boolean }
  /** Calls the register of choices. The value is a plain text. Ends with `registerAnswered`. */
  | { readonly type: 'register'; readonly operation: RegisterOperation; readonly timeoutMs: number }
  /** A transfer has skipped about this many writes, so they were not reported as changes (S6). */
  | { readonly type: 'missed'; readonly count: number }
  /** The node lags behind other nodes by several seconds, or has caught up (M7). */
  | { readonly type: 'lagging'; readonly isLagging: boolean }
  /** A majority of the proposed voters has the writes of this node, and gets each further one before it is acknowledged. */
  | { readonly type: 'prepared'; readonly proposal: Proposal }
  /** The linked peers have all writes that this node had at the first `handOver`. */
  | { readonly type: 'handedOver' }
  /** Replication with this node starts or stops. */
  | { readonly type: 'connected'; readonly node: NodeInfo }
  | { readonly type: 'disconnected'; readonly node: NodeInfo }
  /** A conflict of concurrent writes (S3). `threw`: the error of the resolver. The latest write won in that case. */
  | { readonly type: 'conflict'; readonly key: string; readonly siblings: number; readonly threw: unknown }
  | { readonly type: 'partitionDetected'; readonly partition: Partition }
  | { readonly type: 'partitionHealed'; readonly partition: Partition; readonly report: MergeReport }
  | { readonly type: 'recoveryChanged'; readonly mode: RecoveryMode }
  | {
      readonly type: 'diff';
      readonly id: number;
      readonly diff: PartitionDiff;
      readonly changes: PartitionChanges;
    };

/** State of a replica. */
export interface StoreStatus {
  /** True once this node has the store (S7). */
  readonly ready: boolean;
  /** Keys that are visible. */
  readonly size: number;
  /** Linked replicas, and those whose last clock equals this node's. Both without this node. */
  readonly replicas: { readonly all: number; readonly inSync: number };
  /** Number of conflicts since the start. */
  readonly conflicts: number;
  /** Number of conflicts in which the resolver threw an error. */
  readonly resolverFailures: number;
  /** Writes that wait for acknowledgements. */
  readonly waiting: number;
  /** Recovery mode, the same on all nodes. */
  readonly recovery: RecoveryMode;
  /** Known partitions, including healed ones. */
  readonly partitions: readonly Partition[];
}

/** The replica of one node as a state machine. */
export interface StoreMachine {
  /** Handles one input, and returns the resulting effects in order. */
  step(input: StoreInput, now: Instant): StoreEffect[];
  /** Monotonic time in milliseconds of the next required `step`. */
  nextDeadline(): number;
  /** The visible value. Calls `readWall` only for a value with an expiry. */
  value(key: string, readWall: () => number): StoredValue | undefined;
  /** Caches the result of `value` in a form that is faster to read. */
  cache(key: string, value: ReadValue): void;
  /** The stored entry of a key. The caller checks `expiresAt`. */
  lookup(key: string): (Entry & { readonly writer: Replica }) | undefined;
  /** No entry expires before this time. */
  readonly nextExpiry: number;
  /** Number of the writes and deletes of this node that have been applied here. */
  counterOf(node: Incarnation): number;
  /** True if the replica would apply a write of this level, although the nodes that it reaches cannot acknowledge it (S15). */
  lacksQuorum(ack: AckLevel): boolean;
  /** Keys that are visible. */
  readonly size: number;
  /** Estimated memory of all entries. */
  readonly bytes: number;
  /** All visible entries, or those whose keys have this prefix, in no particular order. May include entries that expire during the iteration. */
  entries(prefix?: string): IterableIterator<readonly [key: string, entry: EntryView]>;
  /** The current state. */
  status(): StoreStatus;
  /** What recent `keep` choices have dropped, latest first. */
  dropped(): readonly DroppedChanges[];
  /** For tests: throws if an invariant is violated. Reads the whole store. */
  check(): void;
  /** For tests of I3: the known dots, and the dots of all siblings that never expire. Equal replicas give equal texts. */
  dots(): { readonly known: string; readonly held: string };
}
