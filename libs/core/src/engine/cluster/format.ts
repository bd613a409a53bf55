/**
 * What nodes store and publish in an engine. Each text carries its format. A further field that older nodes may ignore and drop needs no
 * new one. `format.spec.ts` holds the texts of each released format.
 */
import { createHash } from 'node:crypto';
import {
  PACKET_KINDS,
  type GateRecord,
  type LockRecord,
  type MembersRecord,
  type Packet,
  type QueueWish,
} from '@nest-cluster/protocol';
import { isRecord } from '../../support/unknown-value.js';
import { isValue } from '../../codecs/value-check.js';

const FORMAT = 1;

/** The longest key that each engine takes, in bytes. */
const KEY_BYTES_MAX = 512;

/** No packet has more characters than this besides its body. */
export const PACKET_HEADER_MAX = 850;

type Check = (value: unknown) => boolean;

const text: Check = (value) => typeof value === 'string';
const number: Check = Number.isFinite;
const count: Check = (value) => Number.isSafeInteger(value) && Number(value) >= 0;
const incarnation: Check = (value) => typeof value === 'string' && /^[\w-]{1,64}$/.test(value);
const encoded: Check = (value) => typeof value === 'string' && isValue(value);
const among =
  (...values: readonly unknown[]): Check =>
  (value) =>
    values.includes(value);
const either =
  (one: Check, other: Check): Check =>
  (value) =>
    one(value) || other(value);
const list =
  (item: Check): Check =>
  (value) =>
    Array.isArray(value) && value.every(item);
const tuple =
  (...items: readonly Check[]): Check =>
  (value) =>
    Array.isArray(value) && items.every((item, at) => item(value[at]));

function fields(checks: Readonly<Record<string, Check>>): Check {
  const all = Object.entries(checks);
  return (value) => isRecord(value) && all.every(([name, check]) => check(value[name]));
}

const page = fields({ index: count, version: count, entries: list(tuple(text, encoded)) });
const node = fields({
  name: text,
  incarnation,
  address: text,
  startedAt: number,
  priority: number,
  protocol: count,
});
const owner = fields({
  node: incarnation,
  value: encoded,
  ttlMs: number,
  stamp: count,
  token: either(count, fields({ offset: count })),
  grantedAt: number,
  renewedAt: number,
  isReleased: among(true, false),
});
const counts = list(tuple(incarnation, count));
const header = tuple(
  among(FORMAT),
  among(...PACKET_KINDS),
  incarnation,
  count,
  count,
  count,
  counts,
  either(among(null), tuple(count, count)),
  either(among(undefined), list(count)),
);

/** Throws for bytes that this version cannot read. */
export type Decode<Content> = (bytes: Uint8Array) => Content;

export const decodeMembers: Decode<MembersRecord> = decoderOf(
  either(
    fields({
      type: among('member'),
      node,
      sessionMs: count,
      hasLeft: among(true, false),
      version: count,
      sum: count,
      page,
    }),
    fields({ type: among('page'), owner: incarnation, page }),
  ),
);
export const decodeLock: Decode<LockRecord> = decoderOf(
  fields({
    name: text,
    owner: either(among(null), owner),
    queue: counts,
    edits: either(among(undefined), count),
  }),
);
export const decodeGate: Decode<GateRecord> = decoderOf(fields({ era: text, offset: count }));

export function encodeEntry(content: object): Uint8Array {
  return Buffer.from(JSON.stringify([FORMAT, content]));
}

export function storedKeyOf(key: string): string {
  return Buffer.byteLength(key) <= KEY_BYTES_MAX
    ? key
    : `sha256:${createHash('sha256').update(key).digest('hex')}`;
}

/** The body of a packet of the kind `wake`. */
export function encodeWake(key: string, wish?: QueueWish): string {
  const name = Buffer.from(key).toString('base64');
  if (wish === undefined) return name;
  const [first = '-', ...further] = wish.calls;
  return [name, first, wish.lastId, ...further].join('.');
}

export function decodeWake(body: string): { readonly key: string; readonly wish: QueueWish | undefined } {
  const [name = '', ...numbers] = body.split('.');
  const [first, lastId = 0, ...further] = numbers.map(Number);
  const calls = [first ?? NaN, ...further].filter(count);
  return {
    key: Buffer.from(name, 'base64').toString(),
    wish: first === undefined ? undefined : { calls, lastId },
  };
}

/** The body must be printable ASCII. */
export function encodePacket({
  kind,
  from,
  serial,
  version,
  shared,
  direct,
  start,
  news,
  body,
}: Packet): string {
  return `${JSON.stringify([FORMAT, kind, from, serial, version, shared, direct, start, ...(news ? [news] : [])])}|${body}`;
}

type Header = [
  number,
  Packet['kind'],
  Packet['from'],
  number,
  number,
  number,
  Packet['direct'],
  Packet['start'],
  Packet['news'],
];

/** Throws for a text that this version cannot read. */
export function decodePacket(packet: string): Packet {
  const end = packet.indexOf('|');
  const [, kind, from, serial, version, shared, direct, start, news] = parseChecked(
    packet.slice(0, end),
    header,
  ) as Header;
  return { kind, from, serial, version, shared, direct, start, news, body: packet.slice(end + 1) };
}

function decoderOf<Content>(content: Check): Decode<Content> {
  const check = tuple(among(FORMAT), content);
  return (bytes) => (parseChecked(Buffer.from(bytes).toString(), check) as [number, Content])[1];
}

function parseChecked(json: string, check: Check): unknown {
  const [, format = FORMAT] = /^\[(\d{1,9}),/.exec(json) ?? [];
  if (Number(format) !== FORMAT)
    throw new Error(
      `the data has format ${format}, and this node reads format ${FORMAT}: update nest-cluster on this node`,
    );
  try {
    const value: unknown = JSON.parse(json);
    if (check(value)) return value;
  } catch {
    // The error of the parser would quote data of the application.
  }
  throw new Error('the data was not written by nest-cluster');
}
