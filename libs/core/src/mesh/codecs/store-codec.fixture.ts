/** A store message of every type and variant, and helpers to pass one through the codec. */
import type {
  BucketPart,
  Delta,
  Incarnation,
  KeyState,
  MessageOf,
  NodeName,
  Replica,
  StoreMessage,
  WireSibling,
} from '@nest-cluster/protocol';
import { BUCKETS, DIGESTS, type StoreBounds } from './store-format.js';
import { decodeStoreMessage } from './store-reader.js';
import { encodeValue } from '../../codecs/value-encoder.js';
import { encodeStoreMessage } from './store-writer.js';

/** The default limits of a replica. */
export const STORE_DEFAULTS: StoreBounds = {
  keyBytesMax: 512,
  valueBytesMax: 1024 * 1024,
  batchEntriesMax: 1_024,
  marksMax: 256,
  siblingsMax: 64,
};

export const replica = (digit: string, generation = 0): Replica => ({
  name: `orders@${digit}` as NodeName,
  incarnation: digit.repeat(32) as Incarnation,
  generation,
});
export const times = <Item>(count: number, item: Item): Item[] => Array.from({ length: count }, () => item);
export const pairs = (count: number): number[] => times(2 * count, 1);
export const stored = (value: unknown) => encodeValue(value, STORE_DEFAULTS.valueBytesMax);

export const replicas = [replica('a'), replica('b', 7)];
export const clock = [
  { origin: 0, counter: 2 ** 40 },
  { origin: 1, counter: 0 },
];
const time = 1_790_000_000_000 * 2_048 + 3;
export const delta: Delta = {
  counter: 1,
  key: 'k',
  value: stored({ a: [1] }),
  time,
  expiresAt: 0,
  beyond: undefined,
};
export const sibling: WireSibling = {
  origin: 1,
  counter: 5,
  value: stored(null),
  time,
  expiresAt: 1_790_000_000_500,
};
export const state: KeyState = { key: '__proto__', siblings: [sibling, { ...sibling, value: stored('x') }] };
export const part: BucketPart = { bucket: 0, states: [state], dots: null, beyond: undefined, isLast: false };
export const greeting: MessageOf<'clock'> = {
  type: 'clock',
  isFull: true,
  replicas,
  clock,
  ahead: 0xffff_ffff,
  phase: 'joining',
  linkedJoiners: [replica('e').incarnation, replica('f').incarnation],
  side: replica('c'),
  apart: [replica('d')],
  marks: [{ name: replica('d').name, count: 1_700_000_000_000, stable: 12_000, votes: true }],
  recovery: 'manual',
  recoveryTime: time,
  reply: true,
};
export const deltas: MessageOf<'deltas'> = {
  type: 'deltas',
  stream: 3,
  isStart: true,
  replicas,
  context: clock,
  deltas: [],
};
export const pull: MessageOf<'pull'> = { type: 'pull', session: 4, replicas, clock, isBlank: false };
export const digests: MessageOf<'digests'> = {
  type: 'digests',
  session: 4,
  replicas,
  clock,
  ahead: 0,
  digests: Array.from({ length: DIGESTS }, (_, at) => (at * 0x9e37_79b9) >>> 0),
};
export const recent: MessageOf<'recent'> = {
  type: 'recent',
  session: 4,
  seq: 0,
  replicas,
  states: [],
  clock: null,
};
export const chunk: MessageOf<'chunk'> = {
  type: 'chunk',
  session: 4,
  seq: 0,
  replicas,
  clock,
  parts: [],
  isLast: false,
};

const nodes = replicas.map(({ incarnation }) => incarnation);

export const MESSAGES: StoreMessage[] = [
  { type: 'retire', after: 0, id: 2 ** 52, origins: replicas.map((replica) => ({ replica, counter: 7 })) },
  ...replicas.map((origin, at): StoreMessage => ({
    type: 'choice',
    resolution: {
      origin,
      coordinator: origin.incarnation,
      partition: 'a-b',
      kind: at === 0 ? 'keep' : 'merge',
      sides: [nodes, []],
      absent: nodes,
    },
    stage: 'prepared',
  })),
  greeting,
  {
    ...greeting,
    clock: [],
    ahead: 0,
    phase: 'ready',
    linkedJoiners: [],
    apart: [],
    marks: [],
    recovery: 'automatic',
    recoveryTime: 0,
    reply: false,
  },
  {
    ...deltas,
    deltas: [
      delta,
      { ...delta, key: 'ключ\n😀', value: undefined, beyond: [0, 3, 1, 2 ** 52] },
      { ...delta, counter: 2 ** 52, value: stored(undefined), expiresAt: 1_790_000_000_500 },
    ],
  },
  { ...deltas, isStart: false, context: [] },
  { type: 'resume' },
  { type: 'askClock', round: 3 },
  { type: 'tellClock', round: 3, epoch: 2 ** 52, replicas, clock },
  { type: 'ack', generation: 0, counter: 2 ** 52 },
  pull,
  { ...pull, replicas: [], clock: [], isBlank: true },
  digests,
  { ...digests, ahead: 7, digests: times(DIGESTS, 0xffff_ffff) },
  { type: 'buckets', session: 4, buckets: [0, 1, 600, BUCKETS - 1] },
  { type: 'buckets', session: 4, buckets: [] },
  recent,
  { ...recent, seq: 1, states: [state, { key: 'deleted', siblings: [] }], clock },
  { ...recent, seq: 2, clock: [] },
  chunk,
  {
    ...chunk,
    seq: 1,
    parts: [
      part,
      { bucket: 1, states: [], dots: [], beyond: [1, 9], isLast: true },
      { ...part, bucket: BUCKETS - 1, dots: [0, 4, 1, 5, 1, 6], beyond: [0, 3, 1, 4] },
    ],
    isLast: true,
  },
  { type: 'next', session: 4, seq: 9 },
  { type: 'recovery', mode: 'automatic', time },
  { type: 'recovery', mode: 'manual', time },
];

export const decode = (bytes: Uint8Array, bounds: Partial<StoreBounds> = {}): StoreMessage | undefined =>
  decodeStoreMessage(bytes, { ...STORE_DEFAULTS, ...bounds });
export const pass = (message: StoreMessage, bounds: Partial<StoreBounds> = {}): StoreMessage | undefined =>
  decode(encodeStoreMessage(message), bounds);
