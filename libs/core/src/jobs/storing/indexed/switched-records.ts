/**
 * The switch of the schedules from entries of the store to the index (Q12). It goes one way, and begins with a marker in the store.
 *
 * - A schedule migrates in one atomic step, so it is an entry or a row, and a write to its former location fails.
 * - A node that knows the marker first catches up with the store. It then migrates the entry of a schedule before it touches the row.
 * - The index reports an entry that the copy of a node lacks, as after a fail-over that has undone its migration. That entry migrates first, too.
 * - A node that does not know the marker trusts only entries that its copy has too, because those are older than the marker. After any other
 *   answer it reads the marker.
 * - Such a node can still create an entry. Its copy has the marker when that write returns, so it takes the entry back and writes the row.
 *   If another node is faster, the entry migrates and counts as a call of `schedule()` with its condition.
 */
import {
  ClusterError,
  emptyRecord,
  scheduledRecord,
  timingOf,
  isClaimed,
  type CronRecord,
} from '@nest-cluster/protocol';
import { inBatches } from '../../../support/in-slices.js';
import type { RunRow } from '../../../backend/run-log.js';
import { UNMOVED_REVISION, type IndexedSchedule, type ScheduleRow } from '../../../backend/schedule-index.js';
import { isConditionFailure } from '../../../store/conditional-store.js';
import { bytesOfValue, valueOfBytes } from '../engine-records.js';
import type { RecordListener, RecordStore, WritePurpose, Written } from '../record-store.js';
import {
  decoded,
  encoded,
  idOf,
  isPending,
  isScheduleKey,
  scheduleKeyOf,
  type StoredRecord,
} from '../keys-and-encoding.js';
import { readFormerInstants, readInstants } from '../../timing/recurrence.js';
import { BATCH_MAX, type IndexRequests } from './index-requests.js';
import { rowOf, storedOf, unreadableRow } from './rows.js';
import type { ReservedStore } from '../../../backend/mirrored-store.js';

const MARKER_KEY = 'index:schedules';
/** Releases up to 0.8.0 store this entry with the marker. It looks like a schedule, but is none. */
export const NOTICE_KEY = scheduleKeyOf(
  '(ALL HANDLERS: this cluster keeps its schedules in an index that this node cannot read, so update nest-cluster here)',
  'notice',
);
/** Each failed attempt means that another node has written the schedule, or that a transaction holds it. */
const MIGRATIONS_MAX = 5;

export interface SwitchParts {
  readonly engine: ReservedStore;
  readonly requests: IndexRequests;
  readonly indexed: RecordStore;
  /** Makes the store of the entries, which reports their changes to the given listener. */
  readonly openEntries: (changed: RecordListener) => RecordStore;
  readonly changed: RecordListener;
  readonly switched: () => void;
  readonly now: () => number;
}

export class SwitchedRecords implements RecordStore {
  /** Whether the switch has begun. This stays true if the engine loses the marker. */
  isSwitched = false;
  private readonly former: RecordStore;
  private readonly indexed: RecordStore;
  /** The revisions of the schedules in this node's copy of the store, by key. */
  private readonly entries = new Map<string, number>();
  private hasMarker = false;
  private readonly migrating = new Map<string, Promise<void>>();
  private caughtUp: Promise<void> | undefined;

  constructor(private readonly parts: SwitchParts) {
    parts.engine.reserved.subscribe((key, entry) => {
      if (key !== MARKER_KEY) return;
      this.hasMarker = entry !== undefined;
      if (this.hasMarker) this.switchOver();
    });
    this.former = parts.openEntries((key, stored) => this.takeEntry(key, stored));
    this.indexed = this.migrateOnAccess(parts.indexed);
  }

  /** This node's copy of the store has schedules. */
  get hasEntries(): boolean {
    return this.entries.size > 0;
  }

  async read(key: string): Promise<StoredRecord | undefined> {
    if (!isScheduleKey(key)) return this.former.read(key);
    if (!this.isSwitched) {
      const stored = await this.former.read(key);
      if (await this.isBeforeSwitch(key, stored)) return stored;
    }
    await this.migrateEntry(key);
    return this.indexed.read(key);
  }

  write(
    key: string,
    record: CronRecord | null,
    revision: number | undefined,
    purpose: WritePurpose = 'call',
    runs?: readonly RunRow[],
  ): Promise<Written> {
    const changesRow = this.isSwitched && purpose !== 'call' && (revision ?? 0) > 0 && isScheduleKey(key);
    return changesRow
      ? this.indexed.write(key, record, revision, purpose, runs)
      : this.findAndWrite(key, record, revision, purpose, runs);
  }

  private async findAndWrite(
    key: string,
    record: CronRecord | null,
    revision: number | undefined,
    purpose: WritePurpose,
    runs: readonly RunRow[] | undefined,
  ): Promise<Written> {
    const { indexed } = this;
    const { engine } = this.parts;
    if (!isScheduleKey(key)) return this.former.write(key, record, revision);
    if (!this.isSwitched && !engine.isReady) await this.readMarker();
    const written = this.isSwitched ? undefined : await this.writeEntry(key, record, revision);
    if (written) return written;
    // A claim or a result changes a row, which the index compares itself.
    if (purpose === 'call') await this.migrateEntry(key);
    // The revisions of entries are negative.
    if (revision !== undefined && revision < 0)
      return { type: 'conflict', register: await indexed.read(key) };
    return indexed.write(key, record, revision, purpose, runs);
  }

  /** Asks the engine whether the switch has begun. */
  async readMarker(): Promise<boolean> {
    if (!this.isSwitched && (await this.parts.engine.readReserved(MARKER_KEY))) this.switchOver();
    return this.isSwitched;
  }

  /** Begins the switch, or writes again what the engine has lost. */
  async writeMarker(): Promise<void> {
    if (this.hasMarker) return;
    const empty = emptyRecord({ expression: '', timeZone: 'UTC', schedule: null }, this.parts.now());
    const record = { ...empty, isPaused: true, definition: { id: '', at: empty.upTo, data: '' } };
    await this.parts.engine
      .writeReserved(MARKER_KEY, bytesOfValue(encoded(record)), 'absent')
      .catch((error: unknown) => {
        if (!isConditionFailure(error)) throw error;
      });
  }

  /** Resolves when the index has all schedules. One that cannot migrate does not keep the others back. */
  async migrateAll(): Promise<void> {
    await this.catchUp();
    let failure: { readonly error: unknown } | undefined;
    await inBatches([...this.entries.keys()], BATCH_MAX, this.parts.requests.settings.runtime, (key) =>
      this.migrateEntry(key).catch((error: unknown) => {
        if (error instanceof ClusterError && error.code !== 'CLUSTER_BUSY') throw error;
        failure = { error };
      }),
    );
    if (failure) throw failure.error;
  }

  /** A list of the index is complete after this. A node that may not write can only say that it is not. */
  async awaitMigration(mayWrite: boolean): Promise<void> {
    await (mayWrite ? this.migrateAll() : this.catchUp());
    if (!mayWrite && this.entries.size > 0)
      throw new ClusterError('CLUSTER_BUSY', 'the schedules are moving to the index; try again in a moment');
  }

  /** Resolves when this schedule is no entry any more. */
  async migrateEntry(key: string): Promise<void> {
    await this.catchUp();
    if (this.entries.has(key)) await this.joinMigration(key);
  }

  /** Migrates each entry that the index reports instead of a row, and answers with that row. */
  migrateOnAccess(rows: RecordStore): RecordStore {
    const resolve = async (
      key: string,
      answer: StoredRecord | undefined,
    ): Promise<StoredRecord | undefined> => {
      for (let stored = answer, migrations = 0; migrations < MIGRATIONS_MAX; migrations++) {
        if (stored?.revision !== UNMOVED_REVISION) return stored;
        if (key === NOTICE_KEY) return undefined;
        await this.joinMigration(key);
        stored = await rows.read(key);
      }
      throw cannotMigrate(key);
    };
    return {
      read: async (key) => resolve(key, await rows.read(key)),
      write: async (key, record, revision, purpose, runs) => {
        const written = await rows.write(key, record, revision, purpose, runs);
        return written.type === 'done'
          ? written
          : { ...written, register: await resolve(key, written.register) };
      },
    };
  }

  private joinMigration(key: string): Promise<void> {
    return this.migrating.getOrInsertComputed(key, () =>
      this.keepMigrating(key).finally(() => this.migrating.delete(key)),
    );
  }

  /** Writes the schedule as an entry of the store. Resolves with undefined if the write belongs into the index. */
  private async writeEntry(
    key: string,
    record: CronRecord | null,
    revision: number | undefined,
  ): Promise<Written | undefined> {
    const written = await this.former.write(key, record, revision);
    const { type, register } = written;
    if (type === 'conflict') return (await this.isBeforeSwitch(key, register)) ? written : undefined;
    if (revision !== undefined || register === undefined || (await this.isBeforeSwitch(key, register)))
      return written;
    if ((await this.former.write(key, null, register.revision)).type === 'done') return undefined;
    await this.migrateEntry(key);
    if (!record?.definition?.keepsFirst) return written;
    // The migration has decided the condition. The caller finds its own definition in the row, or the one that was kept.
    const row = await this.indexed.read(key);
    if (row) return { type: 'conflict', register: row };
    throw new ClusterError(
      'CLUSTER_STORE_UNAVAILABLE',
      `${idOf(key)} may have been scheduled, but has ended while the schedules moved to the index; repeat the call if it may run again`,
    );
  }

  private async isBeforeSwitch(key: string, stored: StoredRecord | undefined): Promise<boolean> {
    if (this.isSwitched) return false;
    return (stored !== undefined && this.entries.get(key) === stored.revision) || !(await this.readMarker());
  }

  private takeEntry(key: string, stored: StoredRecord | undefined): void {
    if (key === NOTICE_KEY) return;
    if (!isScheduleKey(key)) return this.parts.changed(key, stored);
    if (stored) this.entries.set(key, stored.revision);
    else this.entries.delete(key);
    if (!this.isSwitched) this.parts.changed(key, stored);
  }

  private switchOver(): void {
    if (this.isSwitched) return;
    this.isSwitched = true;
    for (const key of this.entries.keys()) this.parts.changed(key, undefined);
    this.parts.switched();
  }

  catchUp(): Promise<void> {
    return (this.caughtUp ??= this.parts.engine.catchUp().catch((error: unknown) => {
      this.caughtUp = undefined;
      throw error;
    }));
  }

  private async keepMigrating(key: string): Promise<void> {
    const { engine, requests } = this.parts;
    const id = idOf(key);
    for (let attempt = 0; attempt < MIGRATIONS_MAX; attempt++) {
      const known = this.entries.get(key);
      const [entry, found] = await Promise.all([engine.readReserved(key), requests.read(id)]);
      const current = found?.revision === UNMOVED_REVISION ? undefined : found;
      const row = entry && this.mergeRows(entry.bytes, current);
      if (entry && row && !(await requests.migrate({ id, expected: current?.revision, row, entry })))
        continue;
      if (this.entries.get(key) === known) this.entries.delete(key);
      return;
    }
    throw cannotMigrate(key);
  }

  private mergeRows(bytes: Uint8Array, current: IndexedSchedule | undefined): ScheduleRow {
    const revision = this.parts.requests.nextRevision();
    const value = valueOfBytes(bytes);
    let record: CronRecord | undefined;
    try {
      record = decoded({ value, revision })?.record;
    } catch (error) {
      if (current) throw error;
    }
    if (record?.definition === undefined) return unreadableRow(bytes, revision, 0);
    const former = decoded(storedOf(current))?.record;
    if (former === undefined || (isClaimed(record.run) && !isClaimed(former.run)))
      return rowOf(record, revision, value);
    if (record.definition.keepsFirst && isPending(former)) return rowOf(former, revision);
    const now = this.parts.now();
    return rowOf(
      scheduledRecord(
        former,
        { ...timingOf(record), schedule: readInstants(record) },
        record.definition,
        now,
        readFormerInstants(former),
      ),
      revision,
    );
  }
}

function cannotMigrate(key: string): ClusterError {
  return new ClusterError(
    'CLUSTER_BUSY',
    `${idOf(key)} cannot move to the index while other calls or a transaction hold it; repeat the call or its transaction`,
  );
}
