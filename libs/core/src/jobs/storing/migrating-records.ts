/**
 * The records of a mesh that keeps its store in an engine. Those of jobs with long names are in the registers, and so are those that a
 * cluster of 0.1 has left there, until they have migrated. Schedules are always in the engine.
 *
 * While a register exists, it is the record, and the engine has at most an outdated copy. Only revisions of registers are positive, so
 * each write names the location that it has read.
 */
import { isClaimed, type CronRecord } from '@nest-cluster/protocol';
import type { Decisions } from '../../coordination/decisions.js';
import { EngineRecords, fitsInEngine } from './engine-records.js';
import { RegisterRecords, type RecordListener, type RecordStore, type Written } from './record-store.js';
import { decoded, isScheduleKey, type StoredRecord } from './keys-and-encoding.js';
import type { ReservedStore } from '../../backend/mirrored-store.js';

export class MigratingRecords implements RecordStore {
  readonly registers: RecordStore;
  readonly engine: RecordStore;
  private readonly inRegisters = new Map<string, StoredRecord>();
  /** The records of jobs in the engine. Those of schedules never migrate. */
  private readonly inEngine = new Map<string, StoredRecord>();

  constructor(engine: ReservedStore, decisions: Decisions, changed: RecordListener) {
    const learn = (copy: Map<string, StoredRecord>, key: string, stored: StoredRecord | undefined): void => {
      if (stored) copy.set(key, stored);
      else copy.delete(key);
      changed(key, this.inRegisters.get(key) ?? this.inEngine.get(key));
    };
    this.registers = new RegisterRecords(decisions, (key, stored) => learn(this.inRegisters, key, stored));
    this.engine = new EngineRecords(engine, (key, stored) =>
      isScheduleKey(key) ? changed(key, stored) : learn(this.inEngine, key, stored),
    );
  }

  async read(key: string): Promise<StoredRecord | undefined> {
    return (isScheduleKey(key) ? undefined : await this.registers.read(key)) ?? this.engine.read(key);
  }

  async write(key: string, record: CronRecord | null, revision: number | undefined): Promise<Written> {
    if (isScheduleKey(key)) return this.engine.write(key, record, revision);
    if (revision === undefined) {
      const register = await this.read(key);
      if (register) return { type: 'conflict', register };
      return (fitsInEngine(key) ? this.engine : this.registers).write(key, record, undefined);
    }
    if (revision > 0) {
      const { type, register } = await this.registers.write(key, record, revision);
      return { type, register: register ?? (await this.engine.read(key)) };
    }
    // A claim must be sure that it has the record. A result must not need a leader: all nodes may be shutting down.
    const mustAsk = isClaimed(record?.run) || this.inRegisters.has(key);
    const register = mustAsk ? await this.registers.read(key) : undefined;
    return register ? { type: 'conflict', register } : this.engine.write(key, record, revision);
  }

  /** Migrates the records of jobs to where they belong now. One that changes meanwhile stays until the next call. */
  async migrate(): Promise<void> {
    for (const key of this.inRegisters.keys()) if (fitsInEngine(key)) await this.migrateToEngine(key);
  }

  private async migrateToEngine(key: string): Promise<void> {
    // Read first: if another node completes the migration meanwhile, the write fails.
    const copy = await this.engine.read(key);
    const current = decoded(await this.registers.read(key));
    if (current === undefined) return;
    const { type } = await this.engine.write(key, current.record, copy?.revision);
    if (type === 'done') await this.registers.write(key, null, current.revision);
  }
}
