/**
 * The ticks between a past `startAt` and the call that declares it. They are reported, and do not run: an application may give a past
 * start only to align the ticks, or may make a schedule again whose ticks have run.
 */
import { dropTicks, ticksBetween, type CronRecord } from '@nest-cluster/protocol';
import { describeRecurrence, readFormerInstants } from '../timing/recurrence.js';
import type { ScheduleTimes } from './schedule-options.js';

/** Notes those ticks in `next`, which takes the place of `former`. The node that runs the schedule reports them. */
export function notePastTicks(
  next: CronRecord,
  former: CronRecord | undefined,
  { timing: { schedule }, startAt }: ScheduleTimes,
): CronRecord {
  if (schedule === null || startAt === undefined || next.isPaused) return next;
  const first = schedule.next(startAt - 1);
  if (first > next.upTo || (former && coversStart(former, startAt, first))) return next;
  return dropTicks(next, ticksBetween(schedule, startAt - 1, next.upTo));
}

/** A schedule with the same start or the same tick has run or reported the past ticks already. */
function coversStart(record: CronRecord, startAt: number, first: number): boolean {
  return (
    record.plan.includes(describeRecurrence('', startAt)) ||
    (record.run ?? record.history?.[0])?.scheduledAt === first ||
    readFormerInstants(record)?.next(first - 1) === first
  );
}
