export * from './ended-runs.js';
export * from './stored-errors.js';
export * from './identity.js';
export { joinWaits } from './imposed-waits.js';
export * from './instants.js';
export * from './runner-health.js';
export { createJob } from './job.js';
export * from './machine.js';
export { dropTicks, MISSED_COUNT_MAX, reviewAtOf, ticksBetween, waitingSinceOf } from './owed-ticks.js';
export * from './placement.js';
export * from './requests.js';
export * from './scheduler.js';
export {
  definitionOfRun,
  emptyRecord,
  givenUpAt,
  repeatsFailure,
  failuresOf,
  hasPlan,
  historyOf,
  isLastAttempt,
  timingOf,
} from './job-record.js';
export type * from './job-record.js';
export { Schedule, type Instants, type LocalTimes } from './schedule.js';
