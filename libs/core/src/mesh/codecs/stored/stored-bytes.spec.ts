/**
 * Each line of `protocol-<version>.jsonl` has a message and its bytes. A file lists the types that its version added or
 * changed; the other types keep their earlier bytes. If this test fails, restore the bytes and add a version.
 */
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { BUS_BASE_PROTOCOL, TYPES as BUS_TYPES, type BusMessage } from '../../../codecs/bus-format.js';
import {
  TYPES as EPHEMERAL_TYPES,
  decodeEphemeral,
  encodeEphemeral,
} from '../../../codecs/ephemeral-codec.js';
import { TYPES as CONTROL_TYPES } from '../message-codec.js';
import { TYPES as REGISTER_TYPES } from '../register-format.js';
import { STORE_DEFAULTS } from '../store-codec.fixture.js';
import { TYPES as STORE_TYPES } from '../store-format.js';
import { BusFrameWriter } from '../../../codecs/bus-writer.js';
import { CHANNELS, LINK_FRAMES } from '../../../codecs/channels.js';
import { StoreValue } from '../../../codecs/store-value.js';
import { VERSIONS } from '../../../codecs/versions.js';
import { decodeMessage, encodeMessage } from '../codec.js';
import { decodeRegisters } from '../register-reader.js';
import { decodeStoreMessage } from '../store-reader.js';
import { encodeRegisters } from '../register-writer.js';
import { encodeStoreMessage } from '../store-writer.js';
import { encodeValue } from '../../../codecs/value-encoder.js';
import { readBusFrame } from '../../../codecs/bus-reader.js';
import { FrameWriter } from '../../links/framing.js';
import { decodeHandshake, encodeHandshake } from '../../links/hello.js';

/** SHA-256 of the samples of each released protocol that this release speaks. */
const RELEASED = [[7, '971f3fb8326d577ee123dd47a417f574ebeabce414bf324e5bf0c84b1cb73c62']] as const;

interface Codec {
  readonly types: readonly string[];
  decode(bytes: Uint8Array, protocol: number): unknown;
  encode(message: unknown, protocol: number): Uint8Array;
}

interface Sample {
  readonly codec: 'handshake' | 'control' | 'store' | 'registers' | 'ephemeral' | 'bus';
  readonly message: { readonly type: string };
  readonly hex: string;
}

const CODECS: Record<Sample['codec'], Codec> = {
  handshake: {
    types: ['hello', 'ready', 'keep', 'drop', 'rejected'],
    // The handshake never changes, so its samples are still those of protocol 5.
    decode: (bytes) => decodeHandshake(bytes, { ...VERSIONS, min: 5 }),
    encode: encodeHandshake,
  },
  control: { types: CONTROL_TYPES, decode: decodeMessage, encode: encodeMessage },
  store: {
    types: STORE_TYPES.filter((type) => type !== undefined),
    decode: (bytes, protocol) => decodeStoreMessage(bytes, STORE_DEFAULTS, protocol),
    encode: encodeStoreMessage,
  },
  registers: { types: REGISTER_TYPES, decode: decodeRegisters, encode: encodeRegisters },
  ephemeral: { types: EPHEMERAL_TYPES, decode: decodeEphemeral, encode: encodeEphemeral },
  bus: {
    types: BUS_TYPES,
    decode(bytes) {
      const messages: BusMessage[] = [];
      return readBusFrame(bytes, (message) => messages.push(message)) ? messages[0] : undefined;
    },
    encode(message: BusMessage, protocol) {
      const writer = new BusFrameWriter(() => protocol);
      writer.add(message);
      return writer.take();
    },
  },
};

const hexOf = (bytes: Uint8Array = new Uint8Array()): string => Buffer.from(bytes).toString('hex');
const kindOf = ({ codec, message }: Sample): string => `${codec} ${message.type}`;
const linesOf = (protocol: number): string[] =>
  readFileSync(join(__dirname, `protocol-${protocol}.jsonl`), 'utf8').split(/\r?\n/);

function samplesOf(protocol: number): Sample[] {
  if (protocol < RELEASED[0][0]) return [];
  const own = linesOf(protocol)
    .filter(Boolean)
    .map((line) => JSON.parse(line) as Sample);
  const changed = new Set(own.map(kindOf));
  return [...samplesOf(protocol - 1).filter((sample) => !changed.has(kindOf(sample))), ...own];
}

const { min, max } = VERSIONS;

describe.each(Array.from({ length: max - min + 1 }, (_, at) => min + at))('protocol %i', (protocol) => {
  it.each(samplesOf(protocol))(
    'reads and writes the stored bytes of $codec $message.type',
    ({ codec, message, hex }) => {
      const bytes = Buffer.from(hex, 'hex');
      if (codec === 'bus' && protocol > BUS_BASE_PROTOCOL)
        bytes[0] = CHANNELS.bus + protocol - BUS_BASE_PROTOCOL;
      const read = CODECS[codec].decode(bytes, protocol);
      expect(JSON.parse(JSON.stringify(read ?? {}))).toMatchObject(message);
      expect(hexOf(CODECS[codec].encode(read, protocol))).toBe(hexOf(bytes));
    },
  );
});

describe('the wire', () => {
  it.each(RELEASED)('still speaks the released protocol %i, whose file is unchanged', (protocol, hash) => {
    expect(min).toBeLessThanOrEqual(protocol);
    expect(createHash('sha256').update(linesOf(protocol).join('\n')).digest('hex')).toBe(hash);
  });

  it('has stored bytes of each type of message', () => {
    const kinds = Object.entries(CODECS).flatMap(([name, { types }]) =>
      types.map((type) => `${name} ${type}`),
    );
    expect(new Set(samplesOf(max).map(kindOf))).toEqual(new Set(kinds));
  });

  it('keeps the bytes of each kind of value', () => {
    const plain = [null, undefined, true, false, -300, 0.5, 2n ** 70n, 'ü', '€', { a: 1 }];
    const value = [...plain, new Map([[1, 2]]), new Set([3]), new Date(1e12), Uint8Array.of(1, 255)];
    const stored = Buffer.from(
      '610e6e75746669d70464000000000000e03f62123430303030303030303030303030303030307301fc7701ac20' +
        '6f0173016169026d01690269046501690644000000a2941a6d42790201ff',
      'hex',
    ).toString('latin1');
    expect(encodeValue(value, 1_000)).toBe(stored);
    expect(new StoreValue(stored).copy()).toEqual(value);
  });

  it('keeps the framing, and the frames of the link itself', () => {
    const writer = new FrameWriter();
    writer.append(Uint8Array.of(LINK_FRAMES.ask));
    writer.append(Uint8Array.of(LINK_FRAMES.answer));
    expect(hexOf(writer.take())).toBe('00000001fd00000001fe');
  });
});
