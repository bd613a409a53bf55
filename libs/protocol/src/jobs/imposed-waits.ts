/**
 * A wait that the cluster imposes costs a tick no attempt, and does not count for the default threshold (C16). A tick waits like that for
 * the lock, permit or rate limit of its method, behind a backlog, and in maintenance mode. A `threshold` or `missed: 'skip'`
 * that the application has set still applies.
 */
import type { CronRun, ImposedWait, JobPlan, RunEnd } from './cron-record.js';

/** The default threshold, in milliseconds. */
export const LATE_MAX_MS = 86_400_000;
/** The threshold of `missed: 'skip'`, in milliseconds. */
export const ON_TIME_MS = 1_000;

/** Ticks before the returned time do not begin. */
export function findOldestTick({ missed, lateMs, waits }: JobPlan, now: number): number {
  if (lateMs !== undefined || missed === 'skip') return now - (lateMs ?? ON_TIME_MS);
  let [leftMs, at] = [LATE_MAX_MS, now];
  for (const { since, until } of waits?.toSorted((one, other) => other.until - one.until) ?? []) {
    const countedMs = Math.max(0, at - until);
    if (countedMs > leftMs) break;
    leftMs -= countedMs;
    at = Math.min(at, since);
  }
  return at - leftMs;
}

/** A restart interrupts a wait, so a new one continues the stored one while the ticks of the stored wait can still be in time. */
export function joinWaits(stored: ImposedWait | undefined, wait: ImposedWait): ImposedWait {
  if (stored === undefined || stored.until < wait.since - LATE_MAX_MS) return wait;
  return { since: Math.min(stored.since, wait.since), until: wait.until };
}

/** The run after its node has given up the claim without calling the method. Earlier releases take it for a retry that waits. */
export function postponeRun(
  run: CronRun,
  { endedAt, refusedForMs }: Pick<RunEnd, 'endedAt' | 'refusedForMs'>,
  plan?: JobPlan,
): CronRun {
  const { startedAt, lateFrom = run.scheduledAt } = run;
  const next = { ...run, owner: null, attempt: run.attempt - 1, retryAt: endedAt + (refusedForMs ?? 0) };
  // Its node stops or has lost the job, so it is late only from now on, like any run that moves.
  if (refusedForMs === undefined) return { ...next, lateFrom: lateFrom === null ? null : endedAt };
  if (run.postponedAt !== undefined) return next;
  const hasWaitedForSlot = lateFrom !== null && startedAt - lateFrom > (plan?.lateMs ?? Infinity);
  return { ...next, postponedAt: startedAt, ...(hasWaitedForSlot && { lateFrom: startedAt }) };
}

/** Whether the options of the application drop this tick, which was postponed before its first attempt. */
export function isPostponedTooLong(plan: JobPlan, run: CronRun, now: number): boolean {
  const { schedule, lateMs, missed, backoffMs } = plan;
  if (schedule === null || run.isManual) return false;
  if (lateMs !== undefined) return (run.lateFrom ?? run.scheduledAt) < now - lateMs;
  if (missed !== 'skip' || run.postponedAt === undefined) return false;
  // `skip` does not end the retries of a tick that was claimed in time, so a method with retries keeps that tick until the next one.
  return backoffMs === undefined || schedule.next(run.postponedAt) <= now;
}

/** Whether the method of this run cannot have begun. The note names its owner, because earlier releases copy it into their own claims. */
export function hasWaitNote({ owner, waitingOwner }: CronRun): boolean {
  return owner === waitingOwner;
}
