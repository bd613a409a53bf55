export * from './ended-runs.js';
export * from './stored-errors.js';
export * from './identity.js';
export { joinWaits } from './imposed-waits.js';
export * from './intervals.js';
export * from './runner-health.js';
export { createJob } from './job.js';
export * from './key-turns.js';
export * from './machine.js';
export {
  dropTicks,
  isUrgent,
  addTicks,
  MISSED_COUNT_MAX,
  reviewAtOf,
  ticksBetween,
  waitingSinceOf,
} from './pending-ticks.js';
export * from './placement.js';
export * from './schedule-changes.js';
export * from './scheduler.js';
export {
  definitionOfRun,
  emptyRecord,
  givenUpAt,
  repeatsFailure,
  repeatsRun,
  SHORT_PATIENCE_MS,
  failuresOf,
  hasPlan,
  historyOf,
  isLastAttempt,
  switchOn,
  timingOf,
} from './decide.js';
export type * from './decide.js';
export { Schedule, type Instants, type LocalTimes } from './cron-instants.js';
