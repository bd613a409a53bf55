/** The records of an engine as conditional entries: requests with deadlines, errors for applications, and the versions that this node saw last. */
import { LRUCache } from 'lru-cache';
import { ClusterError, WEB_SESSION_PREFIX } from '@nest-cluster/protocol';
import { isValue } from '../../codecs/value-check.js';
import { StoreValue } from '../../codecs/store-value.js';
import type { EngineRecords, EngineRecordWrite } from '../../backend/engine-records.js';
import type { Runtime } from '../../support/runtime.js';
import type { CurrentEntry } from '../../backend/store-provider.js';
import type { Refusals } from '../../backend/refusals.js';
import type { EngineRequests } from '../../backend/mirrored-store.js';

/** A request reads its session and saves it a moment later. The records of so many bytes are remembered, to save a second read. */
const SEEN_BYTES_MAX = 4 * 1_024 * 1_024;
/** Estimated memory of a record besides its value, in bytes. */
const RECORD_BYTES = 150;
/** The first byte of a record. */
const FORMAT = '1';

export interface StoredRecord {
  readonly value: StoreValue;
  readonly version: number;
  /** Wall clock of this node, in milliseconds. */
  readonly expiresAt: number;
}

export class RecordTable {
  /** It only spares reads, because the engine compares the version of each write. */
  private readonly seen = new LRUCache<string, StoredRecord>({
    maxSize: SEEN_BYTES_MAX,
    sizeCalculation: ({ value }) => sizeOf(value),
  });

  constructor(
    private readonly engine: EngineRecords,
    private readonly requests: EngineRequests,
    private readonly refusals: Refusals,
    private readonly runtime: Runtime,
  ) {}

  peekRecord(key: string): StoredRecord | undefined {
    return this.seen.get(key);
  }

  async readRecord(key: string): Promise<StoredRecord | undefined> {
    const record = await this.fetchRecord(key);
    this.seen.set(key, record);
    return record;
  }

  /** Like `readRecord`, for a listing, whose records would push those of requests out of the memory. */
  async fetchRecord(key: string): Promise<StoredRecord | undefined> {
    const found = await this.requests.read((signal) =>
      this.refusals.watch(this.engine.read(hashOf(key), signal)),
    );
    if (found === undefined) return undefined;
    const bytes = Buffer.from(found.bytes.buffer, found.bytes.byteOffset, found.bytes.byteLength);
    const text = bytes.toString('latin1', 1);
    if (bytes.toString('latin1', 0, 1) !== FORMAT || !isValue(text))
      throw new ClusterError(
        'CLUSTER_ENTRY_UNREADABLE',
        `${key} has a format that this version does not know; update this node`,
      );
    return {
      value: new StoreValue(text),
      version: found.version,
      expiresAt: this.runtime.wall() + found.ttlMs,
    };
  }

  /** Resolves with the new version, or with undefined after a conflict. */
  async writeRecord(
    key: string,
    value: StoreValue,
    write: Pick<EngineRecordWrite, 'ttlMs' | 'expected' | 'isEssential'>,
  ): Promise<number | undefined> {
    const expiresAt = this.runtime.wall() + write.ttlMs;
    const bytes = Buffer.from(FORMAT + value.text, 'latin1');
    const version = await this.requests.read(
      (signal) => this.refusals.watchWrite(this.engine.write({ key: hashOf(key), bytes, ...write }, signal)),
      'a session may have been written',
    );
    if (version === 'full') {
      this.refusals.report('its memory is full; give it more, or let sessions end sooner');
      throw new ClusterError(
        'CLUSTER_STORE_FULL',
        'nothing was written, because the memory of the engine is full',
      );
    }
    if (version === 'conflict') return undefined;
    if (!write.isEssential) this.refusals.noteRoom();
    this.seen.set(key, write.ttlMs > 0 ? { value, version, expiresAt } : undefined);
    return version;
  }

  measureBytes(): Promise<number> {
    return this.requests.read((signal) => this.refusals.watch(this.engine.measure(signal)));
  }

  /** Yields each key once. */
  async *listKeys(): AsyncGenerator<readonly string[]> {
    const listed = new Set<string>();
    let cursor: string | undefined;
    do {
      const page = await this.requests.read((signal) => this.engine.list(cursor, signal));
      const keys = page.keys.filter((key) => !listed.has(key) && listed.add(key));
      yield keys.map((key) => WEB_SESSION_PREFIX + key);
      cursor = page.cursor;
    } while (cursor !== undefined);
  }
}

export function sizeOf(value: StoreValue): number {
  return RECORD_BYTES + value.byteLength;
}

export function entryOf(record: StoredRecord | undefined): CurrentEntry<unknown> {
  return record === undefined
    ? { value: undefined, revision: 'absent' }
    : { value: record.value.copy(), revision: record.version, expiresAt: record.expiresAt };
}

/** True if the key is that of a session, which a record can hold. */
export function isRecordKey(key: string): boolean {
  return key.startsWith(WEB_SESSION_PREFIX) && /^[\w-]{43}$/.test(hashOf(key));
}

function hashOf(key: string): string {
  return key.slice(WEB_SESSION_PREFIX.length);
}
