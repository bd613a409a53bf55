import * as fc from 'fast-check';
import type { Claim, Incarnation, Message, NodeInfo } from '@nest-cluster/protocol';
import { decodeMessage, encodeMessage } from './codec.js';
import { CLAIMS_MAX } from '../../codecs/limits.js';

const incarnation = (digit: string): Incarnation => digit.repeat(32) as Incarnation;

const node: NodeInfo = {
  name: 'orders@host-1' as NodeInfo['name'],
  incarnation: incarnation('a'),
  address: '10.0.0.1:45893' as NodeInfo['address'],
  dataPort: 45_894,
  startedAt: 1_790_000_000_000.25,
  priority: -3,
};

const claims: Claim[] = [
  { kind: 'alive', node, version: 7, degraded: true },
  {
    kind: 'suspect',
    node: { ...node, name: 'bücher@höst' as NodeInfo['name'] },
    version: 2 ** 40,
    by: incarnation('b'),
  },
  { kind: 'down', node, version: 0 },
  { kind: 'left', node: { ...node, dataPort: 0 }, version: Number.MAX_SAFE_INTEGER },
];

const ballot = { counter: 300, proposer: incarnation('c') };

const configuration = {
  token: 7_000_000_000_000_001,
  step: 2,
  nodes: 4,
  removed: [incarnation('a'), incarnation('b')],
  absent: [incarnation('c')],
  unanimous: true,
};

const MESSAGES: Message[] = [
  { type: 'probe', seq: 1, digest: 0xffff_ffff, claims: [] },
  { type: 'probe', seq: 2 ** 33, digest: 0, claims },
  { type: 'ack', seq: 127, digest: 128, lagMs: 0.125, claims },
  { type: 'indirectProbe', seq: 9, target: node, claims },
  { type: 'indirectAck', seq: 9, target: incarnation('d'), outcome: 'reached', claims: [] },
  { type: 'indirectAck', seq: 9, target: incarnation('d'), outcome: 'refused', claims: [] },
  { type: 'indirectAck', seq: 9, target: incarnation('d'), outcome: 'silent', claims },
  { type: 'gossip', claims },
  { type: 'pushPull', reply: true, claims },
  { type: 'pushPull', reply: false, claims: [] },
  { type: 'nameTaken', holder: node },
  { type: 'abstention', leftMs: 1_999.5, contacts: { nodes: 3, digest: 2 ** 52 - 1 }, tokenMax: 7 },
  { type: 'prepare', ballot },
  { type: 'prepare', ballot, configuration },
  { type: 'promise', ballot, tokenMax: 7_000_000_000_000_000 },
  { type: 'accept', ballot, round: 4, token: 7_000_000_000_000_001, leaseMs: 1_999.5, leading: true },
  { type: 'accept', ballot, round: 4, token: 8, leaseMs: 2_000, leading: false, configuration },
  { type: 'accepted', ballot, round: 4 },
  { type: 'reject', ballot, round: 5, promised: 301, tokenMax: 12, blockedMs: 0 },
  { type: 'reject', ballot, round: 5, promised: 0, tokenMax: 12, blockedMs: 0, configuration },
  { type: 'release', ballot },
  { type: 'leading', token: 12, leaseMs: 2_000 },
  { type: 'resigned', token: 12 },
];

describe('protocol messages', () => {
  it.each(MESSAGES)('round-trip: $type', (message) => {
    expect(decodeMessage(encodeMessage(message))).toEqual(message);
  });

  it('are compact: a probe takes 8 bytes, a claim little more than its fields', () => {
    expect(encodeMessage({ type: 'probe', seq: 1, digest: 0xffff_ffff, claims: [] })).toHaveLength(8);
    const claim = encodeMessage({ type: 'gossip', claims: [claims[0] as Claim] });
    expect(claim.length).toBeLessThan(80);
  });
});

describe('encoding invalid messages', () => {
  it.each<[string, Message]>([
    ['a sequence below zero', { type: 'probe', seq: -1, digest: 0, claims: [] }],
    ['a fraction', { type: 'resigned', token: 1.5 }],
    ['a time that is not finite', { type: 'leading', token: 1, leaseMs: Number.POSITIVE_INFINITY }],
    ['a damaged incarnation', { type: 'prepare', ballot: { counter: 1, proposer: 'zz' as Incarnation } }],
    [
      'a name with a line break',
      { type: 'nameTaken', holder: { ...node, name: 'a\nb' as NodeInfo['name'] } },
    ],
    [
      'a name too long',
      { type: 'nameTaken', holder: { ...node, name: 'x'.repeat(256) as NodeInfo['name'] } },
    ],
  ])('throws: %s', (_, message) => {
    expect(() => encodeMessage(message)).toThrow(
      expect.objectContaining({ code: 'CLUSTER_INVARIANT_BROKEN' }),
    );
    expect(decodeMessage(encodeMessage({ type: 'gossip', claims: [] }))).toEqual({
      type: 'gossip',
      claims: [],
    });
  });
});

describe('decoding untrusted bytes (W5)', () => {
  it.each<[string, Uint8Array]>([
    ['nothing', new Uint8Array()],
    ['an unknown message', Uint8Array.of(99)],
    ['bytes after the end', Uint8Array.from([...encodeMessage({ type: 'gossip', claims: [] }), 0])],
    ['a number not in its shortest form', Uint8Array.of(15, 0x80, 0x00)],
    ['a number beyond 2^53', Uint8Array.of(15, 255, 255, 255, 255, 255, 255, 255, 255, 1)],
    ['more claims than there are bytes', Uint8Array.of(4, 0xff, 0x7f)],
  ])('drops %s', (_, bytes) => {
    expect(decodeMessage(bytes)).toBeUndefined();
  });

  it('rejects a name with a line break or with invalid UTF-8', () => {
    const good = encodeMessage({
      type: 'nameTaken',
      holder: { ...node, name: 'abc' as NodeInfo['name'] },
    });
    const at = Buffer.from(good).indexOf('abc');
    expect(decodeMessage(good)).toBeDefined();
    for (const byte of [0x0a, 0x7f, 0xff, 0xc3]) {
      const bad = Uint8Array.from(good);
      bad[at + 2] = byte;
      expect(decodeMessage(bad)).toBeUndefined();
    }
  });

  it('accepts up to the maximum number of claims per message', () => {
    const gossip = (count: number): Uint8Array =>
      encodeMessage({ type: 'gossip', claims: Array.from({ length: count }, () => claims[0] as Claim) });
    expect(decodeMessage(gossip(CLAIMS_MAX))).toMatchObject({ claims: { length: CLAIMS_MAX } });
    expect(() => gossip(CLAIMS_MAX + 1)).toThrow('claims');
  });

  /** Decoded messages must encode to the same bytes. */
  const isCanonical = (bytes: Uint8Array): boolean => {
    const message = decodeMessage(bytes);
    return message === undefined || Buffer.compare(encodeMessage(message), bytes) === 0;
  };

  it('never throws on random bytes, and decodes only canonical messages', async () => {
    const ofType = fc
      .nat(20)
      .chain((type) => fc.uint8Array({ maxLength: 300 }).map((bytes) => Uint8Array.from([type, ...bytes])));
    const property = fc.property(fc.oneof(fc.uint8Array({ maxLength: 300 }), ofType), isCanonical);
    await expect(fc.assert(property, { numRuns: 5_000 })).resolves.toBeUndefined();
  });

  it('survives truncation and flipped bits of every valid message', () => {
    for (const message of MESSAGES) {
      const good = encodeMessage(message);
      const lengths = Array.from(good.keys());
      expect(lengths.filter((length) => decodeMessage(good.subarray(0, length)) !== undefined)).toEqual([]);
      for (let bit = 0; bit < good.length * 8; bit++) {
        const bad = Uint8Array.from(good);
        bad[bit >> 3] = (bad[bit >> 3] ?? 0) ^ (1 << (bit & 7));
        if (!isCanonical(bad)) throw new Error(`bit ${bit} of ${message.type}`);
      }
    }
  });
});
