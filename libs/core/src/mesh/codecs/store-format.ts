/**
 * Shared by the reader and the writer of store messages. The order of types is the wire format of version 1.
 * New types go to the end, under a new version.
 */
import type {
  ChoiceStage,
  Loaded,
  RecoveryMode,
  ReplicaPhase,
  StoreMessage,
  StoreOptions,
} from '@nest-cluster/protocol';
import { INCARNATION_BYTES } from '../../codecs/limits.js';

/** Limits that apply between replicas. */
export type StoreBounds = Pick<
  StoreOptions,
  'keyBytesMax' | 'valueBytesMax' | 'batchEntriesMax' | 'siblingsMax' | 'marksMax'
>;

/** Maximum replicas whose dots a node may have seen, including past incarnations. */
export const REPLICAS_MAX = 65_536;
/** Maximum voters that a replica may report as linked. */
export const JOINERS_MAX = 4_096;
/** Ids of partitions, in bytes. */
export const TEXT_BYTES_MAX = 255;
/**
 * Number of hash buckets of the key space. Repeated here, because the wire layer imports only types from the
 * protocol.
 */
export const BUCKETS = 1_024;
/** Two per bucket. */
export const DIGESTS = 2 * BUCKETS;
/** Maximum parts of buckets in one message. */
export const PARTS_MAX = 1_024;
/** Maximum dots of one bucket. */
export const DOTS_MAX = 4_194_304;
/** A node may exceed `siblingsMax` by this factor until it has resolved the siblings. */
export const SIBLINGS_EXCESS = 2;

/** The numbers without a type are reserved. */
export const TYPES: readonly (StoreMessage['type'] | undefined)[] = [
  'clock',
  'deltas',
  'resume',
  'ack',
  'pull',
  'digests',
  'buckets',
  'recent',
  'chunk',
  'next',
  undefined,
  'recovery',
  ...Array<undefined>(7),
  'choice',
  'retire',
  'askClock',
  'tellClock',
];
export const MODES = ['automatic', 'manual'] as const satisfies readonly RecoveryMode[];
export const PHASES = ['joining', 'ready'] as const satisfies readonly ReplicaPhase[];
export const LOADED = ['nothing', 'outdated', 'whole'] as const satisfies readonly Loaded[];
export const CHOICE_STAGES = [
  'paused',
  'comparing',
  'prepared',
  'writing',
  'applied',
  'failed',
] as const satisfies readonly ChoiceStage[];

/** Written for an empty text, which marks a value that was left out. */
export const LEFT_OUT = 'n';

export const REPLICA_BYTES_MIN = INCARNATION_BYTES + 3;
export const COUNTER_BYTES_MIN = REPLICA_BYTES_MIN + 1;
export const CLOCK_ENTRY_BYTES_MIN = 2;
export const PAIR_BYTES_MIN = 2;
export const DELTA_BYTES_MIN = 7;
export const SIBLING_BYTES_MIN = 6;
export const STATE_BYTES_MIN = 3;
export const PART_BYTES_MIN = 5;
export const MARK_BYTES_MIN = 5;
