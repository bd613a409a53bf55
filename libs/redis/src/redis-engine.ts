/** A whole cluster in Redis. A node has one connection for requests, and one for subscriptions. */
import type { ClusterEngine, EngineConnection, PubSub, WithDurations } from '@nest-cluster/core';
import { openerFor } from './host/clients.js';
import { RedisConnection, type RedisAccess } from './connection.js';
import { keyOf } from './keys.js';
import { RedisCounts } from './records/redis-counts.js';
import { RedisRecords } from './records/redis-records.js';
import { RedisLeaseServer } from './redis-lease.js';
import { MAY_LISTEN, redisLookout } from './redis-lookout.js';
import { RedisRegistry } from './redis-registry.js';
import { RedisSchedules } from './schedules/redis-schedules.js';
import { resolveLease, type RedisLeaseOptions } from './settings.js';
import { RedisStoreEngine } from './store/redis-store-engine.js';

/** Time for any answer after a request was given up, in milliseconds. A new connection would fail the other parts too. */
const GRACE_MS = 1_000;
const TEXT_MAX = 256 * 1_024;
/** `ARGV`: the first part of the channels, and a line for each packet. The key only selects the node of Redis Cluster. */
const PUBLISH = `for channel, text in string.gmatch(ARGV[2], '(%S+) ([^\\n]+)') do
  redis.call('PUBLISH', ARGV[1] .. channel, text)
end`;

/**
 * Runs the whole cluster on Redis. Pass it as the option `engine` if a URL or a client is not enough. Missing options come from
 * `CLUSTER_REDIS_*`. Invalid options stop the start of the node with `CLUSTER_OPTIONS_INVALID`.
 */
export function redisEngine(options: WithDurations<RedisLeaseOptions> = {}): ClusterEngine {
  return { name: 'redis', connect: (cluster) => connectCluster(options, cluster) };
}

async function connectCluster(
  options: WithDurations<RedisLeaseOptions>,
  cluster: string,
): Promise<EngineConnection> {
  const settings = resolveLease(options, process.env, 'redisEngine');
  const { prefix } = settings;
  const open = settings.open ?? (await openerFor(settings.url));
  const connection = new RedisConnection(open, GRACE_MS);
  const shared: RedisAccess = {
    run: connection.run.bind(connection),
    runLast: connection.runLast.bind(connection),
    listen: connection.listen.bind(connection),
  };
  const store = keyOf(prefix, cluster, 'store');
  const members = new RedisStoreEngine(shared, keyOf(prefix, cluster, 'members'), 'members');
  const entries = new RedisStoreEngine(shared, store, 'store', members);
  const spaces = {
    store: entries,
    members,
    locks: new RedisStoreEngine(shared, keyOf(prefix, cluster, 'locks'), 'locks', entries),
  };
  const sessions = keyOf(prefix, cluster, 'sessions');
  const packets = `${keyOf(prefix, cluster, 'packets', open.keySpace)}:`;
  return {
    lease: new RedisLeaseServer(shared, settings, cluster),
    sessions: new RedisRegistry(shared, sessions),
    pubSub: redisPubSub(shared, packets),
    lookout: redisLookout(connection, { sessions, packets, lease: keyOf(prefix, cluster, 'lease') }),
    schedules: new RedisSchedules(shared, keyOf(prefix, cluster, 'schedules'), store),
    records: new RedisRecords(shared, keyOf(prefix, cluster, 'records')),
    counts: new RedisCounts(shared, keyOf(prefix, cluster, 'counts')),
    space: (name) => spaces[name],
    storeHeadAtLock: () => spaces.locks.storeHead,
    close: async () => connection.close(),
  };
}

function redisPubSub(connection: RedisAccess, prefix: string): PubSub {
  return {
    textMax: TEXT_MAX,
    listen: (channel, heard, signal, began) => connection.listen(prefix + channel, heard, signal, began),
    async publish(packets, signal) {
      const lines = packets.map(({ channel, text }) => `${channel} ${text}`).join('\n');
      await connection.run(PUBLISH, [prefix], [prefix, lines], signal);
    },
    mayHaveListener: async (channel, signal) =>
      Number(await connection.run(MAY_LISTEN, [prefix], [prefix + channel], signal)) > 0,
  };
}
