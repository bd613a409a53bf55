/**
 * The records of jobs whose name is too long for a key of the engine. The engine keeps them under a hash. All other records pass through.
 */
import { hash } from 'node:crypto';
import type { CronRecord } from '@nest-cluster/protocol';
import { StoreValue } from '../../codecs/store-value.js';
import { repeatOnConflict } from '../../support/repeat-on-conflict.js';
import { isRecord } from '../../support/unknown-value.js';
import { EngineRecords, fitsInEngine } from './engine-records.js';
import type { RecordListener, RecordStore, Written } from './record-store.js';
import { decoded, RECORD_SPACES, type StoredRecord } from './keys-and-encoding.js';
import type { ReservedStore } from '../../backend/mirrored-store.js';

const HASHED = 'long-cron';

/**
 * Stores the records for nodes that talk only to an engine. Such a record contains its own key, so that nodes without the job can show it.
 */
export class HashedRecords implements RecordStore {
  private readonly engine: RecordStore;
  /** The keys of the records that exist, by their hashed keys. */
  private readonly keys = new Map<string, string>();

  constructor(engine: ReservedStore, changed: RecordListener) {
    const learn: RecordListener = (key, stored) => {
      if (!key.startsWith(`${HASHED}:`)) return changed(key, stored);
      const value = stored && new StoreValue(stored.value).peek();
      const full = isRecord(value) && typeof value['key'] === 'string' ? value['key'] : this.keys.get(key);
      if (full === undefined) return;
      if (stored) this.keys.set(key, full);
      else this.keys.delete(key);
      changed(full, stored);
    };
    this.engine = new EngineRecords(engine, learn, [...RECORD_SPACES, HASHED]);
  }

  read(key: string): Promise<StoredRecord | undefined> {
    return this.engine.read(fitsInEngine(key) ? key : hashKey(key));
  }

  write(key: string, record: CronRecord | null, revision: number | undefined): Promise<Written> {
    if (fitsInEngine(key)) return this.engine.write(key, record, revision);
    const keyed = record && { ...record, key };
    return this.engine.write(hashKey(key), keyed, revision);
  }
}

/**
 * Stores the records for a mesh. The record is in a register. The engine keeps a copy, which restores
 * the register after a stop of all nodes.
 */
export class LongNameRecords implements RecordStore {
  constructor(
    private readonly others: RecordStore,
    private readonly registers: RecordStore,
    private readonly engine: RecordStore,
  ) {}

  read(key: string): Promise<StoredRecord | undefined> {
    return fitsInEngine(key) ? this.others.read(key) : this.readOrRestore(key);
  }

  write(key: string, record: CronRecord | null, revision: number | undefined): Promise<Written> {
    return fitsInEngine(key)
      ? this.others.write(key, record, revision)
      : this.writeBoth(key, record, revision);
  }

  private async readOrRestore(key: string): Promise<StoredRecord | undefined> {
    const register = await this.registers.read(key);
    const copy = register ? undefined : decoded(await this.engine.read(hashKey(key)));
    return copy ? (await this.registers.write(key, copy.record, undefined)).register : register;
  }

  private async writeBoth(
    key: string,
    record: CronRecord | null,
    revision: number | undefined,
  ): Promise<Written> {
    const register = revision === undefined ? await this.readOrRestore(key) : undefined;
    if (register) return { type: 'conflict', register };
    const written = await this.registers.write(key, record, revision);
    if (written.type === 'done') await this.saveCopy(key);
    return written;
  }

  /** The copy is read first, so a node with an older register loses the race. Each conflict means that another node has saved one. */
  private async saveCopy(key: string): Promise<void> {
    await repeatOnConflict(Infinity, await this.engine.read(hashKey(key)), async (copy) => {
      const record = decoded(await this.registers.read(key))?.record ?? null;
      if (record === null && copy === undefined) return undefined;
      return this.engine.write(hashKey(key), record, copy?.revision);
    });
  }
}

function hashKey(key: string): string {
  return `${HASHED}:${hash('sha256', key)}`;
}
