/**
 * @internal For the other packages of nest-cluster, its simulator, tests and benchmarks. Not public: any
 * version may change it without a changelog entry. Applications use `@nest-cluster/core`.
 */
export { growingDelay, leaseTiming, TOKEN_LIMIT } from '@nest-cluster/protocol';
// Ports of the planes: clocks, timers and links.
export { monotonicMs } from './support/clock.js';
export {
  contactPoint,
  isHost,
  isPort,
  isWildcard,
  parseContactPoint,
  CONTROL_PORT,
} from './support/contact-point.js';
export { orAborted, withAnySignal } from './support/abort.js';
export { defineStrategy } from './strategies/define-strategy.js';
export type { ClusterView, ControlPlane } from './backend/control-plane.js';
export { SettingReader } from './support/setting-reader.js';
export {
  BACKGROUND_RUNTIME,
  hasFakeTimers,
  inBackground,
  NODE_RUNTIME,
  pause,
  runtimeOf,
  TIMER_MAX_MS,
  type BackgroundRuntime,
  type Cancel,
  type Runtime,
} from './support/runtime.js';
export { asError, codeOf, describeError, isRecord, messageOf, stackOf } from './support/unknown-value.js';
export type { CloseMode, Transport, TransportListener, TransportFactory } from './backend/transport.js';
// Drivers for the protocol's state machines.
export { createControlPlane } from './mesh/control-plane/control-plane.js';
export { createQuorumLeadership, type QuorumLeadership } from './mesh/control-plane/quorum-leadership.js';
export { createTcpTransport } from './mesh/links/tcp-transport.js';
export { DeadlineTimer } from './support/deadline-timer.js';
export { EphemeralDriver } from './channels/ephemeral/ephemeral-driver.js';
export { Links } from './channels/links.js';
export { MemoryNetwork } from './channels/memory-network.js';
export { NodeDriver, type DrivenMachine } from './mesh/control-plane/node-driver.js';
export { MachineDriver, type DrivenReplica } from './support/machine-driver.js';
export { directoryIn } from './mesh/registers/register-rows.js';
export { RegisterDriver, type RegisterNews } from './mesh/registers/register-driver.js';
export { ReplicaDriver, type ReplicaNews } from './mesh/data-plane/replica-driver.js';
export { startOf, VirtualTime, type VirtualTimeOptions } from './support/virtual-time.js';
export { settlesWithin, within } from './support/with-timeout.js';
export { CacheRefusal } from './backend/cache-refusal.js';
export { StoreValue } from './codecs/store-value.js';
// Parts of the module.
export { applicationVersion } from './options/application-name.js';
export type { LeaderAttempt } from './leadership/node-leadership.js';
export { unwrapLeadership } from './leadership/cluster-leadership.js';
export { EventDispatcher } from './node/events/event-dispatcher.js';
export { MainLeadership } from './leadership/main-leadership.js';
export { StoreClock } from './coordination/store-clock.js';
export { ClusterClock } from './coordination/cluster-clock.js';
export * as jobRecords from './jobs/storing/keys-and-encoding.js';
export * as busParts from './messages/bus-parts.js';
export * as electionRegisters from './elections/election-registers.js';
export { RegisterLease } from './leases/register-lease.js';
export { SharedServer } from './leases/shared-server.js';
export { POLLED_ONLY, RequestLog } from './leases/request-log.js';
export { requestOf as lockRequestOf } from './locks/lock-options.js';
export { holdObservable } from './methods/application-call.js';
export { bindLocks } from './locks/with-lock.decorator.js';
export { LockListings } from './locks/lock-listings.js';
export { NO_LOCK } from './locks/lock.js';
export { currentWork, runWork, unfenced } from './leadership/current-work.js';
export { slotKeyOf } from './locks/lock-names.js';
export { PermitSearch } from './locks/permit-search.js';
export type { RequestCounts } from './store/records/request-counts.js';
export { Watchdog } from './support/wait-clock.js';
export type { SessionRecords } from './store/records/session-records.js';
export { RateCall } from './rate-limits/rate-call.js';
export { checkedPause, checkRateKey, rateRequestOf } from './rate-limits/rate-options.js';
export { bindRateLimiter } from './rate-limits/with-rate-limit.decorator.js';
export { sessionCountsOf, storesWithSessions, type SessionCounts } from './store/own-entries.js';
export { bindLeadership } from './leadership/leader-only.decorator.js';
export { Task } from './leadership/task.js';
export { numberOf, unquoted } from './support/typed-value.js';
export { maskKey, SECRET_PREFIXES, SESSION_ID_PREFIX } from './support/secret-keys.js';
export { decodeText, savedText } from './support/saved-text.js';
export {
  checkedMs,
  choiceOption,
  flagOption,
  invalidOption,
  isUnset,
  noteUnknown,
} from './options/call-options.js';
export { storedBytes, WEB_SESSION_PREFIX } from '@nest-cluster/protocol';
export { inBatches, inSlices, yieldToLoop } from './support/in-slices.js';
export type { KeyIndex } from './store/key-indexes.js';
export { callHandler } from './methods/application-call.js';
export { Once } from './support/once.js';
export { TextLogger } from './telemetry/text-logger.js';
export { DEFAULTS } from './options/defaults.js';
export { leadershipSettings } from './options/option-group.js';
export { readSettings } from './options/option-reader.js';
export { resolveOptions } from './module/features.js';
export type { ResolvedOptions } from './options/resolve-options.js';
export { PACKED_START } from './store/backup/transient-keys.js';
export { DeleteClaims, withoutClaim } from './store/registers/delete-claims.js';
export { TTL_MS_MAX } from './store/store-input.js';
export {
  findRegistries,
  hasHiddenRegistry,
  HIDDEN_REGISTRY,
  tablesOf,
} from './host/transformer/registries.js';
export { hasPrivateMembers } from './messages/declared-classes.js';
export { isStandIn } from './host/transformer/stand-ins.js';
export { exportOf } from './host/optional-package.js';
export { classesOf } from './methods/methods.js';
export { plainBody, withBuffers, type BodyForm } from './channels/bus/plain-body.js';
export { RequestRefusal } from './channels/bus/topic-handlers.js';
export { literalGlob, redisGlob, starGlob, topicMatcher } from './channels/bus/topic-pattern.js';
export { RUNNING_BUSES } from './messages/running-buses.js';
export { MirrorStore } from './engine/store/mirror-store.js';
export { DiscoveryWait } from './mesh/discovery-wait.js';
export { OWN_BUS, OWN_CLUSTER, OWN_EVENTS, RESOLVED_OPTIONS, RUNTIME } from './node/tokens.js';
export { TransientMap, TransientSet } from '@nest-cluster/protocol';

export { waitForOpen } from './node/open-work.js';
// A node that talks only to an engine.
export { EngineLockTable } from './engine/cluster/lock-table.js';
export { EngineNode } from './engine/cluster/engine-node.js';
export type { EngineMachines } from './engine/cluster/engine-access.js';

// The disk.
export type { Disk, DiskBatch, DiskDone, DiskLoad, DiskRow, DiskTable, LaterData } from './backend/disk.js';
export { DiskDriver } from './mesh/disk/disk-driver.js';
export { decodeStoreRows } from './mesh/codecs/store-rows.js';
export { VERSIONS } from './codecs/versions.js';
export { MemoryDisk, type MemoryFile } from './mesh/disk/memory-disk.js';
export { ConditionalEntries } from './store/registers/conditional-entries.js';
export { KeySpace } from './store/key-space.js';
export { KeyWrites } from './store/registers/key-writes.js';
export { Takeovers } from './store/registers/takeovers.js';
export { ISOLATED } from './options/test-isolation.js';
export { listOptions, votingConfig } from './mesh/voting-options.js';
export { readCronFields } from './jobs/timing/cron-fields.js';
export { checkHandler, checkNames } from './jobs/declaring/option-values.js';
export {
  checkOnlyHandler,
  readCondition,
  readTransaction,
  timesOf,
} from './jobs/declaring/schedule-options.js';
export { checkItem, encodeData, readList } from './jobs/declaring/schedule-list.js';
export { WaitClock } from './support/wait-clock.js';
export { readRunQuery, RUN_CURSOR } from './jobs/history/cluster-run.js';
export { RunCatalog } from './jobs/history/run-catalog.js';
export { RunKeeper } from './jobs/history/run-keeper.js';
export { findCronState, JobStatus } from './jobs/reporting/job-status.js';
export { RunSearch } from './jobs/history/run-search.js';
export { RUN_RESULTS, shortenMessage } from '@nest-cluster/protocol';
export { fromJson, toJson } from './store/backup/json-value.js';
// For mutants and stand-ins in tests.
export { MessageBus } from './channels/bus/message-bus.js';
export { StoreInternals } from './store/store-internals.js';
export { PeerWait } from './messages/peer-wait.js';
export { ClusterRuntime } from './module/cluster-runtime.js';
export { default as bundledStorages } from './host/transformer/bundled-storages.cjs';
export { NamedLeases } from './leases/named-leases.js';
