/** The records of schedules in the index. An open transaction holds up only the writes to its own schedules (Q10). */
import { ClusterError, type CronRecord } from '@nest-cluster/protocol';
import { answerWithin } from '../../../../ports/abort.js';
import type { ScheduleTransaction, ScheduleWrite } from '../../../../ports/schedule-index.js';
import type { RecordStore, WritePurpose, Written } from '../record-store.js';
import { encoded, idOf, type StoredRecord } from '../records.js';
import type { IndexRequests } from './index-requests.js';
import { rowOf, storedOf, unreadableRow } from './rows.js';

/** Delay before a write to a held schedule is tried again, in milliseconds. It doubles with each attempt. */
const HELD_MS = { min: 10, max: 500 };
/** A schedule that this node cannot run leaves the window for this time, in milliseconds. */
const POSTPONED_MS = 30_000;

export class IndexedRecords implements RecordStore {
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
  ): Promise<Written> {
    const { runtime, timeoutMs } = this.requests.settings;
    const [write, register] = this.prepare(key, record, revision);
    const deadline = runtime.mono() + timeoutMs;
    for (let waitMs = HELD_MS.min; ; waitMs = Math.min(2 * waitMs, HELD_MS.max)) {
      const outcome = await this.requests.write(write, purpose === 'call', register);
      if (outcome.type === 'conflict') return { type: 'conflict', register: storedOf(outcome.current) };
      if (outcome.type === 'done') {
        if (purpose === 'call') this.announce(write);
        return { type: 'done', register };
      }
      // A claim that waited would keep a place. The schedule comes back into the window when it is free.
      if (purpose === 'claim') return { type: 'conflict', register: undefined };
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
    await requests.write({ id: found.id, expected: found.revision, row }, false);
  }

  /** Makes one call in a transaction of the application, whose errors pass unchanged. */
  async within<Result>(transaction: object, call: (store: RecordStore) => Promise<Result>): Promise<Result> {
    const { index, settings } = this.requests;
    settings.checkWriter();
    let deadline: AbortSignal | undefined;
    const callWithin = (signal: AbortSignal): Promise<Result> => {
      deadline = signal;
      const access = index.within?.(transaction, signal);
      if (access === undefined) throw noTransactions(settings.engine);
      return call(this.storeIn(access));
    };
    try {
      return await answerWithin(settings.timeoutMs, 'the transaction', callWithin, [], settings.runtime);
    } catch (cause) {
      if (!deadline?.aborted) throw cause;
      throw new ClusterError(
        'CLUSTER_BUSY',
        `the transaction has waited for ${settings.timeoutMs} ms, perhaps for another one that holds the same schedule; roll it back, because the call may still be executed in it`,
        { cause },
      );
    }
  }

  private storeIn(access: ScheduleTransaction): RecordStore {
    const read = async (key: string): Promise<StoredRecord | undefined> =>
      storedOf(await access.read(idOf(key)));
    return {
      read,
      write: async (key, record, revision) => {
        const [write, register] = this.prepare(key, record, revision);
        return (await access.write(write))
          ? { type: 'done', register }
          : { type: 'conflict', register: await read(key) };
      },
    };
  }

  private prepare(
    key: string,
    record: CronRecord | null,
    expected: number | undefined,
  ): readonly [ScheduleWrite, StoredRecord | undefined] {
    const id = idOf(key);
    if (record === null) return [{ id, expected, row: null }, undefined];
    const stored = { value: encoded(record), revision: this.requests.nextRevision(), record };
    return [{ id, expected, row: rowOf(record, stored.revision, stored.value) }, stored];
  }
}

export function noTransactions(backend: string): ClusterError {
  return new ClusterError(
    'CLUSTER_OPTIONS_INVALID',
    `schedules in ${backend} cannot take part in a transaction; set engine (CLUSTER_ENGINE) to the application's PostgreSQL, and schedules: 'indexed' (CLUSTER_SCHEDULES)`,
  );
}
