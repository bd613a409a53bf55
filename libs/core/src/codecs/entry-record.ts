/**
 * An entry with its writer and expiry, as bytes for a `StoreEngine`: the line `[node, expiresAt, format]`, then the encoded value. A
 * fourth field of 1 says that the write had no condition.
 */
import { ClusterError } from '@nest-cluster/protocol';
import { isValue } from './value-check.js';
import { StoreValue } from './store-value.js';
import type { ApplicationValue } from '../backend/store-provider.js';
import type { StoreEngineEntry } from '../backend/store-engine.js';
import { maskKey } from '../support/secret-keys.js';

export interface EntryRecord {
  readonly value: StoreValue;
  /** Name of the node that wrote it. */
  readonly node: string;
  /** Wall clock in milliseconds; 0 if it never expires. */
  readonly expiresAt: number;
}

/** An entry with the revision that the other system has given it. */
export interface MirroredEntry extends Omit<EntryRecord, 'value'> {
  readonly value: StoreValue | UnreadableValue;
  readonly revision: number;
}

/** Bytes of a later version, or of another program. The entry exists, and each use of its value throws. */
export class UnreadableValue implements ApplicationValue {
  constructor(
    private readonly key: string,
    readonly byteLength: number,
  ) {}

  get error(): ClusterError {
    return new ClusterError(
      'CLUSTER_ENTRY_UNREADABLE',
      `the entry ${JSON.stringify(maskKey(this.key))} is not in format ${FORMAT}, so this node neither reads nor replaces it: update nest-cluster on this node, or delete the entry if another program wrote it`,
    );
  }

  copy(): never {
    throw this.error;
  }

  peek(): never {
    throw this.error;
  }
}

/**
 * A record without a format has this one. The first release ignores the number, so a later format must also change the first
 * two fields.
 */
const FORMAT = 1;
const LINE_END = 10;
/** Limit for the first line, in bytes (W5). */
const HEADER_BYTES_MAX = 1_024;

/** The first line of a record, with one byte per character, and its fields. */
interface Header extends Omit<EntryRecord, 'value'> {
  readonly line: string;
  readonly isUnconditional: boolean;
}

/** Most records have the same header as the one before. */
let encoded: Header | undefined;
let decoded: Header | undefined;

export function encodeRecord({ value, node, expiresAt }: EntryRecord, isUnconditional = false): Uint8Array {
  if (
    encoded?.node !== node ||
    encoded.expiresAt !== expiresAt ||
    encoded.isUnconditional !== isUnconditional
  ) {
    const fields = [node, expiresAt, FORMAT, ...(isUnconditional ? [1] : [])];
    encoded = {
      line: Buffer.from(JSON.stringify(fields)).toString('latin1'),
      node,
      expiresAt,
      isUnconditional,
    };
  }
  return Buffer.from(`${encoded.line}\n${value.text}`, 'latin1');
}

export function entryOf({ key, bytes, revision }: StoreEngineEntry): MirroredEntry {
  return (
    decodeRecord(bytes, revision) ?? {
      value: new UnreadableValue(key, bytes.length),
      node: '',
      expiresAt: 0,
      revision,
    }
  );
}

/** Undefined if the format is unknown. */
export function decodeRecord(bytes: Uint8Array, revision: number): MirroredEntry | undefined {
  const buffer = bufferOf(bytes);
  const header = readHeader(buffer);
  if (header === undefined) return undefined;
  const text = buffer.toString('latin1', header.line.length + 1);
  if (!isValue(text)) return undefined;
  // Objects that are created by a spread have a hidden class each, and reads take twice as long.
  return { value: new StoreValue(text), node: header.node, expiresAt: header.expiresAt, revision };
}

/** True if the record is known to come from a write without a condition. */
export function isUnconditional(bytes: Uint8Array): boolean {
  return readHeader(bufferOf(bytes))?.isUnconditional ?? false;
}

function bufferOf(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

function readHeader(buffer: Buffer): Header | undefined {
  const end = buffer.indexOf(LINE_END);
  if (end < 0 || end >= HEADER_BYTES_MAX) return undefined;
  const line = buffer.toString('latin1', 0, end);
  if (decoded?.line !== line) decoded = headerOf(line);
  return decoded;
}

function headerOf(line: string): Header | undefined {
  const [node, expiresAt, format = FORMAT, kind] = listOf(Buffer.from(line, 'latin1').toString());
  return format === FORMAT && typeof node === 'string' && isTime(expiresAt)
    ? { line, node, expiresAt, isUnconditional: kind === 1 }
    : undefined;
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
