/** Records as rows of the index. A row has the bytes of an entry, and says when the runner of its handler must look at it. */
import { givenUpAt, type CronRecord } from '@nest-cluster/protocol';
import type { IndexedSchedule, ScheduleRow } from '../../../../ports/schedule-index.js';
import { bytesOfValue, valueOfBytes } from '../engine-records.js';
import { encoded, type StoredRecord } from '../records.js';
import { isFailing } from '../schedule-counts.js';

/** The due time of a row that waits for a call. */
export const NEVER = Number.MAX_SAFE_INTEGER;

export function rowOf(record: CronRecord, revision: number, value = encoded(record)): ScheduleRow {
  const failedAt = givenUpAt(record);
  const state = record.run?.owner ? 'running' : failedAt === undefined ? 'waiting' : 'givenUp';
  const dueAt = Math.min(Math.max(Math.floor(failedAt ?? reviewAt(record)), 0), NEVER) || 0;
  return { revision, state, dueAt, isFailing: isFailing(record), bytes: bytesOfValue(value) };
}

/** A record that this node cannot read keeps its bytes. */
export function unreadableRow(bytes: Uint8Array, revision: number, dueAt: number): ScheduleRow {
  return { revision, state: 'waiting', dueAt, isFailing: true, bytes };
}

export function storedOf(row: IndexedSchedule): StoredRecord;
export function storedOf(row: IndexedSchedule | undefined): StoredRecord | undefined;
export function storedOf(row: IndexedSchedule | undefined): StoredRecord | undefined {
  return row && { value: valueOfBytes(row.bytes), revision: row.revision };
}

/** Until this time, `decide()` only waits. */
function reviewAt({ run, askedAt, isPaused, nextAt, unreported, isCancelled }: CronRecord): number {
  const isAsked = askedAt !== null || (run?.isManual === true && run.attempt === 0);
  if (isAsked || isCancelled || unreported || run?.doneBy) return 0;
  if (isPaused) return NEVER;
  if (run === null) return nextAt ?? 0;
  return run.owner === null ? (run.retryAt ?? Math.min(run.scheduledAt, run.startedAt)) : 0;
}
