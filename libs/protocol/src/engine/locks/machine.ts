/** Inputs and effects of the locks of one node. */
import type { Instant } from '../../instant.js';
import type { Incarnation } from '../../node.js';
import type { Random } from '../../random.js';
import type { Register, RegisterOperation, RegisterOutcome } from '../../registers/index.js';
import type { EngineTurn, EntryAnswer, EntryRequest, EntryWrite, Era, Versioned } from '../entry.js';
import type { Gate, GateRequest, GateSurvey } from './gate.js';
import type { LockRecord } from './lock-record.js';
import type { RequestWindow } from './request-window.js';

/** What the locks need to know about the cluster. */
export interface EngineLocksConfig {
  /** This node. */
  readonly self: Incarnation;
  /** Spreads the pauses after conflicts. */
  readonly random: Random;
  /** Undefined for a node that this one has not met. */
  readonly isUp: (node: Incarnation) => boolean | undefined;
  /** Whether it is the task of this node to remove the expired locks for which no call waits. */
  readonly sweeps: () => boolean;
}

/** What all locks of a node share. */
export interface LockContext extends EngineLocksConfig {
  /** Decides whether a grant counts. */
  readonly gate: Gate;
  /** Decides which lock may send a request. */
  readonly window: RequestWindow;
  /** Those of the current step. */
  readonly effects: EngineLocksEffect[];
  /** The clocks at the current step. */
  now: Instant;
  /** This node has joined. */
  isAdmitted: boolean;
  /** Monotonic time until which a call may watch a lock beyond its wait. */
  newUntil: number;
  /** Number of grants and renewals that this node has planned. */
  stamps: number;
  /** The id of the last call. */
  lastId: number;
  /** The revision in the last answer. It stops a claim that arrives after its lock was released. */
  known: number;
}

/** The places that a node wants in the queue of a lock. */
export interface QueueWish {
  /** Its waiting calls, in their order. */
  readonly calls: readonly number[];
  /** Its other calls up to this id need no place. */
  readonly lastId: number;
}

/** All locks, and the era before they were listed. */
export interface LockListing {
  /** The revisions of the entries count only in this era. */
  readonly era: Era;
  /** The locks that have an owner or a waiter. */
  readonly entries: readonly Versioned<LockRecord>[];
}

/** Inputs of the locks. An undefined result means that its request failed. */
export type EngineLocksInput =
  | EngineTurn
  | {
      readonly type: 'call';
      readonly id: number;
      readonly operation: RegisterOperation;
      readonly timeoutMs: number;
    }
  /** The event loop of this node was blocked for so many further milliseconds while requests were under way. */
  | { readonly type: 'blocked'; readonly ms: number }
  | { readonly type: 'cancel'; readonly id: number; readonly key: string }
  /** Only a node that has joined takes or renews a lock (G7). */
  | { readonly type: 'admit'; readonly isAdmitted: boolean }
  | {
      readonly type: 'woken';
      readonly key: string;
      readonly from: Incarnation;
      readonly wish?: QueueWish | undefined;
    }
  | { readonly type: 'answered'; readonly key: string; readonly answer: EntryAnswer<LockRecord> }
  | { readonly type: 'surveyed'; readonly survey: GateSurvey | undefined }
  | { readonly type: 'listed'; readonly listing: LockListing | undefined };

/** Effects of the locks. */
export type EngineLocksEffect =
  | EntryRequest<LockRecord>
  | GateRequest
  | { readonly type: 'list' }
  /** This write needs no answer. */
  | { readonly type: 'sweep'; readonly write: EntryWrite<LockRecord> }
  | { readonly type: 'settle'; readonly id: number; readonly outcome: RegisterOutcome }
  /** That node should read the lock now. With `wish`, it should give this node those places in the queue. */
  | { readonly type: 'wake'; readonly node: Incarnation; readonly key: string; readonly wish?: QueueWish }
  /** The entry no longer has the lock that this node held. */
  | { readonly type: 'gone'; readonly key: string; readonly previous: Register };
