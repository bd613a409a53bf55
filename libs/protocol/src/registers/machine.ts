/**
 * Linearizable registers as a state machine (K1 to K3, X1 to X5). The leader decides all operations. It replicates each change to a
 * quorum, and then checks its lease again before it answers. Values are opaque.
 *
 * The driver executes the effects in order, and steps a `tick` no later than `nextDeadline()`. The deadline is `-Infinity` while
 * messages are pending. The driver should then step a `flush` at the end of the current turn.
 */
import type { Instant } from '../instant.js';
import type { DiskStanding, Evidence, Holders } from '../machine.js';
import type { Incarnation, NodeInfo, NodeName } from '../node.js';
import type {
  Lineage,
  Loss,
  Position,
  Register,
  RegisterChange,
  RegisterMessage,
  RegisterOperation,
  RegisterOutcome,
  SeatWish,
} from './message.js';
import type { KeptList, Proposal, VoterList } from '../voter-list.js';

/** Limits and intervals of the registers. */
export interface RegisterOptions {
  /** Maximum number of registers of each kind. */
  readonly registersMax: number;
  /** Maximum size of all keys and values, in bytes. Locks, elections and jobs have a reserve beyond it. */
  readonly bytesMax: number;
  /** Maximum number of operations that wait at one node. Further ones are refused. */
  readonly callsMax: number;
  /**
   * How long a new leader waits for the remaining voters if a majority has restarted and lost its state, as at the first start of a
   * cluster, in milliseconds.
   */
  readonly surveyMs: number;
  /** Maximum size of a message about changes, in bytes. */
  readonly partBytes: number;
}

/** Defaults of the registers. */
export const REGISTER_DEFAULTS: RegisterOptions = {
  registersMax: 100_000,
  bytesMax: 32 * 1024 * 1024,
  callsMax: 65_536,
  surveyMs: 2_000,
  partBytes: 128 * 1024,
};

/** Settings of the list of voters (V1). */
export interface ListOptions {
  /** The expected number of nodes. Default: it is unknown. */
  readonly size?: number | undefined;
  /** The smallest quorum. */
  readonly sizeMin: number;
  /** Most voters. */
  readonly votersMax: number;
  /** Duration of the lease if another system keeps it, in milliseconds (V7). Default: the nodes vote themselves. */
  readonly engineLeaseMs?: (() => number) | undefined;
}

/** What the registers contribute to the state of their node. */
export interface RegisterStatus {
  /** This node has had the registers, and a seat if one was free (V3). */
  readonly isReady: boolean;
  /** No leader has decided for several seconds. */
  readonly isStalled: boolean;
  /** This node shuts down, and is still a voter (V2). */
  readonly isNeeded: boolean;
}

/** What a disk has besides the registers. */
export interface StoredHead {
  /** The id of the directory, for its next process. */
  readonly directory: string;
  /** No process on this directory has voted for a higher token. */
  readonly tokenLimit: number;
  /** Undefined without a state. */
  readonly position: Position | undefined;
  /** Where the state comes from. */
  readonly lineage: Lineage | undefined;
  /** The state is a copy that does not count for a quorum. */
  readonly isSpare: boolean;
  /** The number of voters when this state last had a leader. */
  readonly voters?: number | undefined;
}

/** A register on a disk. */
export interface StoredRegister extends Pick<RegisterChange, 'key' | 'register'> {
  /** Wall time of the write of an entry, in milliseconds. */
  readonly writtenAt?: number | undefined;
}

/** The content of a disk. */
export interface StoredRegisters {
  /** Undefined for an empty disk. */
  readonly head: StoredHead | undefined;
  /** Damaged files were moved aside on this disk. Default: false. */
  readonly hasDamagedFiles?: boolean;
  /** In any order. */
  readonly registers: readonly StoredRegister[];
}

/** `persisted` or `failed` ends a commit. After `rewrite`, the disk needs the whole state, which is durable at `recovered`. */
export type DiskNews = 'persisted' | 'failed' | 'rewrite' | 'recovered';

/** Configuration of the registers of a node. */
export interface RegisterConfig {
  /** This node. */
  readonly self: NodeInfo;
  /** Names or addresses of the voters. Default: all nodes vote (L5). */
  readonly voters?: readonly string[];
  /** Limits and intervals. */
  readonly options: RegisterOptions;
  /** Default: there is no list, and the voters are counted. */
  readonly list?: ListOptions | undefined;
  /** Neither names nor a `size` say how many voters there are. */
  readonly isUncounted?: boolean;
  /** This observer reads and writes for a script, so it is ready only with the state of a leader. */
  readonly isClient?: boolean | undefined;
  /** Whether this node leads with this token now. Must read the lease at each call (L1). */
  readonly leads: (token: number) => boolean;
  /** Hybrid time of the plain entry with this key; 0 without one. Undefined while this node has no store. */
  readonly plainTime?: (key: string) => number | undefined;
  /** Number of the plain writes and deletes of this node that have been applied here. */
  readonly plainCount?: (node: Incarnation) => number;
}

/** What a comparison of a key of the store waits for (K6). */
export type ComparisonGoal =
  /** A quorum has answered after it got the plain deletes of this node. */
  | { readonly type: 'kind' }
  /** This node has the last acknowledged plain write or delete. */
  | { readonly type: 'current' }
  /** A quorum has the plain entry with this time, and knows that it is about to move. Or this node no longer has it. */
  | { readonly type: 'move'; readonly time: number }
  /** All linked nodes have the conditional entry, in this revision or a later one. */
  | { readonly type: 'spread'; readonly revision: number };

/** The end of a comparison. */
export interface Comparison {
  /**
   * `conditional`: a peer has a conditional entry. `moving`: a plain entry may be on its way to become one. `unsure`: too few nodes can tell.
   * `late` and `full`: the goal was not reached.
   */
  readonly result: 'plain' | 'conditional' | 'moving' | 'unsure' | 'late' | 'full';
  /** The peers had no later revision when they answered. */
  readonly revision: number;
}

/** Inputs of the machine. */
export type RegisterInput =
  /** The first input of a node with a disk. */
  | { readonly type: 'load'; readonly stored: StoredRegisters }
  /** From now on, `wall` is the time of the cluster. It comes before the first leader, because the loaded entries age by it (S16). */
  | { readonly type: 'timeKnown' }
  | { readonly type: 'disk'; readonly news: DiskNews }
  /** The election knows of this token. The disk must reserve the next ones (R3). */
  | { readonly type: 'reserve'; readonly token: number }
  /** An operator says that the directories of these voters are lost (V8). */
  | { readonly type: 'waive'; readonly names: readonly NodeName[] }
  | { readonly type: 'linkOpened'; readonly peer: NodeInfo }
  | { readonly type: 'linkClosed'; readonly incarnation: Incarnation }
  /** The send queue of this peer's link is full. */
  | { readonly type: 'congested'; readonly incarnation: Incarnation }
  | { readonly type: 'drained'; readonly incarnation: Incarnation }
  /** `needed`: the size of a quorum, including this node. `voters`: the number of all voters, also of those that are down. */
  | { readonly type: 'quorum'; readonly needed: number; readonly voters: number }
  /** The list that is kept with the lease. For a term of this node, it precedes `leader`. */
  | { readonly type: 'listed'; readonly kept: KeptList }
  | { readonly type: 'seat'; readonly wish: SeatWish }
  /** The answer of the store to `prepare`. */
  | { readonly type: 'prepared'; readonly proposal: Proposal }
  /** While this node looks for a running cluster, it does not begin without a state (V4). */
  | { readonly type: 'searching'; readonly isSearching: boolean }
  /** See `Voting.mayBeCutOff`. */
  | { readonly type: 'cutOff'; readonly mayBeCutOff: boolean }
  /** The quorum falls, because missing voters were declared as ended (V8). */
  | { readonly type: 'recovered' }
  /** The leader and its fencing token. Undefined without a known leader. */
  | { readonly type: 'leader'; readonly leader: Incarnation | undefined; readonly token: number }
  | { readonly type: 'message'; readonly from: Incarnation; readonly message: RegisterMessage }
  /** Ends with `answered`. The caller chooses ids that count up. */
  | {
      readonly type: 'call';
      readonly id: number;
      readonly operation: RegisterOperation;
      /** Time until the call ends with `refused` or `unknown`, in milliseconds. */
      readonly timeoutMs: number;
    }
  /** Compares a key of the store with a quorum. Ends with `compared`. */
  | {
      readonly type: 'compare';
      readonly id: number;
      readonly key: string;
      readonly goal: ComparisonGoal;
      readonly timeoutMs: number;
    }
  /** This node has the plain entries of the store. The effect `copied` follows. */
  | { readonly type: 'awaitCopy' }
  /** Reports to all peers at once that the plain entry with this key is about to move (K6). */
  | { readonly type: 'announceMove'; readonly key: string }
  /** Ends a call without an answer. It may still be executed. */
  | { readonly type: 'cancel'; readonly id: number }
  /** The turn has ended: sends pending messages only. */
  | { readonly type: 'flush' }
  | { readonly type: 'tick' };

/** Effects that the driver must execute. */
export type RegisterEffect =
  /** Store this atomically. Ends with `disk`. */
  | { readonly type: 'persist'; readonly head: StoredHead; readonly registers: readonly StoredRegister[] }
  /** Pass this to the control plane. */
  | { readonly type: 'disks'; readonly standing: DiskStanding }
  /** Pass this to the store. */
  | Holders
  | Evidence
  | { readonly type: 'send'; readonly to: readonly Incarnation[]; readonly message: RegisterMessage }
  | { readonly type: 'answered'; readonly id: number; readonly outcome: RegisterOutcome }
  | ({ readonly type: 'compared'; readonly id: number } & Comparison)
  /** This node has the conditional entries of the store (S7). */
  | { readonly type: 'copied' }
  /** This node leads, but cannot decide anything: a voter that may have the last state does not respond (K3). */
  | { readonly type: 'blocked'; readonly isBlocked: boolean }
  /** This node was blocked, and now decides or follows a leader. A block also ends with the term, and then nothing continues yet. */
  | { readonly type: 'resumed' }
  /** Keep this list with the lease of this term. Ends with `listed`, unless the term ends first. */
  | { readonly type: 'keepList'; readonly token: number; readonly list: VoterList }
  /** Pass this to the store of this node. */
  | { readonly type: 'prepare'; readonly proposal: Proposal }
  /** The list in another system has changed. The quorum of the store follows it. */
  | { readonly type: 'useList'; readonly list: VoterList | undefined }
  /** This node reaches too few voters. Another one should lead. */
  | { readonly type: 'stepDown' }
  | { readonly type: 'lost'; readonly loss: Loss }
  | { readonly type: 'status'; readonly status: RegisterStatus }
  /** A register changed on this node. `previous` is undefined if it was absent. */
  | { readonly type: 'changed'; readonly change: RegisterChange; readonly previous: Register | undefined };

/** The registers, as one node sees them. */
export interface RegisterMachine {
  /** Grows whenever a lock may have ended without a `changed` effect. */
  readonly gaps: number;
  /** Handles one input, and returns the resulting effects in order. */
  step(input: RegisterInput, now: Instant): RegisterEffect[];
  /** Monotonic time in milliseconds by which `tick` must be stepped. */
  nextDeadline(): number;
  /** The registers on this node. They may be older than those of the leader. */
  readonly registers: ReadonlyMap<string, Register>;
  /** The state of this node's replica; undefined if it has followed no leader since it started. */
  readonly position: Position | undefined;
  /** Monotonic time of the last write of an entry, or of a register that expires. It may be too late, but never too early. */
  writtenAt(key: string): number | undefined;
  /** Whether a node may have announced lately that the plain entry with this key moves. */
  isMoving(key: string): boolean;
  /** The name of this node or of a linked one. */
  nameOf(node: Incarnation): string | undefined;
  /** Number of operations that wait at this node as the leader, by register. */
  waiting(): ReadonlyMap<string, number>;
}
