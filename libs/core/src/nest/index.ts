// The public API for Nest applications.
export {
  ClusterModule,
  type ClusterOptionsFactory,
  type ClusterModuleAsyncOptions,
} from './cluster.module.js';
export type {
  BusSettings,
  CertificateOptions,
  ClusterModuleOptions,
  ClusterOptions,
  ResolverSource,
  LeadershipSettings,
  StoreLimits,
  StoreSettings,
  StrategyName,
  StrategySource,
} from './options/cluster-options.js';
export { Cluster, type ClusterNode, type ClusterSize } from './cluster.js';
export { ClusterEvents } from './events/cluster-events.js';
export type { ClusterEventOf } from './events/event-dispatcher.js';
export { ClusterDiscovery, type StrategyStatus } from './mesh/discovery/cluster-discovery.js';
export { ClusterStore } from './store/cluster-store.js';
export type {
  StoreConditionalOptions,
  StoreDeleteOptions,
  StoreReadOptions,
  StoreSetOptions,
  StoreWriteOptions,
} from './store/store-options.js';
export type {
  StoreExportOptions,
  StoreImportOptions,
  StoreImportResult,
  StoreImportSource,
} from './store/backup/backup-options.js';
export type { StoreRevision, StoreRevisionOf } from '../ports/store-provider.js';
export { ClusterLocks, type LockCounters, type LockOptions, type LockStatus } from './locks/cluster-locks.js';
export type { Lock } from './locks/lock.js';
export { withClusterLock } from './lifecycle/with-cluster-lock.js';
export { WithLock } from './locks/with-lock.decorator.js';
export {
  ClusterRateLimiter,
  type RateLimitCounters,
  type RateLimitResult,
} from './rate-limiter/cluster-rate-limiter.js';
export { RateLimitError } from './rate-limiter/rate-limit-error.js';
export type { RateLimitOptions } from './rate-limiter/rate-options.js';
export { WithRateLimit } from './rate-limiter/with-rate-limit.decorator.js';
export { ClusterCrons, type CronCounters, type ScheduleQuery } from './crons/cluster-crons.js';
export type {
  ClusterCronOptions,
  ClusterRunOptions,
  ClusterScheduleOptions,
} from './crons/declaring/job-options.js';
export type {
  ClusterSchedule,
  ScheduleCallOptions,
  ScheduleTransactionOptions,
} from './crons/declaring/schedule-options.js';
export type {
  CronProblem,
  CronState,
  CronStatus,
  ScheduleHandlerStatus,
  ScheduleStatus,
} from './crons/reporting/job-status.js';
export {
  ClusterCron,
  OnCronEnded,
  OnCronFailed,
  OnCronInterrupted,
  OnCronMissed,
  OnClusterSchedule,
} from './crons/declaring/cron.decorators.js';
export {
  CronEndedEvent,
  type ClusterRun,
  type RunCoverage,
  type RunPage,
  type RunQuery,
} from './crons/history/cluster-run.js';
export { ScheduleManyError } from './crons/declaring/schedule-list.js';
export type { RetryFunction } from './crons/declaring/retry-option.js';
export { PostponeError } from './crons/declaring/postpone-error.js';
export { UnrecoverableError } from './crons/declaring/unrecoverable-error.js';
export {
  ClusterTick,
  CronFailedEvent,
  CronInterruptedEvent,
  CronMissedEvent,
} from './crons/declaring/tick-and-events.js';
export type { ClusterDiskStatus } from './store/store-disk.js';
export type { DiskProvider } from '../ports/disk.js';
export type { ClusterStoreStatus } from './store/store-status.js';
export {
  addCounters,
  countBy,
  countOf,
  lastWriterWins,
  mergeFields,
  unionSets,
  type ConflictResolver,
  type Counter,
} from './store/conflict-resolver.js';
export type { ClusterWarning, WarningCode } from './warnings/warnings.js';
export type { PartitionChoice, PartitionView } from './store/partition-view.js';
export type { StoreEvent } from './store/store-subscriptions.js';
export type { RequestOptions } from './bus/arguments.js';
export { ClusterBus, type AskResult, type PublishOptions } from './bus/cluster-bus.js';
export { ClusterMessage, MessagesMissedEvent } from './bus/cluster-message.js';
export { OnEveryNode } from './bus/every-node.decorator.js';
export type { ObservedMessage } from './bus/observed-topics.js';
export { GroupJoinedEvent, GroupLeftEvent } from './bus/group-event.js';
export type { GroupMember } from './bus/groups.js';
export {
  OnClusterMessage,
  OnGroupJoined,
  OnGroupLeft,
  OnMessagesMissed,
  type MessageHandlerOptions,
} from './bus/message.decorators.js';
export { keyOf, LEADER, type KeyTarget, type RequestTarget } from './bus/targets.js';
export type { Leadership } from './leadership/leadership.js';
export { ClusterLeadership } from './leadership/cluster-leadership.js';
export type { ElectionStatus } from './leadership/main-leadership.js';
export { leaseFromText, leaseToText } from './lease-register/lease-text.js';
export type { EngineClient, EngineOption } from '../ports/cluster-engine.js';
export { registerLease } from './lease-register/register-lease.js';
export { LeaderOnly } from './leadership/leader-only.decorator.js';
export type { LeaderOnlyOptions } from './leadership/leader-only.rules.js';
export * from './events/cluster-event.js';
export * from './events/management-event.js';
export * from './leadership/leadership-event.js';
export * from './store/store-event.js';
export * from './coordination/decisions-lost-event.js';
export type { ClusterVoter, ClusterVoters } from './coordination/standing.js';
export {
  OnClusterEvent,
  OnClusterStateChanged,
  OnDecisionsLost,
  OnElectionAcquired,
  OnElectionLost,
  OnHandlerFailed,
  OnLeaderChanged,
  OnLeadershipAcquired,
  OnLeadershipLost,
  OnNodeDown,
  OnNodeUp,
  OnPartitionDetected,
  OnPartitionHealed,
  OnStoreConnected,
  OnStoreDeleted,
  OnStoreDisconnected,
  OnStoreReady,
  OnStoreWritten,
  type LeaderWorkOptions,
} from './events/handler.decorators.js';
export { CLUSTER_OPTIONS } from './tokens.js';
export type { HandlerOf, ScheduleDecorator, ScheduleOf } from './crons/declaring/typed-schedules.js';
export type { MessageDecorator } from './bus/message.decorators.js';
export { HandlerFailedEvent, type FailureSource } from './events/failure-event.js';
