/**
 * The messages between replicas. A link delivers messages in order, or not at all. Every message may be lost or repeated.
 * `replicas` lists the replicas of a message. The rest of the message refers to them by their index in that list.
 *
 * Every list has a limit (W5, S9). The codec drops messages that exceed one.
 */
import type { Incarnation, NodeName } from '../node.js';
import type { BucketPart, Clock, Delta, KeyState } from './message-parts.js';
import type { Replica } from './state/entry.js';

/** How the sides of a partition are reunited (P3, P4). */
export type RecoveryMode = 'automatic' | 'manual';

/** `keep` names any replica of the side that keeps its store. */
export type Choice = { readonly kind: 'merge' } | { readonly kind: 'keep'; readonly side: Incarnation };

/**
 * A choice for a partition, decided by the leader (P4). After `keep`, the writes of the other side since the split are void.
 * A replica with void dots replaces its store with a copy of the kept side.
 */
export interface Decree {
  /** Unique id: the token of the leader, and a number. */
  readonly id: string;
  /** Id of the partition. */
  readonly partition: string;
  /** The decided choice. */
  readonly choice: Choice;
  /** The sides at the time of the request. */
  readonly sides: readonly (readonly Replica[])[];
  /** Dots of these replicas above `counter` are void. */
  readonly voided: readonly { readonly replica: Replica; readonly counter: number }[];
}

/** The counter of one node name in the version vector of a side (P4). */
export interface Mark {
  /** Name of the node. */
  readonly name: NodeName;
  /** Increases when the node becomes ready, and when it is separated from another node. */
  readonly count: number;
  /** The last `count` of a separation that has had time to reach the whole side. 0 if there is none. */
  readonly stable: number;
  /** The node is a voter (L5). */
  readonly votes: boolean;
}

/** A decided decree and its age. */
export interface DecreeRecord {
  /** The decree. */
  readonly decree: Decree;
  /** Time since the decision, in milliseconds. */
  readonly ageMs: number;
}

/**
 * The state of a `keep` on a replica. `applied`: the store has no void dots. `pending`: the store has void dots, and the
 * replica must copy the kept side. `cancelled`: the kept side became unreachable before the copy was complete, and the
 * replica keeps its store.
 */
export type DecreeState = 'applied' | 'pending' | 'cancelled';

/** A decree that a replica knows. */
export interface KnownDecree {
  /** Id of the decree. */
  readonly id: string;
  /** Its state on this replica. */
  readonly state: DecreeState;
}

/** `joining`: the replica does not have the whole store yet (S7). `replacing`: it copies the kept side (P4). */
export type ReplicaPhase = 'joining' | 'ready' | 'replacing';

/** The reason why a choice was refused. */
export type RefusalCode =
  'CLUSTER_PARTITION_UNKNOWN' | 'CLUSTER_PARTITION_DECIDED' | 'CLUSTER_QUORUM_UNAVAILABLE';

/** Messages between replicas. */
export type StoreMessage =
  /** The identity and the clock of the sender. Sent when a link opens and every `clockIntervalMs` while it changes (S8). */
  | {
      readonly type: 'clock';
      /** The sender itself first. */
      readonly replicas: readonly Replica[];
      /** The replicas with changed counters, or all replicas if `isFull`. */
      readonly clock: Clock;
      readonly isFull: boolean;
      /** Digest of the dots that buckets know beyond the clock. 0 if there are none. */
      readonly ahead: number;
      readonly phase: ReplicaPhase;
      /** Voters that are not ready and linked to the sender (S7). */
      readonly linkedJoiners: readonly Incarnation[];
      /** The smallest replica of the sender's side. */
      readonly side: Replica;
      /** Replicas that the sender is still separated from (P4). */
      readonly apart: readonly Replica[];
      /** The marks of the sender's side. Empty with automatic recovery (P4). */
      readonly marks: readonly Mark[];
      readonly decrees: readonly KnownDecree[];
      readonly recovery: RecoveryMode;
      /** Hybrid time of the choice of the mode. The latest choice wins on all nodes. */
      readonly recoveryTime: number;
      /** True requests a clock in return: a full one, if this one is full. */
      readonly reply: boolean;
    }
  /**
   * New writes of the sender, in order and without gaps. The messages of the stream are numbered. `context` is the difference
   * to the sender's clock in the previous message. With `isStart`, it is the whole clock, and the stream starts here.
   */
  | {
      readonly type: 'deltas';
      readonly stream: number;
      readonly isStart: boolean;
      /** The sender itself first. */
      readonly replicas: readonly Replica[];
      readonly context: Clock;
      readonly deltas: readonly Delta[];
    }
  /** Requests a new start of a lost stream. */
  | { readonly type: 'resume' }
  /** Acknowledges all dots of the receiver up to `counter`. Sent at most once per turn (S1, S2). */
  | { readonly type: 'ack'; readonly generation: number; readonly counter: number }
  /** Requests everything that this clock does not cover. Replaces an earlier transfer to the same replica (S7, S8). */
  | {
      readonly type: 'pull';
      readonly session: number;
      readonly replicas: readonly Replica[];
      readonly clock: Clock;
      /** The sender has an empty store and needs no digests. */
      readonly isBlank: boolean;
    }
  /**
   * The digests of all buckets, two numbers per bucket. Sent if the logs do not reach back far enough. `clock` is the
   * difference of the sender's clock to the clock of the pull. Counters may be higher or lower.
   */
  | {
      readonly type: 'digests';
      readonly session: number;
      readonly replicas: readonly Replica[];
      readonly clock: Clock;
      /** Digest of the dots that the sender's buckets know beyond the clock. */
      readonly ahead: number;
      readonly digests: readonly number[];
    }
  /** Requests the buckets that differ. */
  | { readonly type: 'buckets'; readonly session: number; readonly buckets: readonly number[] }
  /** A part of a transfer of recently changed keys. The receiver merges all parts at once, with the clock of the last one. */
  | {
      readonly type: 'recent';
      readonly session: number;
      /** Sequence number, from 0. */
      readonly seq: number;
      readonly replicas: readonly Replica[];
      readonly states: readonly KeyState[];
      /** Last part only: the sender's clock when it read the states, as the difference to the clock of the pull. */
      readonly clock: Clock | null;
    }
  /** A part of a transfer of buckets. */
  | {
      readonly type: 'chunk';
      readonly session: number;
      readonly seq: number;
      readonly replicas: readonly Replica[];
      /** The sender's clock when it read these buckets, as the difference to the previous message. */
      readonly clock: Clock;
      readonly parts: readonly BucketPart[];
      readonly isLast: boolean;
    }
  /** Acknowledges part `seq` and requests more. */
  | { readonly type: 'next'; readonly session: number; readonly seq: number }
  /** The transfer cannot continue. */
  | { readonly type: 'unable'; readonly session: number }
  /** A new recovery mode. Every node forwards it once to all others. */
  | { readonly type: 'recovery'; readonly mode: RecoveryMode; readonly time: number }
  /** A request to the leader, which decides all choices (P4). */
  | {
      readonly type: 'choose';
      readonly request: number;
      readonly partition: string;
      readonly choice: Choice;
      readonly sides: readonly (readonly Replica[])[];
    }
  | {
      readonly type: 'chosen';
      readonly request: number;
      /** Null if the leader decided as requested. */
      readonly refusal: { readonly code: RefusalCode; readonly reason: string } | null;
    }
  /** Asks a voter to reserve the sides for a decree. It is decided when a quorum has accepted it (P4). */
  | { readonly type: 'propose'; readonly decree: Decree }
  | { readonly type: 'accepted'; readonly decree: string }
  /** A decided decree. Sent to all nodes, and later to peers that do not know it. `ageMs`: time since the decision. */
  | { readonly type: 'decree'; readonly decree: Decree; readonly ageMs: number }
  /** Dry run: requests the changes that this clock does not cover (P4). */
  | {
      readonly type: 'compare';
      readonly id: number;
      readonly replicas: readonly Replica[];
      readonly clock: Clock;
    }
  | {
      readonly type: 'comparison';
      readonly id: number;
      readonly replicas: readonly Replica[];
      readonly clock: Clock;
      /** At most `reportKeysMax`, without values. */
      readonly states: readonly KeyState[];
      /** Total number of keys that differ. */
      readonly total: number;
    };

/** The message of this type. */
export type MessageOf<Type extends StoreMessage['type']> = Extract<StoreMessage, { readonly type: Type }>;
