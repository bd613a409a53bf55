/** Discovery by Redis. */
import {
  registryStrategy,
  type ContactRegistry,
  type Environment,
  type StrategyDefinition,
} from '@nest-cluster/core';
import { defineStrategy, readSettings } from '@nest-cluster/core/engine';
import { openerFor } from './host/clients.js';
import { RedisConnection } from './connection.js';
import { keyOf } from './keys.js';
import { RedisRegistry } from './redis-registry.js';
import { readRedisSettings, type RedisOptions, type RedisSettings } from './settings.js';

/**
 * Finds the other nodes in Redis. Each node publishes its address there, encrypted with the cluster's secret. The
 * address of a crashed node expires after 30 seconds. Missing options come from `CLUSTER_REDIS_URL` and
 * `CLUSTER_REDIS_PREFIX`.
 */
export function redis(options: RedisOptions = {}): StrategyDefinition {
  return defineStrategy(
    'redis',
    (reader) => readRedisSettings(reader, 'redis', options),
    (settings) => registryStrategy('redis', (cluster) => registryOf(settings, cluster)),
  );
}

/** Rejects if no client is installed. */
export async function contactRegistry(
  options: RedisOptions,
  env: Environment,
  cluster: string,
): Promise<ContactRegistry> {
  return registryOf(
    readSettings(env, (reader) => readRedisSettings(reader, 'redis', options)),
    cluster,
  );
}

async function registryOf({ open, url, prefix }: RedisSettings, cluster: string): Promise<ContactRegistry> {
  return new RedisRegistry(
    new RedisConnection(open ?? (await openerFor(url))),
    keyOf(prefix, cluster, 'nodes'),
  );
}
