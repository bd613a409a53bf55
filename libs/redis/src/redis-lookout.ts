/** What Redis shows of the end of a process. Redis Cluster counts only the subscribers of one of its nodes, so it shows none as gone. */
import type { EngineLookout } from '@nest-cluster/core';
import type { RedisConnection } from './connection.js';
import { INFO, PRIMARY, REPLICAS } from './primary.js';
import { listScript, PUT } from './redis-registry.js';

const LIST_WITH_TIMES = listScript(`string.format('%.0f ', expiry - now) .. entry`);
/** Follows `INFO`. Sets `mayListen` for the channel `ARGV[1]`. `PUBSUB NUMSUB` would need another permission. */
const LISTENERS = `
local mayListen = not string.find(infoOf('cluster'), 'cluster_enabled:0') or redis.call('PUBLISH', ARGV[1], '') > 0
`;
export const MAY_LISTEN = `${INFO}${LISTENERS}return mayListen and 1 or 0`;
/** A single server that has never evicted or flushed anything has lost nothing since its start. */
const SOLITUDE_MS = `${PRIMARY}${REPLICAS}${LISTENERS}
local calls = infoOf('commandstats')
if mayListen or replicas ~= '0' or not string.find(infoOf('stats'), 'evicted_keys:0') or not string.find(calls, 'cmdstat_')
  or string.find(calls, 'cmdstat_flush') or string.find(calls, 'cmdstat_swapdb') then return 0 end
return math.max(0, (string.match(infoOf('server'), 'uptime_in_seconds:(%d+)') or 0) - 1) * 1000`;
const ALERT = `redis.call('PUBLISH', ARGV[1], '')`;
const WILL = `${PUT}
redis.call('PUBLISH', ARGV[5], '')`;

export interface LookoutKeys {
  readonly sessions: string;
  /** The key of the leader's lease, which is also its channel. */
  readonly lease: string;
  /** The first part of the channels of packets. */
  readonly packets: string;
}

export function redisLookout(
  connection: RedisConnection,
  { sessions, lease, packets }: LookoutKeys,
): EngineLookout {
  const run = (script: string, args: readonly string[], signal: AbortSignal): Promise<unknown> =>
    connection.run(script, [sessions], args, signal);
  return {
    async listSessions(signal) {
      const lines = await run(LIST_WITH_TIMES, [], signal);
      const texts = Array.isArray(lines) ? lines.map(String) : [];
      return new Map(texts.map((text) => [text.slice(text.indexOf(' ') + 1), Number.parseInt(text)]));
    },
    mayBeConnected: async (channel, signal) =>
      Number(await run(MAY_LISTEN, [packets + channel], signal)) !== 0,
    measureSolitude: async (signal) => Number(await run(SOLITUDE_MS, [lease], signal)),
    sendAlert: async (channel, signal) => void (await run(ALERT, [packets + channel], signal)),
    prepareWill: async (entry, ttlMs, channel) => () =>
      connection.sendNow(WILL, [sessions], [entry, entry, String(ttlMs), sessions, packets + channel]),
  };
}
