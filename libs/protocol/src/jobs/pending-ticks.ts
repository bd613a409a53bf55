/**
 * When the work of a record is due, and what becomes of its due ticks when its times change. A tick runs, or passes `dropTicks`, so that
 * none is lost without a report (C4).
 */
import type { CronRecord, JobChange, Missed } from './cron-record.js';
import type { Instants } from './cron-instants.js';
import { hasDelay, isReleased, isUnbegunRequest } from './states.js';

/** More missed ticks are not counted, because it takes time to find each. */
export const MISSED_COUNT_MAX = 100;

/** When the next tick, attempt or manual run of a record is or was due. During a run, that is the one which follows it. */
export function dueAtOf({ run, askedAt, isPaused, nextAt }: CronRecord): number {
  const waiting = run && isReleased(run) ? run : undefined;
  const attemptAt = waiting && (waiting.retryAt ?? Math.min(waiting.scheduledAt, waiting.startedAt));
  const isHeld = isPaused && !(waiting && isUnbegunRequest(waiting));
  return Math.min(isHeld ? Infinity : (attemptAt ?? nextAt ?? Infinity), askedAt ?? Infinity);
}

/** Since when the due work of a record has waited. It cannot have waited before it was recorded, or before the last run had ended. */
export function waitingSinceOf(record: CronRecord): number {
  const resumedAt = Math.min(record.run?.postponedTo ?? 0, record.run?.startedAt ?? 0);
  return Math.max(dueAtOf(record), record.upTo, record.history?.[0]?.endedAt ?? 0, resumedAt);
}

/** Until this time, `decide()` only waits. It is 0 for a manual run, and for a record that needs a write or a look at its owner. */
export function reviewAtOf(record: CronRecord): number {
  const { run, askedAt, isPaused, nextAt, unreported, isCancelled } = record;
  if (unreported || record.report) return 0;
  if (askedAt !== null || isCancelled || run?.doneBy || (run && isUnbegunRequest(run))) return 0;
  const isUndated = run === null ? typeof nextAt !== 'number' : !isReleased(run);
  return isUndated && !isPaused ? 0 : dueAtOf(record);
}

/** Manual and interrupted runs go before a backlog. Only `decide()` finds out whether the owner of a run is down. */
export function isUrgent({ run, askedAt }: CronRecord): boolean {
  return askedAt !== null || (run !== null && (isUnbegunRequest(run) || !hasDelay(run)));
}

/** Notes ticks that will not run. The node that runs the record reports them. */
export function dropTicks(record: CronRecord, ticks: Missed): CronRecord {
  return ticks.count === 0 ? record : { ...record, unreported: addTicks(record.unreported, ticks) };
}

/** The application has asked for a pause, so its ticks are noted apart from the missed ones, which cause events. */
export function notePausedTicks(record: CronRecord, ticks: Missed | null | undefined): CronRecord {
  return ticks?.count ? { ...record, pausedTicks: addTicks(record.pausedTicks, ticks) } : record;
}

/** Both counts of ticks as one. */
export function addTicks(
  known: Missed | undefined,
  { count, since }: Missed,
  max = MISSED_COUNT_MAX,
): Missed {
  return { count: Math.min((known?.count ?? 0) + count, max), since: Math.min(known?.since ?? since, since) };
}

/** The write with which the deciding node reports the dropped ticks. */
export function reportTicks(record: CronRecord): JobChange & { readonly record: CronRecord } {
  if (record.unreported === undefined) return { type: 'write', record };
  const { unreported: missed, ...rest } = record;
  return { type: 'write', record: { ...rest, missed: rest.missed + missed.count }, missed };
}

/** The instants after one time, up to and including another. */
export function ticksBetween(instants: Instants, after: number, until: number): Missed {
  return {
    count: instants.count(after, Math.floor(until) + 1, MISSED_COUNT_MAX),
    since: instants.next(after),
  };
}

/** The expression or interval and the time zone, without a start and an end. */
function seriesOf({ plan }: CronRecord): string {
  return plan.replace(/ (from|until) \S+/g, '');
}

/** Whether this time is one of the instants. */
export function hasTick(instants: Instants | null, at: number): boolean {
  return instants?.next(at - 1) === at;
}

/**
 * `next` takes the place of `record`, whose instants were `former`. The ticks that were due until this time stay due if the new instants
 * have just those. Otherwise the latest one still runs if they have it, and the others are dropped.
 */
export function withDueTicks(
  next: CronRecord,
  record: CronRecord,
  [former, instants]: readonly [Instants | null | undefined, Instants | null],
  until: number,
): CronRecord {
  if (!former || record.isCancelled) return next;
  const { upTo } = record;
  const { count, since } = ticksBetween(former, upTo, until);
  if (count === 0) return next;
  if (record.isPaused) return notePausedTicks(next, { count, since });
  const last = former.last(since, until);
  if (instants === null || !hasTick(instants, last)) return dropTicks(next, { count, since });
  const skipped = ticksBetween(instants, upTo, next.upTo);
  // A long backlog is not counted to its end, so its ticks are known to match only if nothing but the dates has changed.
  const isComparable =
    count < MISSED_COUNT_MAX || (seriesOf(record) === seriesOf(next) && instants.next(last) > next.upTo);
  if (isComparable && skipped.count === count && skipped.since === since)
    return { ...next, upTo, nextAt: since };
  const earlier = { count: former.count(upTo, last, MISSED_COUNT_MAX), since };
  if (last > next.upTo) return dropTicks(next, earlier);
  if (next.run !== null) return dropTicks(next, { count, since });
  const tick = { scheduledAt: last, isManual: false, missed: 0, attempt: 0 };
  return dropTicks({ ...next, run: { ...tick, node: '', owner: null, startedAt: next.upTo } }, earlier);
}
