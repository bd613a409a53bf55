/**
 * Helpers for packages that connect the cluster to another system. The interfaces to implement, `ClusterEngine`,
 * `ContactRegistry`, `LeaseServer` and `StoreEngine`, are in `@nest-cluster/core`.
 */
// Settings.
export { readSettings } from './options/option-reader.js';
export { readPastedUrl, type PastedUrl } from './options/pasted-url.js';
export { readServerUrl, type ServerUrl } from './options/server-url.js';
export { defineStrategy } from './strategies/define-strategy.js';
export type { Setting, SettingReader } from './support/setting-reader.js';
// Deadlines.
export { growingDelay, leaseTiming } from '@nest-cluster/protocol';
export { answerWithin, orAborted, untilAborted, withAnySignal, withOwnSignal } from './support/abort.js';
export { monotonicMs } from './support/clock.js';
export { BACKGROUND_RUNTIME, pause, type Cancel } from './support/runtime.js';
export { afterWaiting, Watchdog } from './support/wait-clock.js';
// Requests.
export { ChangeFollower, type ChangePage } from './engine/adapters/change-follower.js';
export { decodeNotice, encodeNotice } from './engine/adapters/change-notice.js';
export { CombinedRequests } from './support/combined-requests.js';
export { EntryPubSub } from './engine/adapters/entry-pub-sub.js';
export { Preparation } from './support/preparation.js';
export { ConcurrencyLimit } from './support/concurrency-limit.js';
export { WriteBatches } from './engine/adapters/write-batches.js';
export { COUNT_STEP_NUMBERS, numbersOfStep } from './backend/engine-counts.js';
export { firstRunIdAt, RUN_ID_CHARS } from './backend/run-log.js';
export { SCHEDULE_ENTRY_PREFIX, UNMOVED_REVISION } from './backend/schedule-index.js';
// Tracing.
export { outsideTrace, withoutNewTrace } from './host/untraced.js';
// Answers and errors of clients.
export { asError, bareError, codeOf, isRecord, messageOf } from './support/unknown-value.js';
// A logger that keeps the texts of servers on one line, and a guard for a warning that comes once.
export { Once } from './support/once.js';
export { TextLogger } from './telemetry/text-logger.js';
export { leaseStateFromText } from './leases/lease-text.js';
