import * as fc from 'fast-check';
import type { RegisterMessage } from '@nest-cluster/protocol';
import { REGISTER_KEY_BYTES_MAX } from './register-format.js';
import { decodeRegisters } from './register-reader.js';
import { encodeRegisters } from './register-writer.js';
import { StoreValue } from '../../codecs/store-value.js';

const value = StoreValue.of({ user: 'ada' }, 1_000).text;
const register = { value, revision: 2 ** 51, ttlMs: 10_000 };
const position = { term: 2 ** 40, version: 2 ** 51 };

const MESSAGES: readonly RegisterMessage[] = [
  { type: 'survey', term: 7 },
  { type: 'surveyed', term: 7, position: null, isSpare: false },
  { type: 'surveyed', term: 7, position, isSpare: true },
  { type: 'outdated', term: 7 },
  { type: 'lead', term: 7, base: position, version: 9 },
  { type: 'fetch', term: 7 },
  {
    type: 'state',
    term: 7,
    position,
    isLeader: true,
    isFirst: true,
    isLast: false,
    changes: [{ key: 'räume', register }],
  },
  { type: 'changes', term: 7, after: 8, version: 9, changes: [{ key: 'k', register: undefined }] },
  { type: 'ack', term: 7, version: 9 },
  { type: 'ask', id: 1, operation: { type: 'read', key: 'k' } },
  {
    type: 'ask',
    id: 2,
    operation: {
      type: 'write',
      key: 'k',
      condition: { type: 'absent' },
      value,
      ttlMs: 10,
      waitMs: 20,
      isUnique: true,
    },
  },
  {
    type: 'ask',
    id: 3,
    operation: { type: 'delete', key: 'k', condition: { type: 'revision', revision: 5 } },
  },
  { type: 'ask', id: 4, operation: { type: 'renew', key: 'k', revision: 5 } },
  { type: 'answer', id: 1, outcome: { type: 'done', version: 9, register }, needsCopy: true },
  { type: 'answer', id: 1, outcome: { type: 'conflict', version: 9, register: undefined }, needsCopy: false },
  { type: 'answer', id: 1, outcome: { type: 'refused', reason: 'noLeader' }, needsCopy: false },
  { type: 'answer', id: 1, outcome: { type: 'unknown' }, needsCopy: false },
  { type: 'cancel', id: 1 },
];

describe('messages for registers', () => {
  it.each(MESSAGES.map((message) => [message.type, message] as const))('round-trips %s', (_, message) => {
    expect(decodeRegisters(encodeRegisters(message))).toStrictEqual(message);
  });

  it('rejects truncated messages and trailing bytes (W5)', () => {
    for (const message of MESSAGES) {
      const bytes = encodeRegisters(message);
      for (let length = 0; length < bytes.length; length++)
        expect(decodeRegisters(bytes.subarray(0, length))).toBeUndefined();
      expect(decodeRegisters(Buffer.concat([bytes, Buffer.of(0)]))).toBeUndefined();
    }
  });

  it('rejects a key that is too long (W5)', () => {
    const key = 'k'.repeat(REGISTER_KEY_BYTES_MAX + 1);
    expect(() => encodeRegisters({ type: 'ask', id: 1, operation: { type: 'read', key } })).toThrow(
      '1024 bytes',
    );
  });

  it('never throws on random bytes, and decodes only messages that can be encoded again (W5)', async () => {
    const damaged = fc.property(fc.constantFrom(...MESSAGES), fc.nat(), fc.nat(255), (message, at, byte) => {
      const bytes = Buffer.from(encodeRegisters(message));
      bytes[at % bytes.length] = byte;
      const decoded = decodeRegisters(bytes);
      if (decoded !== undefined) expect(decodeRegisters(encodeRegisters(decoded))).toStrictEqual(decoded);
    });
    await expect(fc.assert(damaged)).resolves.toBeUndefined();
  });
});
