/**
 * @internal For the other packages of nest-cluster, its simulator, tests and benchmarks. Not public: any
 * version may change it without a changelog entry. Applications use `@nest-cluster/core`.
 */
export { growingDelay, leaseTiming, TOKEN_LIMIT } from '@nest-cluster/protocol';
// Ports of the planes: clocks, timers and links.
export { monotonicMs } from './ports/clock.js';
export {
  contactPoint,
  isHost,
  isPort,
  isWildcard,
  parseContactPoint,
  CONTROL_PORT,
} from './ports/contact-point.js';
export { orAborted, withAnySignal } from './ports/abort.js';
export { defineStrategy } from './ports/define-strategy.js';
export type { ClusterView, ControlPlane } from './ports/control-plane.js';
export { SettingReader } from './ports/setting-reader.js';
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
} from './ports/runtime.js';
export { asError, codeOf, describeError, isRecord, messageOf, stackOf } from './ports/unknown-value.js';
export type { CloseMode, Transport, TransportListener, TransportFactory } from './ports/transport.js';
// Drivers for the protocol's state machines.
export { createControlPlane } from './planes/control-plane/control-plane.js';
export { createQuorumLeadership, type QuorumLeadership } from './planes/control-plane/quorum-leadership.js';
export { createTcpTransport } from './wire/links/tcp-transport.js';
export { DeadlineTimer } from './planes/deadline-timer.js';
export { EphemeralDriver } from './planes/ephemeral/ephemeral-driver.js';
export { Links } from './planes/data-plane/links.js';
export { MemoryNetwork } from './planes/memory-network.js';
export { NodeDriver, type DrivenMachine } from './planes/control-plane/node-driver.js';
export { MachineDriver, type DrivenReplica } from './planes/machine-driver.js';
export { directoryIn } from './planes/registers/register-rows.js';
export { RegisterDriver, type RegisterNews } from './planes/registers/register-driver.js';
export { ReplicaDriver, type ReplicaNews } from './planes/data-plane/replica-driver.js';
export { startOf, VirtualTime, type VirtualTimeOptions } from './planes/virtual-time.js';
export { settlesWithin, within } from './nest/with-timeout.js';
export { CacheRefusal } from './ports/cache-refusal.js';
export { StoreValue } from './wire/codecs/store-value.js';
// Parts of the module.
export { applicationVersion } from './nest/options/application-name.js';
export type { LeaderAttempt } from './nest/leadership/node-leadership.js';
export { unwrapLeadership } from './nest/leadership/cluster-leadership.js';
export { EventDispatcher } from './nest/events/event-dispatcher.js';
export { MainLeadership } from './nest/leadership/main-leadership.js';
export { StoreClock } from './nest/coordination/store-clock.js';
export { ClusterClock } from './nest/coordination/cluster-clock.js';
export * as jobRecords from './nest/crons/storing/keys-and-encoding.js';
export * as busParts from './nest/bus/bus-parts.js';
export * as electionRegisters from './nest/elections/election-registers.js';
export { RegisterLease } from './nest/lease-register/register-lease.js';
export { SharedServer } from './nest/lease-register/shared-server.js';
export { POLLED_ONLY, RequestLog } from './nest/lease-register/request-log.js';
export { requestOf as lockRequestOf } from './nest/locks/lock-options.js';
export { holdObservable } from './nest/application-call.js';
export { bindLocks } from './nest/locks/with-lock.decorator.js';
export { LockListings } from './nest/locks/lock-listings.js';
export { NO_LOCK } from './nest/locks/lock.js';
export { currentWork, runWork, unfenced } from './nest/leadership/current-work.js';
export { slotKeyOf } from './nest/locks/lock-names.js';
export { PermitSearch } from './nest/locks/permit-search.js';
export type { RequestCounts } from './nest/store/records/request-counts.js';
export { Watchdog } from './ports/wait-clock.js';
export type { SessionRecords } from './nest/store/records/session-records.js';
export { RateCall } from './nest/rate-limiter/rate-call.js';
export { checkedPause, checkRateKey, rateRequestOf } from './nest/rate-limiter/rate-options.js';
export { bindRateLimiter } from './nest/rate-limiter/with-rate-limit.decorator.js';
export { sessionCountsOf, storesWithSessions, type SessionCounts } from './nest/store/own-entries.js';
export { bindLeadership } from './nest/leadership/leader-only.decorator.js';
export { Task } from './nest/leadership/task.js';
export { numberOf, unquoted } from './ports/typed-value.js';
export { maskKey, SECRET_PREFIXES, SESSION_ID_PREFIX } from './ports/secret-keys.js';
export { decodeText, savedText } from './ports/saved-text.js';
export {
  checkedMs,
  choiceOption,
  flagOption,
  invalidOption,
  isUnset,
  noteUnknown,
} from './nest/options/call-options.js';
export { storedBytes, WEB_SESSION_PREFIX } from '@nest-cluster/protocol';
export { inBatches, inSlices, yieldToLoop } from './ports/in-slices.js';
export type { KeyIndex } from './nest/store/key-indexes.js';
export { callHandler } from './nest/application-call.js';
export { Once } from './ports/once.js';
export { TextLogger } from './nest/text-logger.js';
export { DEFAULTS } from './nest/options/defaults.js';
export { leadershipSettings } from './nest/options/option-group.js';
export { readSettings } from './nest/options/option-reader.js';
export { resolveOptions } from './nest/features.js';
export type { ResolvedOptions } from './nest/options/resolve-options.js';
export { PACKED_START } from './nest/store/backup/transient-keys.js';
export { DeleteClaims, withoutClaim } from './nest/store/delete-claims.js';
export { TTL_MS_MAX } from './nest/store/store-input.js';
export {
  findRegistries,
  hasHiddenRegistry,
  HIDDEN_REGISTRY,
  tablesOf,
} from './nest/transformer/registries.js';
export { hasPrivateMembers } from './nest/bus/declared-classes.js';
export { exportOf } from './nest/options/optional-package.js';
export { classesOf } from './nest/methods.js';
export { plainBody, withBuffers, type BodyForm } from './planes/bus/plain-body.js';
export { RequestRefusal } from './planes/bus/topic-handlers.js';
export { literalGlob, redisGlob, starGlob, topicMatcher } from './planes/bus/topic-pattern.js';
export { RUNNING_BUSES } from './nest/bus/running-buses.js';
export { MirrorStore } from './nest/store/engine/mirror-store.js';
export { DiscoveryWait } from './nest/mesh/discovery-wait.js';
export { OWN_BUS, OWN_CLUSTER, OWN_EVENTS, RESOLVED_OPTIONS, RUNTIME } from './nest/tokens.js';
export { TransientMap, TransientSet } from '@nest-cluster/protocol';

export { waitForOpen } from './nest/node/open-work.js';
// A node that talks only to an engine.
export { EngineLockTable } from './planes/engine/lock-table.js';
export { EngineNode } from './planes/engine/engine-node.js';
export type { EngineMachines } from './planes/engine/engine-access.js';

// The disk.
export type { Disk, DiskBatch, DiskDone, DiskLoad, DiskRow, DiskTable, LaterData } from './ports/disk.js';
export { DiskDriver } from './planes/disk/disk-driver.js';
export { decodeStoreRows } from './wire/codecs/store-rows.js';
export { VERSIONS } from './wire/versions.js';
export { MemoryDisk, type MemoryFile } from './planes/disk/memory-disk.js';
export { ConditionalEntries } from './nest/store/conditional-entries.js';
export { KeySpace } from './nest/store/key-space.js';
export { KeyWrites } from './nest/store/key-writes.js';
export { Takeovers } from './nest/store/takeovers.js';
export { ISOLATED } from './nest/options/test-isolation.js';
export { listOptions, votingConfig } from './nest/options/voting-options.js';
export { readCronFields } from './nest/crons/timing/cron-fields.js';
export { checkHandler, checkNames } from './nest/crons/declaring/option-values.js';
export {
  checkOnlyHandler,
  readCondition,
  readTransaction,
  timesOf,
} from './nest/crons/declaring/schedule-options.js';
export { checkItem, encodeData, readList } from './nest/crons/declaring/schedule-list.js';
export { WaitClock } from './ports/wait-clock.js';
export { readRunQuery, RUN_CURSOR } from './nest/crons/history/cluster-run.js';
export { RunCatalog } from './nest/crons/history/run-catalog.js';
export { RunKeeper } from './nest/crons/history/run-keeper.js';
export { findCronState, JobStatus } from './nest/crons/reporting/job-status.js';
export { RunSearch } from './nest/crons/history/run-search.js';
export { RUN_RESULTS, shortenMessage } from '@nest-cluster/protocol';
export { fromJson, toJson } from './nest/store/backup/json-value.js';
// For mutants and stand-ins in tests.
export { MessageBus } from './planes/bus/message-bus.js';
export { PeerWait } from './nest/bus/peer-wait.js';
export { ClusterRuntime } from './nest/lifecycle/cluster-runtime.js';
export { default as bundledStorages } from './nest/transformer/bundled-storages.cjs';
export { NamedLeases } from './nest/lease-register/named-leases.js';
