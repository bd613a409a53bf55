import * as fc from 'fast-check';
import type { EphemeralMessage, Incarnation } from '@nest-cluster/protocol';
import {
  decodeEphemeral,
  encodeEphemeral,
  EPHEMERAL_KEY_BYTES_MAX,
  EPHEMERAL_VALUE_BYTES_MAX,
} from './ephemeral-codec.js';
import { StoreValue } from './store-value.js';

const node = (digit: string): Incarnation => digit.repeat(32) as Incarnation;
const value = StoreValue.of({ user: 'ada' }, EPHEMERAL_VALUE_BYTES_MAX);
const origin = node('a');

const MESSAGES: readonly EphemeralMessage[] = [
  { type: 'ask', wants: [{ origin, version: 7 }] },
  { type: 'ack', version: 7 },
  { type: 'unreached', nodes: [node('b')] },
  { type: 'changes', origin, relays: [], after: 2 ** 40, changes: [] },
  {
    type: 'changes',
    origin,
    relays: [node('b'), node('c')],
    after: 1,
    changes: [
      { key: 'räume', value },
      { key: 'gone', value: undefined },
    ],
  },
  { type: 'snapshot', origin, relays: [], version: 9, total: 3, entries: [{ key: 'k', value }] },
];

describe('messages for ephemeral entries', () => {
  it.each(MESSAGES.map((message) => [message.type, message] as const))('round-trips %s', (_, message) => {
    expect(decodeEphemeral(encodeEphemeral(message))).toStrictEqual(message);
  });

  it('rejects truncated messages and trailing bytes (W5)', () => {
    for (const message of MESSAGES) {
      const bytes = encodeEphemeral(message);
      for (let length = 0; length < bytes.length; length++)
        expect(decodeEphemeral(bytes.subarray(0, length))).toBeUndefined();
      expect(decodeEphemeral(Buffer.concat([bytes, Buffer.of(0)]))).toBeUndefined();
    }
  });

  it('rejects a key or a value that is too long, and an entry without a value (W5)', () => {
    const long = new StoreValue(StoreValue.of('v'.repeat(EPHEMERAL_VALUE_BYTES_MAX), 2 ** 20).text);
    const changes = (key: string, kept: StoreValue | undefined): EphemeralMessage => {
      return { type: 'changes', origin, relays: [], after: 1, changes: [{ key, value: kept }] };
    };
    expect(decodeEphemeral(encodeEphemeral(changes('k', long)))).toBeUndefined();
    expect(() => encodeEphemeral(changes('k'.repeat(EPHEMERAL_KEY_BYTES_MAX + 1), value))).toThrow(
      '1024 bytes',
    );
    const deleted = encodeEphemeral(changes('k', undefined));
    const snapshot = encodeEphemeral({
      type: 'snapshot',
      origin,
      relays: [],
      version: 1,
      total: 1,
      entries: [],
    });
    const item = deleted.subarray(deleted.length - 4);
    expect(decodeEphemeral(Buffer.concat([snapshot.subarray(0, -1), item]))).toBeUndefined();
  });

  it('never throws on random bytes, and decodes only messages that can be encoded again (W5)', async () => {
    const damaged = fc.property(fc.constantFrom(...MESSAGES), fc.nat(), fc.nat(255), (message, at, byte) => {
      const bytes = Buffer.from(encodeEphemeral(message));
      bytes[at % bytes.length] = byte;
      const decoded = decodeEphemeral(bytes);
      if (decoded !== undefined) expect(decodeEphemeral(encodeEphemeral(decoded))).toStrictEqual(decoded);
    });
    await expect(fc.assert(damaged)).resolves.toBeUndefined();
  });
});
