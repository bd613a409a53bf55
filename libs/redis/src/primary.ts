/** Parts of Lua scripts that ask about the server. Providers refuse some commands in scripts, or leave out parts of their answers. */

/** A time in the year 2286, in milliseconds. */
const FAR_MS = 10 ** 13;

/** Defines `infoOf(section)`, which returns an empty text if the server refuses. A missing field means that nothing is known. */
export const INFO = `
local function infoOf(section)
  local text = redis.pcall('INFO', section)
  return type(text) == 'string' and text or ''
end
`;

/**
 * Sets `time` to the seconds and microseconds of the server's clock. If the server refuses `TIME`, the remaining life of the hash
 * `KEYS[1]` tells the time, which must have no expiry of its own. No field has the name that keeps it in existence meanwhile.
 * That is a write, which a full server refuses unless `DESPITE_FULL_MEMORY` comes first.
 */
export const CLOCK = `
local time = redis.pcall('TIME')
if time.err then
  redis.call('HSET', KEYS[1], '\\255', '')
  local isRefused = type(redis.pcall('PERSIST', KEYS[1])) ~= 'number' or redis.pcall('PEXPIREAT', KEYS[1], '${FAR_MS}') ~= 1
  local left = redis.pcall('PTTL', KEYS[1])
  redis.pcall('PERSIST', KEYS[1])
  redis.call('HDEL', KEYS[1], '\\255')
  if isRefused or type(left) ~= 'number' then redis.call('TIME') end
  local ms = ${FAR_MS} - left
  time = { math.floor(ms / 1000), ms % 1000 * 1000 }
end
`;

/**
 * Beginning of Lua scripts that must run on the primary. Sets `info` and `era`, and includes `INFO`.
 *
 * The era is the replication id. It changes when the server starts, and when a replica becomes the primary. The
 * `run_id` stays the same if a primary becomes a replica and then the primary again, perhaps without the last
 * writes. Without a replication id, a fail-over may go unnoticed, and `REPLICAS` reports that.
 */
export const PRIMARY = `${INFO}
local info = infoOf('replication')
if (string.match(info, 'role:(%a+)') or 'master') ~= 'master' then
  return redis.error_reply('READONLY the server is a replica')
end
local replicationId = string.match(info, 'master_replid:(%w+)')
local era = replicationId or string.match(infoOf('server'), 'run_id:(%w+)') or 'unknown'
`;

/**
 * Follows `PRIMARY`. Sets `replicas` to `1` if the server has a replica, or had or was one recently. Sets it to `?` if the
 * server does not tell, and otherwise to `0`.
 *
 * The backlog outlasts a replica, but a backup creates one too. `redis-cli --rdb` sends `SYNC` and announces no port; a replica
 * sends `PSYNC`. Without statistics, every backlog counts.
 */
export const REPLICAS = `
local function hasReplicas()
  if not string.find(info, 'repl_backlog_active:1') then return false end
  if string.find(info, ',port=[1-9]') then return true end
  local calls = infoOf('commandstats')
  if not string.find(calls, 'cmdstat_') then return true end
  for _, command in ipairs({ 'psync', 'replicaof', 'slaveof' }) do
    if string.find(calls, 'cmdstat_' .. command .. ':calls=[1-9]') then return true end
  end
  -- Redis Cluster promotes a replica without a command.
  return string.find(info, 'second_repl_offset:%d') and string.find(infoOf('cluster'), 'cluster_enabled:1')
end
local replicas = not replicationId and '?' or hasReplicas() and '1' or '0'
`;

/** Follows `INFO`. Sets `eviction` to the policy by which a full server may delete keys without an expiry, or to an empty text. */
export const EVICTION = `
local memory = infoOf('memory')
local eviction = not string.find(memory, 'maxmemory:0%s') and string.match(memory, 'maxmemory_policy:(allkeys[%w-]+)') or ''
`;

/**
 * Lets a script write to the hash `KEYS[1]` although the memory is full, for small writes that a cluster cannot do without.
 * Redis only checks the first write of a script, and always allows a delete. No field has this name, which is not UTF-8.
 */
export const DESPITE_FULL_MEMORY = `redis.call('HDEL', KEYS[1], '\\255')`;
