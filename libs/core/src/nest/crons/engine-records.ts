/**
 * The records in the engine that keeps the store. Nodes of version 0.1 look for those of jobs in the registers, so these are there while
 * such a node is a member. Schedules are always in the engine.
 *
 * While a register exists, it is the record, and the engine has at most an outdated copy. Revisions of the engine are negated, so each
 * write names the place that it has read.
 */
import { STORE_DEFAULTS, type CronRecord } from '@nest-cluster/protocol';
import { isValue, StoreValue } from '../../planes/index.js';
import type { StoreEngineEntry } from '../../ports/store-engine.js';
import type { Decisions } from '../coordination/decisions.js';
import { isConditionFailure } from '../store/conditional-store.js';
import type { MirrorStore } from '../store/engine/mirror-store.js';
import { RESERVED_PREFIX } from '../store/engine/reserved-entries.js';
import { RegisterRecords, type RecordListener, type RecordStore, type Written } from './record-store.js';
import { decoded, encoded, isScheduleKey, RECORD_SPACES, type StoredRecord } from './records.js';

/** Version 0.1 leaves out entries with such a first line, so they are not in its keys, its events or its `clear()`. */
const HEADER = '[null,"job",1]\n';
const ENGINE_PROTOCOL = 6;

export class EngineRecords implements RecordStore {
  private readonly registers: RecordStore;
  private readonly inRegisters = new Map<string, StoredRecord>();
  /** Only those of jobs. */
  private readonly inEngine = new Map<string, StoredRecord>();

  /** `protocol`: the version that all live nodes speak; undefined while that of one is unknown. */
  constructor(
    private readonly engine: MirrorStore,
    decisions: Decisions,
    private readonly protocol: () => number | undefined,
    changed: RecordListener,
  ) {
    const learn = (copy: Map<string, StoredRecord>, key: string, stored: StoredRecord | undefined): void => {
      if (stored) copy.set(key, stored);
      else copy.delete(key);
      changed(key, this.inRegisters.get(key) ?? this.inEngine.get(key));
    };
    this.registers = new RegisterRecords(decisions, (key, stored) => learn(this.inRegisters, key, stored));
    engine.reserved.subscribe((key, entry) => {
      if (isScheduleKey(key)) changed(key, storedOf(entry));
      else if (RECORD_SPACES.some((space) => key.startsWith(`${space}:`)))
        learn(this.inEngine, key, storedOf(entry));
    });
  }

  private get hasOldNodes(): boolean {
    return (this.protocol() ?? Infinity) < ENGINE_PROTOCOL;
  }

  async read(key: string): Promise<StoredRecord | undefined> {
    return (isScheduleKey(key) ? undefined : await this.registers.read(key)) ?? this.readEngine(key);
  }

  async write(key: string, record: CronRecord | null, revision: number | undefined): Promise<Written> {
    if (isScheduleKey(key)) return this.writeEngine(key, record, revision);
    if (revision === undefined) {
      const register = await this.read(key);
      if (register) return { type: 'conflict', register };
      return this.belongsInEngine(key)
        ? this.writeEngine(key, record, undefined)
        : this.registers.write(key, record, undefined);
    }
    if (revision > 0) {
      const { type, register } = await this.registers.write(key, record, revision);
      return { type, register: register ?? (await this.readEngine(key)) };
    }
    if (this.hasOldNodes) await this.moveToRegisters(key);
    // A claim must be sure that it has the record. A result must not need a leader: all nodes may be shutting down.
    const mustAsk = Boolean(record?.run?.owner) || this.hasOldNodes || this.inRegisters.has(key);
    const register = mustAsk ? await this.registers.read(key) : undefined;
    return register ? { type: 'conflict', register } : this.writeEngine(key, record, revision);
  }

  /** Moves the records of jobs to where they belong now. One that changes meanwhile stays until the next call. */
  async move(): Promise<void> {
    for (const key of this.inRegisters.keys()) if (this.belongsInEngine(key)) await this.moveToEngine(key);
    for (const key of this.inEngine.keys())
      if (this.hasOldNodes && !this.inRegisters.has(key)) await this.moveToRegisters(key);
  }

  private belongsInEngine(key: string): boolean {
    return fits(key) && (this.protocol() ?? 0) >= ENGINE_PROTOCOL;
  }

  private async moveToEngine(key: string): Promise<void> {
    // Read first: if another node completes the move meanwhile, the write fails.
    const copy = await this.readEngine(key);
    const current = decoded(await this.registers.read(key));
    if (current === undefined) return;
    const { type } = await this.writeEngine(key, current.record, copy?.revision);
    if (type === 'done') await this.registers.write(key, null, current.revision);
  }

  private async moveToRegisters(key: string): Promise<void> {
    const current = decoded(await this.readEngine(key));
    if (current === undefined) return;
    // The new revision stops the writes that are under way.
    const { type } = await this.writeEngine(key, current.record, current.revision);
    if (type === 'done') await this.registers.write(key, current.record, undefined);
  }

  private async readEngine(key: string): Promise<StoredRecord | undefined> {
    return fits(key) ? storedOf(await this.engine.readReserved(key)) : undefined;
  }

  private async writeEngine(
    key: string,
    record: CronRecord | null,
    revision: number | undefined,
  ): Promise<Written> {
    const value = record && encoded(record);
    const bytes = value === null ? null : Buffer.from(HEADER + value, 'latin1');
    try {
      const written = await this.engine.writeReserved(
        key,
        bytes,
        revision === undefined ? 'absent' : -revision,
      );
      return { type: 'done', register: value === null ? undefined : { value, revision: -written } };
    } catch (error) {
      if (!isConditionFailure(error)) throw error;
      return { type: 'conflict', register: await this.readEngine(key) };
    }
  }
}

function fits(key: string): boolean {
  return Buffer.byteLength(RESERVED_PREFIX + key) <= STORE_DEFAULTS.keyBytesMax;
}

/** Bytes of another format become a value that is no record, so they are neither run nor replaced. */
function storedOf(entry: StoreEngineEntry | undefined): StoredRecord | undefined {
  if (entry === undefined) return undefined;
  const text = Buffer.from(entry.bytes).toString('latin1');
  const value = text.slice(HEADER.length);
  return {
    value: text.startsWith(HEADER) && isValue(value) ? value : StoreValue.of(null, 1).text,
    revision: -entry.revision,
  };
}
