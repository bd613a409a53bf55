/** The records of schedules in the index. An open transaction holds up only the writes to its own schedules (Q10). */
import { ClusterError, growingDelay, type CronRecord } from '@nest-cluster/protocol';
import type { RunRow } from '../../../backend/run-log.js';
import type { ScheduleWrite } from '../../../backend/schedule-index.js';
import { ConcurrencyLimit } from '../../../support/concurrency-limit.js';
import type { RecordStore, WritePurpose, Written } from '../record-store.js';
import { encoded, idOf, type StoredRecord } from '../keys-and-encoding.js';
import type { IndexRequests, WriteOutcome } from './index-requests.js';
import { rowOf, storedOf, unreadableRow } from './rows.js';
import type { TransactionCall } from './transaction-call.js';

/** Delay before a write to a held schedule is tried again, in milliseconds. It doubles with each attempt. */
const HELD_MS = { min: 10, max: 500 };
/** So many calls for held schedules are tried again at once, because each slows down the batch that other calls are in. */
const RETRIES_MAX = 16;
/** A schedule that this node cannot run leaves the window for this time, in milliseconds. */
const POSTPONED_MS = 30_000;

export class IndexedRecords implements RecordStore {
  private readonly retries = new ConcurrencyLimit(RETRIES_MAX);

  /** `announce` gets each call that has been written. */
  constructor(
    private readonly requests: IndexRequests,
    private readonly announce: (write: ScheduleWrite) => void,
  ) {}

  async read(key: string): Promise<StoredRecord | undefined> {
    return storedOf(await this.requests.read(idOf(key)));
  }

  async write(
    key: string,
    record: CronRecord | null,
    revision: number | undefined,
    purpose: WritePurpose = 'call',
    runs?: readonly RunRow[],
  ): Promise<Written> {
    const { runtime, timeoutMs } = this.requests.settings;
    const [write, register] = this.prepare(key, record, revision, runs);
    const deadline = runtime.mono() + timeoutMs;
    for (let waits = 0; ; waits++) {
      const send = (): Promise<WriteOutcome> => this.requests.write(write, register);
      const outcome = await (purpose === 'call' && waits > 0 ? this.retries.run(send) : send());
      if (outcome.type === 'conflict') return { type: 'conflict', register: storedOf(outcome.current) };
      if (outcome.type === 'done') {
        if (purpose === 'call') this.announce(write);
        return { type: 'done', register, history: outcome.hasStoredRuns ? 'stored' : undefined };
      }
      // A claim that waited would keep a slot. The schedule comes back into the window when it is free.
      if (purpose === 'claim') return { type: 'conflict', register: undefined };
      if (purpose === 'sweep') return { type: 'conflict', register: undefined, isHeld: true };
      const waitMs = growingDelay(HELD_MS.min, waits, HELD_MS.max);
      if (runtime.mono() + waitMs > deadline)
        throw new ClusterError(
          'CLUSTER_BUSY',
          `an open transaction has held ${write.id} for ${timeoutMs} ms, so nothing was written; inside that transaction, pass it as { transaction }`,
        );
      await new Promise<void>((resolve) => runtime.after(waitMs, resolve));
    }
  }

  /** Keeps a schedule that this node cannot run from filling the window. It stays as it is otherwise, and counts as failing. */
  async postpone(key: string, revision: number, now: number): Promise<void> {
    const { requests } = this;
    const found = await requests.read(idOf(key));
    if (found?.revision !== revision) return;
    const row = unreadableRow(found.bytes, requests.nextRevision(), now + POSTPONED_MS);
    await requests.write({ id: found.id, expected: found.revision, row });
  }

  /** The records as a transaction of the application sees them. */
  storeIn(call: TransactionCall): RecordStore {
    return {
      read: async (key) => storedOf(await call.access.read(idOf(key))),
      write: async (key, record, revision, _purpose, runs) => {
        const [write, register] = this.prepare(key, record, revision);
        const outcome = await call.write(write, record?.definition?.keepsFirst === true);
        if (outcome !== 'done') return { type: 'conflict', register: storedOf(outcome) };
        if (write.row) call.announce(write.id, write.row);
        // Only the transaction itself may store the runs, because it may be rolled back.
        return {
          type: 'done',
          register,
          history: runs && (await call.access.appendRuns?.(runs)) ? 'stored' : 'dropped',
        };
      },
    };
  }

  private prepare(
    key: string,
    record: CronRecord | null,
    expected: number | undefined,
    runs?: readonly RunRow[],
  ): readonly [ScheduleWrite, StoredRecord | undefined] {
    const id = idOf(key);
    if (record === null) return [{ id, expected, row: null, runs }, undefined];
    const stored = { value: encoded(record), revision: this.requests.nextRevision(), record };
    return [{ id, expected, row: rowOf(record, stored.revision, stored.value), runs }, stored];
  }
}
