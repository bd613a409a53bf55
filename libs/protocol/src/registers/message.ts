/**
 * Messages between the replicas of the registers. A link delivers messages in order, or closes.
 *
 * Every list has a limit (W5). The codec drops messages that exceed one.
 */
import type { Incarnation, NodeName } from '../node.js';
import type { Proposal, VoterList } from '../voter-list.js';

/** A value as the driver encoded it, with one byte per character. */
export type RegisterValue = string;

/** The content of a register. */
export interface Register {
  /** The written value. */
  readonly value: RegisterValue;
  /** Version of the last write. Higher than all earlier ones of any register (K1). */
  readonly revision: number;
  /** The leader deletes the register after this time without a renewal, in milliseconds. 0: never. */
  readonly ttlMs: number;
  /** Name of the node that wrote an entry of the store. An entry that 0.1 has stored may lack it. */
  readonly writer?: string;
  /** Hybrid time of that write, which a plain entry keeps when it moves here. Unknown like `writer`. */
  readonly time?: number;
  /** Hybrid time of the last plain entry that has moved here. Later writes keep it. */
  readonly movedTime?: number;
}

/** What must be true for a write (K2). */
export type Condition =
  | { readonly type: 'none' }
  | { readonly type: 'present' }
  /** `since`: a version after which no entry with this key was deleted. In doubt, the condition is false. */
  | { readonly type: 'absent'; readonly since?: number }
  | { readonly type: 'revision'; readonly revision: number };

/** An operation on one register, decided by the leader. */
export type RegisterOperation =
  | { readonly type: 'read'; readonly key: string }
  | {
      readonly type: 'write';
      readonly key: string;
      readonly value: RegisterValue;
      readonly ttlMs: number;
      readonly condition: Condition;
      /**
       * With the condition `absent`: how long the write waits until the register is deleted, in milliseconds.
       * Writes that wait for the same register are served in order of arrival (X4).
       */
      readonly waitMs: number;
      /** No other write has this value. The write can therefore be repeated after its answer was lost. */
      readonly isUnique: boolean;
      /** The node that wrote the value as a plain entry. Default: the caller. */
      readonly writer?: string;
      readonly time?: number;
    }
  | { readonly type: 'delete'; readonly key: string; readonly condition: Condition }
  /** Starts the time to live again. */
  | { readonly type: 'renew'; readonly key: string; readonly revision: number };

/** The result of an operation. `version`: the state in which the leader executed it. */
export type RegisterOutcome =
  /** The register after the operation; undefined if it is absent, and after `renew`: the caller knows it. */
  | {
      readonly type: 'done';
      readonly register: Register | undefined;
      readonly version: number;
      /** On an engine, the granted lock was taken at some time during the call. It is never sent. */
      readonly wasTaken?: true;
    }
  /** The condition was false. Nothing was written. */
  | { readonly type: 'conflict'; readonly register: Register | undefined; readonly version: number }
  /** Nothing was written: there is no leader, or it cannot take the operation. */
  | { readonly type: 'refused'; readonly reason: RefusalReason }
  /** The leader may have executed the operation. A read shows it. */
  | { readonly type: 'unknown' };

/** `noLeader`: no node leads, or none could be reached in time. `full`: a limit is reached. `disk`: too few disks work; never sent. */
export type RefusalReason = 'noLeader' | 'full' | 'disk';

/** The term in which a state was last changed, and its last version. States are ordered by term, then by version. */
export interface Position {
  /** Each leader begins a term with a higher number than all that a quorum knows. */
  readonly term: number;
  /** Version of the last change. */
  readonly version: number;
}

/** A changed register; undefined if it was deleted. */
export interface RegisterChange {
  /** Name of the register. */
  readonly key: string;
  /** Its new content. */
  readonly register: Register | undefined;
  /** In a copy of the state: the time since its write, in milliseconds. */
  readonly ageMs?: number;
  /** In a copy of a lock: the time that has certainly passed since its last renewal, in milliseconds. */
  readonly unrenewedMs?: number;
  /** The call that made this change, unless a second execution of it is harmless. */
  readonly receipt?: Receipt;
}

/** Shows that a call was executed (K5). */
export interface Receipt {
  /** The node that made the call. */
  readonly caller: Incarnation;
  /** Id of the call on that node. */
  readonly call: number;
  /** Version of its change. */
  readonly version: number;
}

/** The latest receipts of a state. */
export interface ReceiptList {
  /** The list is complete for all versions above this one. */
  readonly after: number;
  /** Oldest first. */
  readonly all: readonly Receipt[];
}

/** One attempt of a call that must take effect at most once (K5). */
export interface Attempt {
  /** Id of the call. An attempt with another id is a repetition. */
  readonly call: number;
  /** It is refused in any other term, so it cannot be executed after its repetition. */
  readonly term: number;
  /** No attempt of this call was executed up to this version. */
  readonly since: number;
}

/** What a node has for a key of the store (K6). */
export interface Sighting {
  /** Hybrid time of its plain entry; 0 without one. */
  readonly time: number;
  /** Revision of its conditional entry; 0 without one. */
  readonly revision: number;
  /** A node has lately announced that it moves the plain entry into the register. */
  readonly isMoving: boolean;
}

/** A part of the history of a state. */
export interface Branch {
  /** Identifies it. */
  readonly id: string;
  /** The state has its changes up to this version. */
  readonly until: number;
  /** It lost a merge. */
  readonly isMerged: boolean;
}

/** Where a state comes from (V5). */
export interface Lineage {
  /** Its current branch. */
  readonly id: string;
  /** The term that began with no state. Terms follow the wall clock. */
  readonly founding: number;
  /** Number of leaders since then that may have lacked acknowledged changes. */
  readonly generation: number;
  /** The branches before the current one, latest first. */
  readonly earlier: readonly Branch[];
}

/** A register that two states have changed independently. */
export interface Conflict {
  /** Name of the register. */
  readonly key: string;
  /** What it contains now; undefined if it is absent. */
  readonly kept: Register | undefined;
  /** What the other state contained. */
  readonly dropped: Register;
}

/** Acknowledged changes are lost, or may be. */
export interface Loss {
  /**
   * `merged`: two states have met (V5). `votersLost`: a leader began without voters that may have had later changes (V7, V8).
   * `restarted`: the lease shows that a cluster ran before, and no node has its state.
   */
  readonly cause: 'merged' | 'votersLost' | 'restarted';
  /** What a merge has dropped. Many conflicts are reported in parts. */
  readonly conflicts: readonly Conflict[];
}

/** Whether a node wants to vote. `later`: it does not have the store yet. `never`: it shuts down, or is an observer. `failed`: its disk does not work. */
export type SeatWish = 'now' | 'later' | 'never' | 'failed';

/** Asks the leader to execute an operation. */
export interface CallQuestion {
  readonly type: 'ask';
  /** The answer has the same id. */
  readonly id: number;
  /** What to do. */
  readonly operation: RegisterOperation;
  /** Unless a second execution is harmless. */
  readonly attempt?: Attempt | undefined;
}

/** The answer of the leader to `ask`. */
export interface CallAnswer {
  readonly type: 'answer';
  /** Id of the question. */
  readonly id: number;
  /** Its result. */
  readonly outcome: RegisterOutcome;
  /** The quorum includes the receiver, so the outcome is unknown unless it follows the sender and has this version. */
  readonly needsCopy: boolean;
}

/** Messages between the replicas of the registers. */
export type RegisterMessage =
  /** A new leader asks for the last state. The receiver ignores leaders of earlier terms from now on. */
  | { readonly type: 'survey'; readonly term: number }
  /** `position`: null if the sender has no state since it started. */
  | {
      readonly type: 'surveyed';
      readonly term: number;
      readonly position: Position | null;
      /** The sender has copied its state since it started, but has not followed a leader yet. */
      readonly isSpare: boolean;
      /** The sender has its state from its disk, and has not followed a leader yet. */
      readonly isLoaded?: true;
      /** The number of voters when a loaded state last had a leader. */
      readonly voters?: number;
      readonly lineage?: Lineage | undefined;
    }
  /** The sender has promised this term, or a later one than that of the receiver, to another leader. */
  | { readonly type: 'outdated'; readonly term: number }
  /** The leader's state. A replica with the state `base` has the same entries. Others fetch them. */
  | {
      readonly type: 'lead';
      readonly term: number;
      /** The state that the leader began with; null for an empty one. */
      readonly base: Position | null;
      readonly lineage?: Lineage | undefined;
      readonly version: number;
    }
  /** Requests the whole state. */
  | { readonly type: 'fetch'; readonly term: number }
  /** A part of the state. All parts are sent at once, so no change can come between them. */
  | {
      readonly type: 'state';
      readonly term: number;
      readonly position: Position;
      readonly lineage?: Lineage | undefined;
      /** The sender leads in this term. The receiver follows it from this state on. */
      readonly isLeader: boolean;
      readonly isFirst: boolean;
      readonly isLast: boolean;
      /** In the last part. */
      readonly receipts?: ReceiptList | undefined;
      readonly changes: readonly RegisterChange[];
    }
  /** Changes of the leader after version `after`. */
  | {
      readonly type: 'changes';
      readonly term: number;
      readonly after: number;
      readonly version: number;
      readonly changes: readonly RegisterChange[];
    }
  /** The sender has the leader's state up to this version. */
  | { readonly type: 'ack'; readonly term: number; readonly version: number }
  | CallQuestion
  | { readonly type: 'asks'; readonly asks: readonly CallQuestion[] }
  | CallAnswer
  | { readonly type: 'answers'; readonly answers: readonly CallAnswer[] }
  /** Sent to all peers by nodes that use a list of voters. */
  | { readonly type: 'seat'; readonly wish: SeatWish }
  /** The list of the leader; null if its lease cannot keep one. */
  | { readonly type: 'voters'; readonly list: VoterList | null }
  /** The leader intends to change the list. Repeated until the answer `consent`. */
  | { readonly type: 'propose'; readonly proposal: Proposal }
  /** The plain entries of the sender are safe with the proposed voters. */
  | { readonly type: 'consent'; readonly id: number }
  /** The leader knows that the receiver shuts down. It has no seat, and none is on its way. */
  | { readonly type: 'unseated' }
  /** The sender has its state from its disk, and knows of no change of the roster after this revision (R2). */
  | { readonly type: 'loaded'; readonly revision: number }
  /** An operator says that the directories of these voters are lost (V8). */
  | { readonly type: 'waive'; readonly names: readonly NodeName[] }
  | { readonly type: 'lost'; readonly loss: Loss }
  /** Asks any node what it has for these keys of the store. */
  | {
      readonly type: 'compare';
      readonly round: number;
      readonly keys: readonly string[];
      /** This many of the first keys are about to move. */
      readonly moves: number;
    }
  /** One sighting for each key; none if the sender does not have the store yet. */
  | {
      readonly type: 'compared';
      readonly round: number;
      readonly sightings: readonly Sighting[];
      /** Number of the receiver's plain writes that the sender has. */
      readonly applied: number;
    }
  /** The caller does not wait for the answer any more. */
  | { readonly type: 'cancel'; readonly id: number };

/** The message of this type. */
export type RegisterMessageOf<Type extends RegisterMessage['type']> = Extract<
  RegisterMessage,
  { readonly type: Type }
>;
