/** Reads a `CronJob` of the package `cron`, which Nest mounts for each `@Cron()`. */
import { zoneOfOffset } from '../crons/timing/cron-expression.js';
import { describeRecurrence } from '../crons/timing/recurrence.js';
import type { Timer } from './timer-jobs.js';

/** A date is an interval whose second tick never comes. */
const NEVER_MS = 1e13;

export interface NestCronJob {
  readonly cronTime: { readonly source: unknown; readonly timeZone?: string; readonly utcOffset?: number };
  /** `running` before version 4 of `cron`. */
  readonly isActive?: boolean;
  readonly running?: boolean;
  readonly runOnce?: boolean;
  lastExecution?: Date | null;
  fireOnTick(): unknown;
  start(): void;
  setTime(time: unknown): void;
}

export function readTiming({ cronTime }: NestCronJob): Pick<Timer, 'expression' | 'timeZone'> {
  const { source, timeZone, utcOffset } = cronTime;
  return {
    expression: typeof source === 'string' ? source : describeRecurrence(NEVER_MS, Number(source)),
    timeZone:
      typeof utcOffset === 'number'
        ? zoneOfOffset(utcOffset)
        : (timeZone ?? Intl.DateTimeFormat().resolvedOptions().timeZone),
  };
}

/**
 * Returns a function that says whether the latest `fireOnTick()` came from the application. The timer sets `lastExecution` once for each
 * of its own calls. A comparison of dates would not do, because a late timer sets two dates before it makes its two calls.
 */
export function watchFiring(job: NestCronJob): () => boolean {
  const fire = job.fireOnTick.bind(job);
  let [last, due, isSameTurn, isAsked] = [job.lastExecution, 0, false, false];
  Object.defineProperty(job, 'lastExecution', {
    get: () => last,
    set: (date: Date) => {
      last = date;
      // The application may have wrapped `fireOnTick()`, and dropped the calls of earlier ticks.
      due = isSameTurn ? due + 1 : 1;
      isSameTurn = true;
      void Promise.resolve().then(() => (isSameTurn = false));
    },
  });
  job.fireOnTick = () => {
    isAsked = due === 0;
    if (!isAsked) due--;
    return fire();
  };
  return () => isAsked;
}
