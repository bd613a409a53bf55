/**
 * The rows of the store on a disk. Every later release must read them.
 *
 *   table   key                bytes
 *   store   that of an entry   for each sibling: origin, counter, time, expiry and size as whole numbers, then the encoded value
 *   clock   that of a record   the record as JSON
 */
import { ClusterError } from '@nest-cluster/protocol';
import type { KeyState, StoredChanges, StoredRecord, StoredState, WireSibling } from '@nest-cluster/protocol';
import type { DiskBatch, DiskRow } from '../../backend/disk.js';
import { ByteReader } from '../../codecs/byte-reader.js';
import { ByteWriter } from '../../codecs/byte-writer.js';
import { maskKey } from '../../support/secret-keys.js';

const TYPES: ReadonlySet<unknown> = new Set<StoredRecord['type']>([
  'origin',
  'alias',
  'ahead',
  'plan',
  'side',
  'seal',
]);

const writer = new ByteWriter();

export function encodeStoreRows({ clear, records, entries }: StoredChanges): DiskBatch[] {
  return [
    { table: 'store', clear, rows: entries.map(({ key, siblings }) => [key, encodeSiblings(siblings)]) },
    {
      table: 'clock',
      clear,
      rows: Array.from(records, ([key, record]) => [key, record && Buffer.from(JSON.stringify(record))]),
    },
  ];
}

/** The entries are decoded while they are read, so they are never in memory twice. */
export function decodeStoreRows(clock: Iterable<DiskRow>, store: Iterable<DiskRow>): StoredState {
  return {
    records: new Map(Array.from(clock, ([key, bytes]) => [key, decodeRecord(key, bytes)])),
    entries: decodeEntries(store),
  };
}

function encodeSiblings(siblings: readonly WireSibling[]): Uint8Array | undefined {
  if (siblings.length === 0) return undefined;
  writer.start();
  for (const { origin, counter, time, expiresAt, value } of siblings) {
    const text = typeof value === 'string' ? value : value.text;
    writer.uint(origin);
    writer.uint(counter);
    writer.uint(time);
    writer.uint(expiresAt);
    writer.uint(text.length);
    writer.latin1(text);
  }
  return writer.finish();
}

function* decodeEntries(rows: Iterable<DiskRow>): Generator<KeyState> {
  for (const [key, bytes] of rows) {
    const reader = new ByteReader(bytes);
    const siblings = [readSibling(reader)];
    while (!reader.isComplete) {
      if (reader.isFailed) throw unreadable(key);
      siblings.push(readSibling(reader));
    }
    yield { key, siblings };
  }
}

function readSibling(reader: ByteReader): WireSibling {
  const origin = reader.uint();
  const counter = reader.uint();
  const time = reader.uint();
  const expiresAt = reader.uint();
  return { origin, counter, value: reader.latin1(reader.uint()), time, expiresAt };
}

/** The disk has verified the bytes, so the type stands for the fields. */
function decodeRecord(key: string, bytes: Uint8Array): StoredRecord {
  try {
    const record = JSON.parse(Buffer.from(bytes).toString()) as StoredRecord;
    if (TYPES.has(record.type)) return record;
  } catch {
    // Reported below.
  }
  throw unreadable(key);
}

function unreadable(key: string): ClusterError {
  return new ClusterError(
    'CLUSTER_DISK_FAILED',
    `the row ${JSON.stringify(maskKey(key))} on the disk has an unknown format; start the release that wrote it, or move the directory aside`,
  );
}
