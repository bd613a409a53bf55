/** What `schedule()` and `cancel()` make of a record. Both are conditional writes, so they are ordered with the claims (Q2, Q4). */
import { emptyRecord, type CronRecord, type ScheduleDefinition, type Timing } from './job-record.js';

/** `cancelled`: no tick starts any more. `running`: neither, and the current run is asked to stop. `absent`: there is no such schedule. */
export type CancelResult = 'cancelled' | 'running' | 'absent';

/** The record with this schedule in place of its own. A pause stays, and a current run ends before the next one begins. */
export function scheduledRecord(
  record: CronRecord | undefined,
  timing: Timing,
  definition: ScheduleDefinition,
  now: number,
): CronRecord {
  const empty = emptyRecord(timing, now);
  const fresh = { ...empty, definition, nextAt: definition.at ?? empty.nextAt ?? null };
  if (record === undefined) return fresh;
  const { run, isCancelled = false, history = [], token = 0 } = record;
  // Applications repeat their schedules at each start. That must not drop a tick that is due.
  if (definition.at === null && record.plan === fresh.plan && !isCancelled) return { ...record, definition };
  const isPaused = record.isPaused && !isCancelled;
  return { ...fresh, isPaused, history, token, run: run?.owner ? { ...run, isReplaced: true } : null };
}

/** The record after a cancellation; null if it can be deleted at once. */
export function cancelledRecord(record: CronRecord): CronRecord | null {
  return record.run?.owner ? { ...record, isCancelled: true } : null;
}
