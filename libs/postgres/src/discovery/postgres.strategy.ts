/** Finds nodes by a table in PostgreSQL (D1, D2). `registryStrategy()` describes the failures. */
import { registryStrategy, type StrategyDefinition } from '@nest-cluster/core';
import { defineStrategy } from '@nest-cluster/core/engine';
import { readPostgresSettings, type PostgresOptions } from '../settings.js';
import { contactRegistry } from './contact-table.js';

/**
 * Finds the other nodes by a table in PostgreSQL, in which each node publishes its address. The table is created
 * on first use. Missing options come from `CLUSTER_POSTGRES_*`.
 */
export function postgres(options: PostgresOptions = {}): StrategyDefinition {
  return defineStrategy(
    'postgres',
    (reader) => readPostgresSettings(reader, 'postgres', options),
    (settings) => registryStrategy('postgres', (cluster) => contactRegistry(settings, cluster)),
  );
}
