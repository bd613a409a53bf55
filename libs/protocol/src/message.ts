/**
 * Messages of the control plane. Each one is small, self-contained, and harmless if it is lost, duplicated or
 * reordered. Durations are relative, because nodes do not share a clock.
 */
import type { Incarnation, NodeInfo, NodeName } from './node.js';
import type { VoterList } from './voter-list.js';

/** A claim about a member. The higher `version` wins; at equal versions down wins over suspect over alive. */
export type Claim = AliveClaim | SuspectClaim | GoneClaim;

/** The member is up. */
export interface AliveClaim {
  /** The kind of the claim. */
  readonly kind: 'alive';
  /** The member. */
  readonly node: NodeInfo;
  /** Version of the claim. */
  readonly version: number;
  /** The application of the member makes no progress (M4). */
  readonly degraded: boolean;
}

/** The member may be down. */
export interface SuspectClaim {
  /** The kind of the claim. */
  readonly kind: 'suspect';
  /** The member. */
  readonly node: NodeInfo;
  /** Version of the claim. */
  readonly version: number;
  /** The node that suspects it. */
  readonly by: Incarnation;
}

/** The member failed or left. */
export interface GoneClaim {
  /** The kind of the claim. */
  readonly kind: 'down' | 'left';
  /** The member. */
  readonly node: NodeInfo;
  /** Version of the claim. */
  readonly version: number;
}

/** Failure detection and dissemination (M1 to M6). Every message may piggyback claims. */
export type MembershipMessage =
  | {
      readonly type: 'probe';
      readonly seq: number;
      /** Digest of the sender's view. A lasting difference starts a push/pull. */
      readonly digest: number;
      readonly claims: readonly Claim[];
    }
  | {
      readonly type: 'ack';
      readonly seq: number;
      readonly digest: number;
      /** Time for which the sender's application has made no progress, in milliseconds. */
      readonly lagMs: number;
      readonly claims: readonly Claim[];
    }
  | {
      readonly type: 'indirectProbe';
      readonly seq: number;
      readonly target: NodeInfo;
      readonly claims: readonly Claim[];
    }
  | {
      readonly type: 'indirectAck';
      readonly seq: number;
      readonly target: Incarnation;
      /**
       * `reached`: it answered. `refused`: its kernel refused the connection. `silent`: there was no answer
       * in time.
       */
      readonly outcome: 'reached' | 'refused' | 'silent';
      readonly claims: readonly Claim[];
    }
  | { readonly type: 'gossip'; readonly claims: readonly Claim[] }
  /** Push/pull: the complete view of the sender. `reply` requests the receiver's view. */
  | { readonly type: 'pushPull'; readonly reply: boolean; readonly claims: readonly Claim[] }
  /** Sent to a node whose name belongs to an older process that is still running (T1). */
  | { readonly type: 'nameTaken'; readonly holder: NodeInfo };

/** Ordered by counter, then by incarnation; unique per attempt of one proposer. */
export interface Ballot {
  /** The higher counter wins. */
  readonly counter: number;
  /** The node that created the ballot. */
  readonly proposer: Incarnation;
}

/**
 * Number of nodes that may vote, as last changed by a leader (L5). The latest configuration is valid: the one from the
 * later term, or the later step within a term.
 */
export interface VoterConfiguration {
  /** Token of that term; 0 if no leader has changed the configuration. */
  readonly token: number;
  /** Number of changes within the term. */
  readonly step: number;
  /** Number of nodes that may vote. A majority of them is a quorum. */
  readonly nodes: number;
  /** Nodes that were removed. Their votes do not count, even if they are still running without contact. */
  readonly removed: readonly Incarnation[];
  /** Nodes that the sender counts in `nodes` but cannot reach. Only in an answer. */
  readonly absent: readonly Incarnation[];
  /** All nodes that the sender can reach must vote for it, independent of their configurations. */
  readonly unanimous: boolean;
}

/** A list of voters as the voters keep it (V1). `voter-record.ts` has the order of records. */
export interface VoterRecord {
  /** Token of the term that wrote the first list. */
  readonly founding: number;
  /** Number of recoveries (V8) and of returns to counting. */
  readonly generation: number;
  /** The node that began this generation. */
  readonly founder: Incarnation;
  /** The ballot with which it was last proposed. */
  readonly ballot: Ballot;
  /** Number of changes with that ballot. */
  readonly step: number;
  /** The nodes may still elect without a list, so a lease needs their quorum as well. */
  readonly isFirst: boolean;
  /** The voters. */
  readonly list: VoterList;
}

/**
 * The voters that an abstaining voter has contact with, including itself. Equal for voters with the same
 * contacts.
 */
export interface SetDigest {
  /** Number of nodes in the set. */
  readonly nodes: number;
  /** Hash of the set. */
  readonly digest: number;
}

/** Quorum lease (L1 to L9), after PaxosLease Revisited. */
export type LeadershipMessage =
  /**
   * The sender started so recently that it may have forgotten a vote. It votes again after `leftMs`
   * milliseconds. `tokenMax` is the highest fencing token that it knows: a restarted voter learns it from
   * the others.
   */
  | {
      readonly type: 'abstention';
      readonly leftMs: number;
      readonly contacts: SetDigest;
      readonly tokenMax: number;
    }
  | {
      readonly type: 'prepare';
      readonly ballot: Ballot;
      readonly configuration?: VoterConfiguration;
      readonly record?: VoterRecord;
    }
  | { readonly type: 'promise'; readonly ballot: Ballot; readonly tokenMax: number }
  | {
      readonly type: 'accept';
      readonly ballot: Ballot;
      /** Distinguishes renewals with the same ballot, so an answer counts only for its own request. */
      readonly round: number;
      readonly token: number;
      readonly leaseMs: number;
      /** True if the sender already leads and renews its term. */
      readonly leading: boolean;
      readonly record?: VoterRecord;
      readonly configuration?: VoterConfiguration;
    }
  | { readonly type: 'accepted'; readonly ballot: Ballot; readonly round: number }
  | {
      readonly type: 'reject';
      readonly ballot: Ballot;
      readonly round: number;
      /** The next ballot must have a higher counter. */
      readonly promised: number;
      readonly tokenMax: number;
      /** Remaining time of another holder's lease at this acceptor, in milliseconds; 0 without one. */
      readonly blockedMs: number;
      /** VoterConfiguration of the voter. Included if the request contained an older one, or one with fewer nodes. */
      readonly configuration?: VoterConfiguration;
    }
  /** Releases the lease that was acquired with `ballot`. Sent after the work of the term has ended. */
  | { readonly type: 'release'; readonly ballot: Ballot }
  /** Hint for all nodes: the sender leads for about this time. */
  | { readonly type: 'leading'; readonly token: number; readonly leaseMs: number }
  /** Hint for all nodes: the term with this token has ended. After a merge, it may be that of another node (V5). */
  | { readonly type: 'resigned'; readonly token: number }
  /** The receiver may have an older record, or none. */
  | { readonly type: 'voters'; readonly record: VoterRecord }
  /** A recovery without a list: the processes that are down under these names have ended (V8). */
  | { readonly type: 'ended'; readonly names: readonly NodeName[] };

/** All messages of the control plane. */
export type Message = MembershipMessage | LeadershipMessage;

const LEADERSHIP_TYPES: ReadonlySet<string> = new Set<LeadershipMessage['type']>([
  'abstention',
  'prepare',
  'promise',
  'accept',
  'accepted',
  'reject',
  'release',
  'leading',
  'resigned',
  'voters',
  'ended',
]);

/** True for messages of leadership, false for messages of membership. */
export function isLeadershipMessage(message: Message): message is LeadershipMessage {
  return LEADERSHIP_TYPES.has(message.type);
}
