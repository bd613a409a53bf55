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
} from '../options/cluster-options.js';
export { Cluster, type ClusterNode, type ClusterSize } from '../membership/cluster.js';
export { ClusterEvents } from '../node/events/cluster-events.js';
export type { ClusterEventOf } from '../node/events/event-dispatcher.js';
export { ClusterDiscovery, type StrategyStatus } from '../mesh/discovery/cluster-discovery.js';
export { ClusterStore } from '../store/cluster-store.js';
export type {
  StoreConditionalOptions,
  StoreDeleteOptions,
  StoreReadOptions,
  StoreSetOptions,
  StoreWriteOptions,
} from '../store/store-options.js';
export type {
  StoreExportOptions,
  StoreImportOptions,
  StoreImportResult,
  StoreImportSource,
} from '../store/backup/backup-options.js';
export type { StoreRevision, StoreRevisionOf } from '../backend/store-provider.js';
export {
  ClusterLocks,
  type LockCounters,
  type LockOptions,
  type LockStatus,
} from '../locks/cluster-locks.js';
export type { Lock } from '../locks/lock.js';
export { withClusterLock } from './with-cluster-lock.js';
export { WithLock } from '../locks/with-lock.decorator.js';
export {
  ClusterRateLimiter,
  type RateLimitCounters,
  type RateLimitResult,
} from '../rate-limits/cluster-rate-limiter.js';
export { RateLimitError } from '../rate-limits/rate-limit-error.js';
export type { RateLimitOptions } from '../rate-limits/rate-options.js';
export { WithRateLimit } from '../rate-limits/with-rate-limit.decorator.js';
export { ClusterCrons, type CronCounters, type ScheduleQuery } from '../jobs/cluster-crons.js';
export type {
  ClusterCronOptions,
  ClusterRunOptions,
  ClusterScheduleOptions,
} from '../jobs/declaring/job-options.js';
export type {
  ClusterSchedule,
  ScheduleCallOptions,
  ScheduleTransactionOptions,
} from '../jobs/declaring/schedule-options.js';
export type {
  CronProblem,
  CronState,
  CronStatus,
  ScheduleHandlerStatus,
  ScheduleStatus,
} from '../jobs/reporting/job-status.js';
export {
  ClusterCron,
  OnCronEnded,
  OnCronFailed,
  OnCronInterrupted,
  OnCronMissed,
  OnClusterSchedule,
} from '../jobs/declaring/cron.decorators.js';
export {
  CronEndedEvent,
  type ClusterRun,
  type RunCoverage,
  type RunPage,
  type RunQuery,
} from '../jobs/history/cluster-run.js';
export { ScheduleManyError } from '../jobs/declaring/schedule-list.js';
export type { RetryFunction } from '../jobs/declaring/retry-option.js';
export { PostponeError } from '../jobs/declaring/postpone-error.js';
export { UnrecoverableError } from '../jobs/declaring/unrecoverable-error.js';
export {
  ClusterTick,
  CronFailedEvent,
  CronInterruptedEvent,
  CronMissedEvent,
} from '../jobs/declaring/tick-and-events.js';
export type { ClusterDiskStatus } from '../store/store-disk.js';
export type { DiskProvider } from '../backend/disk.js';
export type { ClusterStoreStatus } from '../store/store-status.js';
export {
  addCounters,
  countBy,
  countOf,
  lastWriterWins,
  mergeFields,
  unionSets,
  type ConflictResolver,
  type Counter,
} from '../store/conflict-resolver.js';
export type { ClusterWarning, WarningCode } from '../node/warnings/warnings.js';
export type { PartitionChoice, PartitionView } from '../store/partition-view.js';
export type { StoreEvent } from '../store/store-subscriptions.js';
export type { RequestOptions } from '../messages/arguments.js';
export { ClusterBus, type AskResult, type PublishOptions } from '../messages/cluster-bus.js';
export { ClusterMessage, MessagesMissedEvent } from '../messages/cluster-message.js';
export { OnEveryNode } from '../messages/every-node.decorator.js';
export type { ObservedMessage } from '../messages/observed-topics.js';
export { GroupJoinedEvent, GroupLeftEvent } from '../messages/group-event.js';
export type { GroupMember } from '../messages/groups.js';
export {
  OnClusterMessage,
  OnGroupJoined,
  OnGroupLeft,
  OnMessagesMissed,
  type MessageHandlerOptions,
} from '../messages/message.decorators.js';
export { keyOf, LEADER, type KeyTarget, type RequestTarget } from '../messages/targets.js';
export type { Leadership } from '../leadership/leadership.js';
export { ClusterLeadership } from '../leadership/cluster-leadership.js';
export type { ElectionStatus } from '../leadership/main-leadership.js';
export { leaseFromText, leaseToText } from '../leases/lease-text.js';
export type { EngineClient, EngineOption } from '../backend/cluster-engine.js';
export { registerLease } from '../leases/register-lease.js';
export { LeaderOnly } from '../leadership/leader-only.decorator.js';
export type { LeaderOnlyOptions } from '../leadership/leader-only.rules.js';
export * from '../node/events/cluster-event.js';
export * from '../node/events/management-event.js';
export * from '../leadership/leadership-event.js';
export * from '../store/store-event.js';
export * from '../coordination/decisions-lost-event.js';
export type { ClusterVoter, ClusterVoters } from '../coordination/standing.js';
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
} from '../node/events/handler.decorators.js';
export { CLUSTER_OPTIONS } from '../node/tokens.js';
export type { HandlerOf, ScheduleDecorator, ScheduleOf } from '../jobs/declaring/typed-schedules.js';
export type { MessageDecorator } from '../messages/message.decorators.js';
export { HandlerFailedEvent, type FailureSource } from '../node/events/failure-event.js';
