/** An entry with its writer and expiry, as bytes for a `StoreEngine`: a line of JSON, then the encoded value. */
import { isValue, StoreValue } from '../../../planes/index.js';

export interface EntryRecord {
  readonly value: StoreValue;
  /** Name of the node that wrote it. */
  readonly node: string;
  /** Wall clock in milliseconds; 0 if it never expires. */
  readonly expiresAt: number;
}

/** An entry with the revision that the other system has given it. */
export interface MirroredEntry extends EntryRecord {
  readonly revision: number;
}

const LINE_END = 10;
/** Limit for the first line, in bytes (W5). */
const HEADER_BYTES_MAX = 1_024;

/** The first line of a record, with one byte per character, and its fields. */
interface Header extends Omit<EntryRecord, 'value'> {
  readonly line: string;
}

/** Most records have the same header as the one before. */
let encoded: Header | undefined;
let decoded: Header | undefined;

export function encodeRecord({ value, node, expiresAt }: EntryRecord): Uint8Array {
  if (encoded?.node !== node || encoded.expiresAt !== expiresAt)
    encoded = { line: Buffer.from(JSON.stringify([node, expiresAt])).toString('latin1'), node, expiresAt };
  return Buffer.from(`${encoded.line}\n${value.text}`, 'latin1');
}

/** Undefined if no node has written these bytes. */
export function decodeRecord(bytes: Uint8Array, revision: number): MirroredEntry | undefined {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const end = buffer.indexOf(LINE_END);
  if (end < 0 || end >= HEADER_BYTES_MAX) return undefined;
  const line = buffer.toString('latin1', 0, end);
  if (decoded?.line !== line) decoded = headerOf(line);
  const text = buffer.toString('latin1', end + 1);
  if (decoded === undefined || !isValue(text)) return undefined;
  // Objects that are created by a spread have a hidden class each, and reads take twice as long.
  return { value: new StoreValue(text), node: decoded.node, expiresAt: decoded.expiresAt, revision };
}

function headerOf(line: string): Header | undefined {
  const [node, expiresAt] = listOf(Buffer.from(line, 'latin1').toString());
  return typeof node === 'string' && isTime(expiresAt) ? { line, node, expiresAt } : undefined;
}

function listOf(json: string): readonly unknown[] {
  try {
    const value: unknown = JSON.parse(json);
    return Array.isArray(value) ? value : [];
  } catch {
    return [];
  }
}

function isTime(time: unknown): time is number {
  return typeof time === 'number' && Number.isSafeInteger(time) && time >= 0;
}
