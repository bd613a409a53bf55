/** Records as rows of the index. A row has the bytes of an entry, and says when the runner of its handler must look at it. */
import {
  givenUpAt,
  reviewAtOf,
  waitingSinceOf,
  isClaimed,
  isTakenOver,
  type CronRecord,
} from '@nest-cluster/protocol';
import type { IndexedSchedule, ScheduleRow } from '../../../backend/schedule-index.js';
import { bytesOfValue, valueOfBytes } from '../engine-records.js';
import { decoded, encoded, type StoredRecord } from '../keys-and-encoding.js';
import { isFailing } from '../schedule-counts.js';

/** The due time of a row that waits for a call. */
export const NEVER = Number.MAX_SAFE_INTEGER;

export function rowOf(record: CronRecord, revision: number, value = encoded(record)): ScheduleRow {
  const failedAt = record.report ? undefined : givenUpAt(record);
  const state = isClaimed(record.run) ? 'running' : failedAt === undefined ? 'waiting' : 'givenUp';
  const dueAt = Math.min(Math.max(Math.floor(failedAt ?? sortTimeOf(record)), 0), NEVER) || 0;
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

/** Returns the row with its decoded record, or without it if the record cannot be read. */
export function readableOf(row: IndexedSchedule): StoredRecord {
  const stored = storedOf(row);
  try {
    return { ...stored, ...decoded(stored) };
  } catch {
    return stored;
  }
}

/**
 * Returns the due time by which the row is sorted. 0 stands for what must be seen at once, even during a pause or a run. Other runs are
 * sorted by the tick that follows them.
 */
function sortTimeOf(record: CronRecord): number {
  const { run, isCancelled, isPaused, askedAt, nextAt } = record;
  // A schedule for the time 0 is like any other that is due.
  if (!isClaimed(run)) return Math.max(reviewAtOf(record), Number(askedAt === null && (nextAt ?? 1) <= 0));
  return isCancelled || isPaused || isTakenOver(run, record) || run.doneBy || run.isReplaced
    ? 0
    : waitingSinceOf(record);
}
