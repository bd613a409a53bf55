/**
 * Helpers for packages that connect the cluster to another system. The interfaces to implement, `ClusterEngine`,
 * `ContactRegistry`, `LeaseServer` and `StoreEngine`, are in `@nest-cluster/core`.
 */
// Settings.
export { readSettings } from './nest/options/option-reader.js';
export { readPastedUrl, type PastedUrl } from './nest/options/pasted-url.js';
export { readServerUrl, type ServerUrl } from './nest/options/server-url.js';
export { defineStrategy } from './ports/define-strategy.js';
export type { Setting, SettingReader } from './ports/setting-reader.js';
// Deadlines.
export { growingDelay, leaseTiming } from '@nest-cluster/protocol';
export { answerWithin, orAborted, untilAborted, withAnySignal, withOwnSignal } from './ports/abort.js';
export { monotonicMs } from './ports/clock.js';
export { BACKGROUND_RUNTIME, pause, type Cancel } from './ports/runtime.js';
export { afterWaiting, Watchdog } from './ports/wait-clock.js';
// Requests.
export { ChangeFollower, type ChangePage } from './nest/store/engine/change-follower.js';
export { decodeNotice, encodeNotice } from './nest/store/engine/change-notice.js';
export { CombinedRequests } from './nest/store/engine/combined-requests.js';
export { EntryPubSub } from './nest/store/engine/entry-pub-sub.js';
export { Preparation } from './nest/preparation.js';
export { ConcurrencyLimit } from './ports/concurrency-limit.js';
export { WriteBatches } from './nest/store/engine/write-batches.js';
export { COUNT_STEP_NUMBERS, numbersOfStep } from './ports/engine-counts.js';
export { firstRunIdAt, RUN_ID_CHARS } from './ports/run-log.js';
export { SCHEDULE_ENTRY_PREFIX, UNMOVED_REVISION } from './ports/schedule-index.js';
// Tracing.
export { outsideTrace, withoutNewTrace } from './nest/tracing/untraced.js';
// Answers and errors of clients.
export { asError, bareError, codeOf, isRecord, messageOf } from './ports/unknown-value.js';
// A logger that keeps the texts of servers on one line, and a guard for a warning that comes once.
export { Once } from './ports/once.js';
export { TextLogger } from './nest/text-logger.js';
export { leaseStateFromText } from './nest/lease-register/lease-text.js';
