/**
 * The store in Redis: every node keeps a copy of the entries, and Redis decides all writes.
 *
 * Failures: while Redis does not respond, reads use the copy of each node, and writes reject. After that, the nodes read
 * the changes that they missed. They list all entries again if Redis was restarted or has lost some of them.
 */
import type { StoreEngineSource } from '@nest-cluster/core';
import { openerFor } from '../host/clients.js';
import { RedisConnection } from '../connection.js';
import { keyOf } from '../keys.js';
import { resolveStore, type RedisOptions } from '../settings.js';
import { RedisStoreEngine } from './redis-store-engine.js';

/**
 * Keeps the entries of `ClusterStore` in Redis, so that they survive a stop of all nodes. Works with any strategy.
 * Missing options come from `CLUSTER_REDIS_URL` and `CLUSTER_REDIS_PREFIX`. Invalid options stop the start of the node
 * with `CLUSTER_OPTIONS_INVALID`.
 */
export function redisStore(options: RedisOptions = {}): StoreEngineSource {
  return {
    name: 'redis',
    connectStore: async (cluster) => {
      const { open, url, prefix } = resolveStore(options, process.env);
      const connection = new RedisConnection(open ?? (await openerFor(url)));
      return new RedisStoreEngine(connection, keyOf(prefix, cluster, 'store'));
    },
  };
}
