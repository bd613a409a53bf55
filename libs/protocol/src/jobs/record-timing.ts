/** Keeps a record in step with the times of its job or schedule: when it is new, and when they change. */
import type { Instants } from './cron-instants.js';
import type { CronRecord, JobPlan } from './cron-record.js';
import { dropTicks, ticksBetween, withDueTicks } from './pending-ticks.js';

/** The part of a plan that says when the ticks are. */
export type Timing = Pick<JobPlan, 'expression' | 'timeZone' | 'schedule'>;

/** The record of a job that has not run yet. */
export function emptyRecord(plan: Timing, now: number): CronRecord {
  return {
    plan: textOf(plan),
    upTo: now,
    nextAt: nextAfter(plan.schedule, now),
    isPaused: false,
    askedAt: null,
    run: null,
    last: null,
    succeededAt: null,
    missed: 0,
  };
}

/** Whether the record belongs to this expression and time zone. */
export function hasPlan(record: CronRecord, timing: Timing): boolean {
  return record.plan === textOf(timing);
}

/** The expression and the time zone that the record belongs to. */
export function timingOf({ plan }: CronRecord): Omit<Timing, 'schedule'> {
  const end = plan.lastIndexOf(' ');
  return { expression: plan.slice(0, end), timeZone: plan.slice(end + 1) };
}

/** Returns the record of a job that was switched off until now. `instants`: those of the record's own expression. */
export function switchOn(record: CronRecord, instants: Instants, now: number): CronRecord {
  return withNewPlan({ ...timingOf(record), schedule: instants }, record, now);
}

/** Returns the record of a job that has another expression now, or is enabled again. */
export function withNewPlan(
  plan: Timing & Pick<JobPlan, 'former'>,
  { disabledAt = Infinity, ...record }: CronRecord,
  now: number,
): CronRecord {
  const isSamePlan = hasPlan(record, plan);
  // A stored record may say this: 0.2 has run the job since, and did not know the field.
  const until = disabledAt < record.upTo ? now : Math.min(disabledAt, now);
  if (isSamePlan && until === now) return record;
  const upTo = Math.max(record.upTo, now);
  const next = { ...record, plan: textOf(plan), upTo, nextAt: nextAfter(plan.schedule, upTo) };
  const former = isSamePlan ? plan.schedule : plan.former;
  const noted = former && !record.isPaused ? dropTicks(next, ticksBetween(former, until, now)) : next;
  return withDueTicks(noted, record, [former, plan.schedule], until);
}

export function nextAfter(schedule: Instants | null, after: number): number | null {
  const next = schedule?.next(after) ?? Infinity;
  return next === Infinity ? null : next;
}

export function textOf({ expression, timeZone }: Timing): string {
  return `${expression} ${timeZone}`;
}
