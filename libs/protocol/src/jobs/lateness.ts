/** Whether a tick is too late for its next attempt (C12, C16). `isTooLate` decides that; `restartLateness` says from when it counts. */
import type { StoredRun, JobPlan } from './cron-record.js';
import { hasBegun, hasDelay, isRecurring, wasPostponed } from './states.js';

/** Most runs of one tick, unless the plan has another limit. */
export const ATTEMPTS = 5;
/** The threshold of `missed: 'skip'`, in milliseconds. */
export const ON_TIME_MS = 1_000;

/** A tick that no node has claimed has only its `scheduledAt`. */
export function isTooLate(
  plan: JobPlan,
  tick: Pick<StoredRun, 'scheduledAt'> & Partial<StoredRun>,
  now: number,
): boolean {
  const { lateMs, missed, backoffMs, attempts = ATTEMPTS } = plan;
  const { scheduledAt, lateFrom = scheduledAt, postponedAt, lateWaits = 0 } = tick;
  if (tick.isManual) return false;
  const isPastThreshold = lateMs !== undefined && lateFrom !== null && lateFrom < now - lateMs;
  // Only a threshold that the application has set ends the repetitions of a tick.
  if (hasBegun(tick)) return isPastThreshold && lateMs > (backoffMs ?? 0);
  if (!isRecurring(plan)) return false;
  if (!wasPostponed(tick) && !hasDelay(tick)) return scheduledAt < findOldestTick(plan, now);
  if (lateMs !== undefined) return isPastThreshold || lateWaits >= attempts;
  if (missed !== 'skip' || postponedAt === undefined) return false;
  // `skip` does not end the retries of a tick that was claimed in time, so a method with retries keeps that tick until the next one.
  return backoffMs === undefined || plan.schedule.next(postponedAt) <= now;
}

/** The earliest time of a tick that may still be claimed for the first time. */
export function findOldestTick({ missed, lateMs }: JobPlan, now: number): number {
  return now - (lateMs ?? (missed === 'skip' ? ON_TIME_MS : Infinity));
}

/** The run after its first failure or refusal. A threshold that ends before the first retry does not apply. */
export function restartLateness(
  { lateMs = Infinity }: JobPlan,
  run: StoredRun,
  retryAt = -Infinity,
): StoredRun {
  const { scheduledAt, startedAt, lateFrom = scheduledAt } = run;
  if (lateFrom === null) return run;
  const delayMs = startedAt - lateFrom;
  if (retryAt - (delayMs > ON_TIME_MS ? startedAt : lateFrom) >= lateMs) return { ...run, lateFrom: null };
  // The run has begun beyond the threshold, because it has waited for a slot, or because it runs however late it is.
  return delayMs > lateMs ? { ...run, lateFrom: startedAt } : run;
}
