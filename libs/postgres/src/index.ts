// A whole cluster on PostgreSQL, or only its discovery, leader election or store.
export type { PostgresClient, PostgresJsClient, QueryClient } from './host/client.js';
export { postgres } from './discovery/postgres.strategy.js';
export { postgresEngine } from './engine/postgres-engine.js';
export { postgresLease } from './lease/postgres-lease.js';
export { postgresStore } from './store/postgres-store.js';
export type { PostgresEngineOptions, PostgresLeaseOptions, PostgresOptions } from './settings.js';
