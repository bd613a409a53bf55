/**
 * Wire format of messages about registers: the type in the channel's first byte, then the fields in a fixed order. The order of
 * the types is the wire format of version 1.
 */
import type {
  Condition,
  Loss,
  RegisterMessage,
  RegisterOperation,
  RegisterOutcome,
  SeatWish,
} from '@nest-cluster/protocol';

/** Longest name of a register, in bytes of UTF-8: a key of the store, and a prefix. */
export const REGISTER_KEY_BYTES_MAX = 1_024;

export const TYPES: readonly RegisterMessage['type'][] = [
  'survey',
  'surveyed',
  'outdated',
  'lead',
  'fetch',
  'state',
  'changes',
  'ack',
  'ask',
  'answer',
  'cancel',
  'seat',
  'voters',
  'lost',
  'compare',
  'compared',
  'propose',
  'consent',
  'unseated',
  'answers',
  'asks',
  'waive',
  'loaded',
];
export const OPERATIONS: readonly RegisterOperation['type'][] = ['read', 'write', 'delete', 'renew'];
export const CONDITIONS: readonly Condition['type'][] = ['none', 'absent', 'revision', 'present'];
export const OUTCOMES: readonly RegisterOutcome['type'][] = ['done', 'conflict', 'refused', 'unknown'];
export const WISHES: readonly SeatWish[] = ['now', 'later', 'never', 'failed'];
export const CAUSES: readonly Loss['cause'][] = ['merged', 'votersLost', 'restarted'];
export const BRANCHES_MAX = 64;
export const BRANCH_ID_BYTES_MAX = 32;
export const CALLER_BYTES_MAX = 32;
export const WRITER_BYTES_MAX = 1_024;
export const COMPARED_KEYS_MAX = 1_024;
export const CHANGES_MAX = 65_536;
/** Far above any real time, and safe to add to a clock. */
export const MS_MAX = 2 ** 50;
