import type { BucketPart, Delta, KeyState, StoreMessage } from '@nest-cluster/protocol';
import { ByteWriter } from '../../codecs/byte-writer.js';
import {
  chunk,
  decode,
  delta,
  deltas,
  digests,
  greeting,
  pairs,
  part,
  pass,
  pull,
  recent,
  replica,
  sibling,
  stored,
  times,
} from './store-codec.fixture.js';
import { DIGESTS, DOTS_MAX, JOINERS_MAX, PARTS_MAX, REPLICAS_MAX, type StoreBounds } from './store-format.js';
import { encodeStoreMessage } from './store-writer.js';

describe('limits on store messages', () => {
  const states = (count: number): KeyState[] => times(count, { key: 'k', siblings: [] });
  const siblings = (count: number): KeyState[] => [{ key: 'k', siblings: times(count, sibling) }];
  const two = (count: number): BucketPart[] => [
    { ...part, states: states(2) },
    { ...part, states: states(count - 2) },
  ];
  const valued = (length: number): Delta => ({ ...delta, value: stored('v'.repeat(length - 2)) });
  const one = replica('c');

  it.each<[string, number, Partial<StoreBounds>, (count: number) => StoreMessage]>([
    ['bytes of a key', 512, {}, (count) => ({ ...deltas, deltas: [{ ...delta, key: 'k'.repeat(count) }] })],
    ['bytes of a value', 52, { valueBytesMax: 52 }, (count) => ({ ...deltas, deltas: [valued(count)] })],
    [
      'writes in a message',
      3,
      { batchEntriesMax: 3 },
      (count) => ({ ...deltas, deltas: times(count, delta) }),
    ],
    [
      'recent keys in a message',
      3,
      { batchEntriesMax: 3 },
      (count) => ({ ...recent, states: states(count) }),
    ],
    [
      'keys of all buckets in a message',
      3,
      { batchEntriesMax: 3 },
      (count) => ({ ...chunk, parts: two(count) }),
    ],
    [
      'siblings of a key, and as many again',
      4,
      { siblingsMax: 2 },
      (count) => ({ ...recent, states: siblings(count) }),
    ],
    ['replicas in a message', REPLICAS_MAX, {}, (count) => ({ ...pull, replicas: times(count, one) })],
    [
      'entries of a clock',
      REPLICAS_MAX,
      {},
      (count) => ({ ...pull, clock: times(count, { origin: 0, counter: 1 }) }),
    ],
    ['separated replicas', REPLICAS_MAX, {}, (count) => ({ ...greeting, apart: times(count, one) })],
    [
      'marks',
      3,
      { marksMax: 3 },
      (count) => ({ ...greeting, marks: times(count, { name: one.name, count: 2, stable: 1, votes: true }) }),
    ],
    [
      'linked voters of a replica',
      JOINERS_MAX,
      {},
      (count) => ({ ...greeting, linkedJoiners: times(count, one.incarnation) }),
    ],
    [
      'writes that a write depends on',
      REPLICAS_MAX,
      {},
      (count) => ({ ...deltas, deltas: [{ ...delta, beyond: pairs(count) }] }),
    ],
    [
      'writers in a bucket',
      REPLICAS_MAX,
      {},
      (count) => ({ ...chunk, parts: [{ ...part, beyond: pairs(count) }] }),
    ],
    [
      'parts in a message',
      PARTS_MAX,
      {},
      (count) => ({ ...chunk, parts: times(count, { ...part, states: [] }) }),
    ],
  ])('accept the maximum of %s, and reject one more (W5, S9)', (_, max, bounds, message) => {
    expect(pass(message(max), bounds) !== undefined).toBe(true);
    expect(pass(message(max + 1), bounds) !== undefined).toBe(false);
  });

  it('accept the maximum of dots in a bucket, and reject one more (W5, S9)', () => {
    const bytes = encodeStoreMessage({ ...chunk, parts: [{ ...part, states: [], dots: [] }] });
    // The number of dots; after them `beyond` and `isLast`.
    const [before, behind] = [bytes.subarray(0, -4), bytes.subarray(-3)];
    const dots = (count: number): Buffer => {
      const writer = new ByteWriter().start();
      writer.uint(count);
      return Buffer.concat([before, writer.finish(), Buffer.alloc(2 * count, 1), behind]);
    };
    expect(decode(dots(3))).toEqual({ ...chunk, parts: [{ ...part, states: [], dots: pairs(3) }] });
    expect(decode(dots(DOTS_MAX)) !== undefined).toBe(true);
    expect(decode(dots(DOTS_MAX + 1)) !== undefined).toBe(false);
  });
});

describe('encoding invalid store messages', () => {
  it.each<[string, StoreMessage]>([
    ['digests of some buckets only', { ...digests, digests: times(DIGESTS - 1, 0) }],
    ['a digest of more than 32 bits', { ...digests, digests: times(DIGESTS, 2 ** 32) }],
    ['an origin without a counter', { ...chunk, parts: [{ ...part, dots: [0, 1, 1] }] }],
  ])('throws for %s (S9)', (_, message) => {
    expect(() => encodeStoreMessage(message)).toThrow(
      expect.objectContaining({ code: 'CLUSTER_INVARIANT_BROKEN' }),
    );
    expect(pass(pull)).toEqual(pull);
  });
});
