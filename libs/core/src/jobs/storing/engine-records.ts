/** The records in the engine that keeps the store. Revisions of the engine are negated, so they differ from those of registers. */
import { STORE_DEFAULTS } from '@nest-cluster/protocol';
import { isValue } from '../../codecs/value-check.js';
import { StoreValue } from '../../codecs/store-value.js';
import type { StoreEngineEntry } from '../../backend/store-engine.js';
import { isConditionFailure } from '../../store/conditional-store.js';
import type { RecordListener, RecordStore, Written } from './record-store.js';
import { encoded, RECORD_SPACES, type StoredRecord } from './keys-and-encoding.js';
import { type ReservedStore, RESERVED_PREFIX } from '../../backend/mirrored-store.js';

/** The store leaves out entries with such a first line, so they are not in its keys, its events or its `clear()`. */
const HEADER = '[null,"job",1]\n';

export class EngineRecords implements RecordStore {
  constructor(
    private readonly engine: ReservedStore,
    changed: RecordListener,
    /** The first parts of the keys whose changes are reported. */
    spaces: readonly string[] = RECORD_SPACES,
  ) {
    engine.reserved.subscribe((key, entry) => {
      if (spaces.some((space) => key.startsWith(`${space}:`))) changed(key, storedOf(entry));
    });
  }

  async read(key: string): Promise<StoredRecord | undefined> {
    return storedOf(await this.engine.readReserved(key));
  }

  async write(key: string, record: object | null, revision: number | undefined): Promise<Written> {
    const value = record && encoded(record);
    const bytes = value === null ? null : bytesOfValue(value);
    try {
      const written = await this.engine.writeReserved(
        key,
        bytes,
        revision === undefined ? 'absent' : -revision,
      );
      return { type: 'done', register: value === null ? undefined : { value, revision: -written } };
    } catch (error) {
      if (!isConditionFailure(error)) throw error;
      return { type: 'conflict', register: await this.read(key) };
    }
  }
}

export function fitsInEngine(key: string): boolean {
  return Buffer.byteLength(RESERVED_PREFIX + key) <= STORE_DEFAULTS.keyBytesMax;
}

export function bytesOfValue(value: string): Uint8Array {
  return Buffer.from(HEADER + value, 'latin1');
}

/** Bytes of another format become a value that is no record, so they are neither run nor replaced. */
export function valueOfBytes(bytes: Uint8Array): string {
  const text = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('latin1');
  const value = text.slice(HEADER.length);
  return text.startsWith(HEADER) && isValue(value) ? value : StoreValue.of(null, 1).text;
}

function storedOf(entry: StoreEngineEntry | undefined): StoredRecord | undefined {
  return entry && { value: valueOfBytes(entry.bytes), revision: -entry.revision };
}
