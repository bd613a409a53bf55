/** Translates the times of Nest's `CronJob` into those of a job of the cluster. */
import { zoneOfOffset } from '../jobs/timing/cron-expression.js';
import { describeRecurrence } from '../jobs/timing/recurrence.js';
import type { NestCronJob } from '../host/nest-cron-job.js';
import type { TimerTimes } from './timer-job.js';

/** A date is an interval whose second tick never comes. */
const NEVER_MS = 1e13;

export function readTimes(job: NestCronJob): TimerTimes {
  const { source, timeZone, utcOffset } = job.cronTime;
  // A job that has once had a date stops after its next tick, whatever its time is now.
  const once = (): string =>
    describeRecurrence(NEVER_MS, Number(typeof source === 'string' ? job.nextDate() : source));
  return {
    expression: typeof source === 'string' && !job.runOnce ? source : once(),
    timeZone:
      typeof utcOffset === 'number'
        ? zoneOfOffset(utcOffset)
        : (timeZone ?? Intl.DateTimeFormat().resolvedOptions().timeZone),
  };
}
