/** What to use in place of an option of Bull or BullMQ. The nearest of our own names would mislead, as `at` does for `attempts`. */
import type { Hints } from '../../options/call-options.js';

/** Each row has names of options, separated by spaces, and their hint. A later row replaces an earlier one. */
type Rows = readonly (readonly [names: string, hint: string])[];

const REPEAT = 'repeat pattern';

/** The hints that hold for jobs and for handlers. */
function listRunHints(decorator: string): Rows {
  return [
    ['attempts', `set attempts on ${decorator}`],
    ['backoff settings', `set backoffMs or retry on ${decorator}`],
    ['timeout', `set timeoutMs on ${decorator}`],
    ['removeOnComplete', `set keepRunsMs on ${decorator} to keep a history of the runs`],
    ['defaultJobOptions', `set attempts and backoffMs on ${decorator}`],
    ['maxStalledCount maxStartedAttempts', `set attempts on ${decorator}, which also counts crashes`],
    ['limiter', 'add @WithRateLimit(key, { limit, intervalMs, burst }) to the method'],
    ['autorun', `set disabled on ${decorator}, or pause it`],
    [
      'lockDuration lockRenewTime stalledInterval skipStalledCheck skipLockRenewal drainDelay',
      'leave it out, because the cluster finds due and interrupted runs by itself',
    ],
    ['keepLogs stackTraceLimit', 'log from the method, or from @OnCronFailed()'],
    ['connection redis prefix', 'set engine and cluster on ClusterModule'],
  ];
}

const SCHEDULE_ROWS: Rows = [
  ...listRunHints('@OnClusterSchedule()'),
  ['removeOnFail', 'set keepFailedMs on @OnClusterSchedule()'],
  ['concurrency', 'set concurrency on @OnClusterSchedule()'],
  ['jobId deduplication debounce', "use the name of the schedule, with { if: 'absent' } to keep the first"],
  ['priority lifo', 'give an urgent schedule an earlier at'],
  ['delay', 'put delay into the schedule, as in { name, delay }'],
  ['opts', 'put the time into the schedule itself, as in { name, delay, data }'],
  [REPEAT, 'put cron or every into the schedule'],
  ['tz', 'put timeZone into the schedule'],
  ['startDate immediately', 'put startAt into the schedule'],
  ['endDate', 'put endAt into the schedule'],
  ['sizeLimit', 'set scheduleDataBytesMax on ClusterModule'],
  [
    'parent children removeChildren failParentOnFailure continueParentOnFailure ignoreDependencyOnFailure removeDependencyOnFailure',
    'there are no flows, so let the handler schedule the next step',
  ],
];

function collectHints(rows: Rows): Hints {
  return new Map(rows.flatMap(([names, hint]) => names.split(' ').map((name) => [name, hint] as const)));
}

/** For a schedule, and for the options of the calls that make or cancel one. */
export const SCHEDULE_HINTS = collectHints([...SCHEDULE_ROWS, ['limit', 'end the repetitions with endAt']]);

/** For `@OnClusterSchedule()`. */
export const HANDLER_HINTS = collectHints([
  ...SCHEDULE_ROWS,
  ['name', 'the first argument names the handler, so give each kind of job a handler of its own'],
  ['scope', 'set scope on @Injectable()'],
]);

/** For `@ClusterCron()`. */
export const JOB_HINTS = collectHints([
  ...listRunHints('@ClusterCron()'),
  ['removeOnFail', 'set keepRunsMs on @ClusterCron() to keep a history of the runs'],
  ['concurrency', 'leave it out, because the runs of a job do not overlap'],
  ['priority lifo', 'leave it out, because jobs do not wait for each other'],
  ['jobId', 'set name on @ClusterCron()'],
  [REPEAT, 'pass the expression as the first argument'],
  ['tz', 'set timeZone on @ClusterCron()'],
  ['startDate endDate every', 'use crons.schedule(), which takes every, startAt and endAt'],
]);
