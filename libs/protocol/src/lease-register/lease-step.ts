/** Inputs and effects of the state machine for a lease on a register. */
import type { LossReason } from '../event.js';
import type { LeaseChange, LeaseHolder, LeaseRecord } from './lease-record.js';
import type { KeptList, VoterList } from '../voter-list.js';
import type { Eagerness } from '../machine.js';

/** Inputs of a `LeaseMachine`. */
export type LeaseInput =
  | { readonly type: 'tick' }
  /** Response to `read`: the current record, and the era of the server that returned it. */
  | {
      readonly type: 'read';
      readonly lease: LeaseRecord | null;
      readonly era?: string | undefined;
      /** The next token must be greater, because a record with it may have been deleted (L3). */
      readonly tokenFloor?: number;
      /** The record is missing because the name is new, so no node can lead (L21). Only the first read may say so. */
      readonly isFree?: boolean;
    }
  /** The record may have changed. It is undefined if only a read can show it, and may be late. */
  | { readonly type: 'noticed'; readonly lease: LeaseRecord | null | undefined }
  /** Response to `write`. */
  | { readonly type: 'written'; readonly lease: LeaseRecord }
  /** Response to `write`: the record has another version, or the era has changed. */
  | { readonly type: 'conflict' }
  /** A failed `read` or `write`. A write may have been executed nevertheless. */
  | { readonly type: 'failed'; readonly retryAfterMs?: number }
  /** The leader of this term stores this list with its lease. Ends with `listed`, unless the term ends first. */
  | { readonly type: 'keepList'; readonly token: number; readonly list: VoterList }
  | { readonly type: 'eagerness'; readonly eagerness: Eagerness }
  | { readonly type: 'stepDown' }
  | { readonly type: 'workEnded'; readonly token: number }
  | { readonly type: 'stop' };

/** Result of a request. */
export type LeaseAnswer = Extract<LeaseInput, { type: 'read' | 'written' | 'conflict' | 'failed' }>;

/** Effects of a `LeaseMachine`. */
export type LeaseEffect =
  | { readonly type: 'read' }
  | { readonly type: 'write'; readonly change: LeaseChange }
  /** The time until which this node leads; `until` is 0 if it does not. */
  | { readonly type: 'grant'; readonly grant: LeaseGrant }
  /** The record has another list. Also precedes each `acquired`, if the candidate keeps lists. */
  | { readonly type: 'listed'; readonly kept: KeptList }
  | { readonly type: 'acquired'; readonly token: number }
  | { readonly type: 'lost'; readonly token: number; readonly reason: LossReason }
  | { readonly type: 'leader'; readonly leader: LeaseLeader | null }
  /** True if the token cannot be raised, so no node can lead after this term. */
  | { readonly type: 'stuck'; readonly isStuck: boolean }
  | { readonly type: 'stopped' };

/** The node that leads, as far as known. */
export interface LeaseLeader extends LeaseHolder {
  /** Fencing token of its term. */
  readonly token: number;
}

/** Until when this node leads. */
export interface LeaseGrant {
  /** Fencing token of the term; 0 if this node does not lead. */
  readonly token: number;
  /** Monotonic time in milliseconds. */
  readonly until: number;
  /**
   * Wall clock time in milliseconds. Both times must be in the future, because the monotonic clock stops
   * during a suspend.
   */
  readonly wallUntil: number;
}

/** This node does not lead. */
export const NO_GRANT: LeaseGrant = { token: 0, until: 0, wallUntil: 0 };
