/** Reads and watches a `CronJob` of the package `cron`, which Nest mounts for each `@Cron()`. */
import { runAwaited } from '../methods/call-origin.js';

export interface NestCronJob {
  readonly cronTime: { readonly source: unknown; readonly timeZone?: string; readonly utcOffset?: number };
  /** `running` before version 4 of `cron`. */
  readonly isActive?: boolean;
  readonly running?: boolean;
  readonly runOnce?: boolean;
  readonly waitForCompletion?: boolean;
  readonly isCallbackRunning?: boolean;
  nextDate(): unknown;
  fireOnTick: () => unknown;
  start: () => void;
  stop: () => unknown;
  setTime: (time: unknown) => void;
}

export const isOn = (job: NestCronJob): boolean => Boolean(job.isActive ?? job.running);

/** Whether the job skips its ticks, and its `stop()` waits. */
export const isBusy = (job: NestCronJob): boolean => Boolean(job.waitForCompletion && job.isCallbackRunning);

/** `act` makes a run of the job. */
export function runAsJob<Result>(job: NestCronJob, act: () => Result): Result {
  return job.waitForCompletion ? runAwaited(act) : act();
}

/**
 * Passes the calls of `fireOnTick()` that the job's own timer makes to `tick`, with a function that completes them. Other calls stay as
 * they are. When that timer expires, the job becomes inactive without `stop()`, starts again unless it has a date, and fires.
 */
export function divertTicks(job: NestCronJob, tick: (fire: () => unknown) => unknown): void {
  const [start, stop, fire] = [job.start.bind(job), job.stop.bind(job), job.fireOnTick.bind(job)];
  let isArmed = isOn(job);
  const hasExpired = (): boolean => isArmed && !isOn(job);
  // The application may have wrapped `fireOnTick()`, and its wrapper may wait or drop the call.
  const divertNext = (): (() => void) => {
    const { fireOnTick } = job;
    const restore = (): void => void (job.fireOnTick = fireOnTick);
    job.fireOnTick = () => (restore(), tick(() => job.fireOnTick()));
    return restore;
  };
  job.start = () => {
    const firesNext = hasExpired() && !job.runOnce;
    // A timer that has missed its time fires within `start()`.
    const restore = divertNext();
    try {
      start();
    } finally {
      restore();
      isArmed = isOn(job);
    }
    if (firesNext) divertNext();
  };
  job.stop = () => ((isArmed = false), stop());
  job.fireOnTick = () => (hasExpired() ? ((isArmed = false), tick(fire)) : fire());
}
