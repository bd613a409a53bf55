export { leadershipConformance, type LeadershipRig } from './leadership-conformance.js';
export { leaseServerConformance, type LeaseServerRig } from './lease-server-conformance.js';
export { strategyConformance, type StrategyRig } from './strategy-conformance.js';
export { MemoryLeaseRegister, MemoryLeaseServer } from './memory-lease-server.js';
export { contactRegistryConformance, type ContactRegistryRig } from './contact-registry-conformance.js';
export { storeConformance, type StoreRig } from './store-conformance.js';
export { engineRecordsConformance, type EngineRecordsRig } from './engine-records-conformance.js';
export { scheduleIndexConformance, type ScheduleIndexRig } from './schedule-index-conformance.js';
