/** Whether a run has a successor, whose writes it must not overwrite (X8). */
import type { CronRecord, StoredRun } from './cron-record.js';
import { definitionOfRun } from './states.js';

/** Whether the record shows that a later attempt of the tick of this claim has begun. The record may be older than the claim. */
export function showsLaterAttempt({ run, history = [] }: CronRecord, claim: StoredRun): boolean {
  // Neither field is enough: clocks differ, and a manual run counts its attempts anew.
  return [...(run ? [run] : []), ...history].some(({ scheduledAt, attempt, startedAt }) => {
    const [attempts, ms] = [(attempt ?? 0) - claim.attempt, (startedAt ?? 0) - claim.startedAt];
    return scheduledAt === claim.scheduledAt && attempts >= 0 && ms >= 0 && attempts + ms > 0;
  });
}

/**
 * Like `showsLaterAttempt` for the record as it is stored now. `claimed` is the record with the claim. A successor may have left no trace
 * of the tick: the history is short, and the end of its only tick deletes a schedule.
 */
export function hasLaterAttempt(
  current: CronRecord | undefined,
  claimed: CronRecord,
  claim: StoredRun,
): boolean {
  if (current === undefined) return claimed.definition !== undefined;
  const attempts = [...(current.run ? [current.run] : []), ...(current.history ?? [])];
  if (attempts.some(({ scheduledAt }) => scheduledAt === claim.scheduledAt))
    return showsLaterAttempt(current, claim);
  const isAnother = current.definition?.id !== definitionOfRun(claimed)?.id;
  return isAnother || attempts.some(({ startedAt }) => (startedAt ?? 0) > claim.startedAt);
}
