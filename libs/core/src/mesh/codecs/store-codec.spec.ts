import * as fc from 'fast-check';
import type { KeyState, StoreMessage, WireSibling } from '@nest-cluster/protocol';
import {
  chunk,
  decode,
  delta,
  deltas,
  digests,
  greeting,
  MESSAGES,
  pairs,
  part,
  pass,
  pull,
  recent,
  replica,
  replicas,
  sibling,
} from './store-codec.fixture.js';
import { BUCKETS, TYPES } from './store-format.js';
import { checkKey } from '../../codecs/store-key.js';
import { encodeStoreMessage } from './store-writer.js';

describe('store messages', () => {
  it('are all covered by the fixture', () => {
    expect(new Set(MESSAGES.map(({ type }) => type))).toEqual(new Set(TYPES.filter(Boolean)));
  });

  it.each(MESSAGES.map((message) => [message.type, message] as const))('round-trips %s', (_, message) => {
    expect(pass(message)).toStrictEqual(message);
  });

  it('encode an empty and a missing `beyond` the same way', () => {
    expect(pass({ ...deltas, deltas: [{ ...delta, beyond: [] }] })).toStrictEqual({
      ...deltas,
      deltas: [delta],
    });
    expect(pass({ ...chunk, parts: [{ ...part, beyond: [] }] })).toStrictEqual({ ...chunk, parts: [part] });
  });

  it('decode equal replicas to the same object', () => {
    const [first, second] = [
      pass(pull),
      pass({ ...chunk, replicas: [...replicas].reverse() }),
      pass({ ...pull, session: 5 }),
    ].flatMap((message) => (message?.type === 'pull' ? [message.replicas[0]] : []));
    expect(first).toEqual(replica('a'));
    expect(second).toBe(first);
  });
});

describe('decoding untrusted store messages', () => {
  it('rejects truncated messages and trailing bytes (W5)', () => {
    for (const message of MESSAGES) {
      const bytes = encodeStoreMessage(message);
      expect(decode(Buffer.concat([bytes, Buffer.alloc(1)]))).toBeUndefined();
      const taken: number[] = [];
      for (let length = 0; length < bytes.length; length++)
        if (decode(bytes.subarray(0, length)) !== undefined) taken.push(length);
      expect(taken).toEqual([]);
    }
  });

  it('never throws, and decodes only canonical messages (W5)', async () => {
    const unlike: string[] = [];
    const check = (bytes: Buffer): void => {
      const message = decode(bytes);
      if (message === undefined) return;
      if (!bytes.equals(encodeStoreMessage(message))) unlike.push(bytes.toString('hex'));
    };
    for (const message of MESSAGES) {
      const bytes = Buffer.from(encodeStoreMessage(message));
      // The rest of the longest message only repeats.
      const end = Math.min(bytes.length, 300);
      for (let at = 0; at < end; at++) {
        for (const flip of [1, 2, 0x80, 0xff]) {
          const damaged = Buffer.from(bytes);
          damaged[at] = (damaged[at] ?? 0) ^ flip;
          check(damaged);
        }
      }
    }
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 200 }), (bytes) => check(Buffer.from(bytes))),
      { numRuns: 5_000 },
    );
    expect(unlike).toEqual([]);
  });

  const beyond = pairs(1);
  const wrong = [1, 1, 2, 1];
  const unnamed = [{ origin: 2, counter: 1 }];
  const stray: KeyState = { key: 'k', siblings: [{ ...sibling, origin: 2 }] };
  it.each<[string, StoreMessage]>([
    ['a clock', { ...greeting, clock: unnamed }],
    ['the context of a stream', { ...deltas, context: unnamed }],
    ['the dependencies of a write', { ...deltas, deltas: [{ ...delta, beyond: wrong }] }],
    ['the clock of a pull', { ...pull, clock: unnamed }],
    ['a pull without replicas', { ...pull, replicas: [] }],
    ['the clock beside digests', { ...digests, clock: unnamed }],
    ['a recent sibling', { ...recent, states: [stray] }],
    ['the clock of a last part', { ...recent, clock: unnamed }],
    ['the clock of a chunk', { ...chunk, clock: unnamed }],
    ['a sibling in a bucket', { ...chunk, parts: [{ ...part, states: [stray] }] }],
    ['a dot of a bucket', { ...chunk, parts: [{ ...part, dots: wrong, beyond }] }],
    ['the clock of a bucket', { ...chunk, parts: [{ ...part, dots: beyond, beyond: wrong }] }],
  ])('rejects an origin outside the replica list in %s (W5)', (_, message) => {
    expect(pass(message)).toBeUndefined();
  });

  const without = { ...sibling, value: undefined } as unknown as WireSibling;
  it.each<[string, StoreMessage]>([
    ['a write without a number', { ...deltas, deltas: [{ ...delta, counter: 0 }] }],
    [
      'a sibling without a number',
      { ...recent, states: [{ key: 'k', siblings: [{ ...sibling, counter: 0 }] }] },
    ],
    ['a sibling without a value', { ...recent, states: [{ key: 'k', siblings: [without] }] }],
    ['an invalid value', { ...deltas, deltas: [{ ...delta, value: '?' }] }],
    ['a bucket number out of range', { type: 'buckets', session: 4, buckets: [BUCKETS] }],
    ['buckets out of order', { type: 'buckets', session: 4, buckets: [7, 3] }],
    ['a bucket twice', { type: 'buckets', session: 4, buckets: [3, 3] }],
    ['a part of a bucket out of range', { ...chunk, parts: [{ ...part, bucket: BUCKETS }] }],
    ['a digest of more than 32 bits', { ...greeting, ahead: 2 ** 32 }],
  ])('rejects %s (W5)', (_, message) => {
    expect(pass(message)).toBeUndefined();
  });
});

describe('checkKey', () => {
  it.each(['a', '__proto__', 'constructor', '\n', '😀', 'é'.repeat(256), 'k'.repeat(512)])(
    'accepts %j',
    (key) => {
      expect(() => checkKey(key, 512)).not.toThrow();
    },
  );

  it.each([
    '',
    '\ud800',
    'a\udc00b',
    'k'.repeat(513),
    'é'.repeat(257),
    'x'.repeat(1024 * 1024),
    7,
    null,
    undefined,
  ])('rejects an invalid key: %#', (key) => {
    expect(() => checkKey(key, 512)).toThrow(expect.objectContaining({ code: 'CLUSTER_KEY_INVALID' }));
  });
});
