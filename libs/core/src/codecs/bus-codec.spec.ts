import * as fc from 'fast-check';
import { encodeBody } from './body.js';
import type { BusMessage } from './bus-format.js';
import { readBusFrame } from './bus-reader.js';
import { BusFrameWriter } from './bus-writer.js';
import { CHANNELS } from './channels.js';
import { StoreValue } from './store-value.js';
import { joinParts } from './value-encoder.js';

const traceparent = '00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01';
const body = encodeBody({ price: 7, tags: new Set(['neu', 'größer']) }, 1_000);

/** The first byte of a frame of protocol 7. */
const LABEL = CHANNELS.bus + 2;

const MESSAGES: BusMessage[] = [
  { type: 'message', topic: 'prices.changed', traceparent: '', body },
  { type: 'message', topic: 'größe', traceparent, body: encodeBody(undefined, 1) },
  { type: 'request', id: 1, topic: 'a', route: { by: 'name' }, traceparent: '', body },
  { type: 'request', id: 2 ** 50, topic: 'a', route: { by: 'leader' }, traceparent, body },
  { type: 'request', id: 3, topic: 'a', route: { by: 'key', key: 'basket:7' }, traceparent, body },
  { type: 'answer', id: 1, body },
  { type: 'failure', id: 1, failure: { code: 'CLUSTER_BUSY', reason: 'no', detail: '' } },
  { type: 'failure', id: 1, failure: { code: 'CLUSTER_NOT_LEADER', reason: 'no', detail: 'b' } },
  { type: 'abort', id: 4 },
  { type: 'missed', topic: 'a', count: 300 },
];

function encode(...messages: readonly BusMessage[]): Uint8Array {
  const writer = new BusFrameWriter();
  for (const message of messages) writer.add(message);
  return writer.take();
}

function decode(bytes: Uint8Array): { readonly isWhole: boolean; readonly messages: BusMessage[] } {
  const messages: BusMessage[] = [];
  return { isWhole: readBusFrame(bytes, (message) => messages.push(message)), messages };
}

describe('bus frames', () => {
  it('round-trip all their messages in order', () => {
    expect(decode(encode(...MESSAGES))).toEqual({ isWhole: true, messages: MESSAGES });
  });

  it('add 20 bytes to a body of 100 bytes: type, topic, two lengths and no span', () => {
    const text = encodeBody('x'.repeat(98), 1_000);
    expect(text).toHaveLength(100);
    const one = { type: 'message', topic: 'prices.changed', traceparent: '', body: text } as const;
    expect(encode(one, one).length - encode(one).length).toBeLessThan(121);
  });

  it('contain long texts and bytes without joining them first', () => {
    const long = {
      html: 'ü'.repeat(20_000),
      wide: '€'.repeat(20_000),
      bytes: new Uint8Array(20_000).fill(7),
    };
    const parts = encodeBody(['short', long, 'end'], 100_000);
    expect(parts).toHaveLength(7);
    const { messages } = decode(encode({ type: 'answer', id: 1, body: parts }));
    expect(messages).toEqual([{ type: 'answer', id: 1, body: joinParts(parts) }]);
    expect(new StoreValue(joinParts(parts)).copy()).toEqual(['short', long, 'end']);
    const { length } = joinParts(parts);
    expect(encodeBody(['short', long, 'end'], length)).toEqual(parts);
    expect(() => encodeBody(['short', long, 'end'], length - 1)).toThrow('exceeds');
  });

  it('keep their other messages when one does not fit its fields', () => {
    const [first, second] = MESSAGES as [BusMessage, BusMessage];
    const writer = new BusFrameWriter();
    const route = { by: 'key', key: '' } as const;
    const unfit = { type: 'request', id: 1, topic: 'a', route, traceparent: '', body } as const;
    expect(() => writer.add(unfit)).toThrow('1 to 1024 bytes');
    expect(writer.bytes).toBe(0);
    writer.add(first);
    expect(() => writer.add(unfit)).toThrow('1 to 1024 bytes');
    writer.add(second);
    expect(decode(writer.take())).toEqual({ isWhole: true, messages: [first, second] });
  });

  it('reduce the reason of a failure to one printable line', () => {
    const failure = {
      code: 'CLUSTER_HANDLER_FAILED',
      reason: 'first\nsecond \u001b[31m',
      detail: '',
    } as const;
    const { messages } = decode(encode({ type: 'failure', id: 1, failure }));
    expect(messages).toMatchObject([{ failure: { reason: 'first second  [31m' } }]);
  });

  it('are rejected when they contain anything but messages (W5)', () => {
    const [good] = MESSAGES.map((message) => encode(message));
    const bytes = [...(good ?? [])];
    for (const bad of [
      [LABEL, 99],
      [...bytes, 99],
      bytes.slice(0, -1),
      [LABEL, 0, 1, 0x61, 0xff, 0xff, 0xff, 0x7f],
      [LABEL, 0, 1, 0x61, 1, 0x78],
      [LABEL, 6, 0xff, 0x1f],
    ])
      expect(decode(Uint8Array.from(bad)).isWhole).toBe(false);
  });

  it('decode random bytes without throwing, and only to messages that encode to the same bytes (W5)', async () => {
    const isCanonical = (bytes: Uint8Array): boolean => {
      const { isWhole, messages } = decode(bytes);
      return !isWhole || messages.length === 0 || Buffer.compare(encode(...messages), bytes) === 0;
    };
    const random = fc
      .tuple(fc.nat(7), fc.uint8Array({ maxLength: 200 }))
      .map(([type, bytes]) => Uint8Array.from([LABEL, type, ...bytes]));
    await fc.assert(fc.property(random, isCanonical), { numRuns: 5_000 });
    const good = encode(...MESSAGES);
    for (let bit = 8; bit < good.length * 8; bit++) {
      const bad = Uint8Array.from(good);
      bad[bit >> 3] = (bad[bit >> 3] ?? 0) ^ (1 << (bit & 7));
      expect({ bit, isCanonical: isCanonical(bad) }).toEqual({ bit, isCanonical: true });
    }
  });
});
