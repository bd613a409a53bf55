/**
 * The Lua scripts of records. Each record is a key with the value `<version> <period> <size> <bytes>`.
 *
 * Redis does not tell a script when a key has expired. So the hash `KEYS[1]` counts the size of the records for each period in which
 * some expire, and a period stops counting at its end. A period is named by that end, by the clock of the node that wrote the record.
 *
 * A policy `volatile-…` evicts exactly the keys that expire. There a record has no expiry of its own, the hash `KEYS[2]` has its date, and
 * the nodes delete it. If a key has an expiry, as those of 0.3 do, that counts instead of the date.
 *
 * `KEYS[3]` has the date of the next sweep, or says that none is needed. Further keys are records. The last of `ARGV` is the date of the node.
 */
import { requireWrites } from '../permissions.js';
import { DESPITE_FULL_MEMORY, INFO, PRIMARY } from '../primary.js';

/** Each step of a sweep delays the next sweep of any node by so many milliseconds. That bounds their share of the server's time. */
const REST_MS = 50;

/** `ttlOf` returns -2 for a record that is missing or has expired, and also whether its key has no expiry of its own. */
const EXPIRY = `
local time = redis.pcall('TIME')
local now = time.err and tonumber(ARGV[#ARGV]) or time[1] * 1000 + math.floor(time[2] / 1000)
local function digitsOf(number) return string.format('%.0f', number) end
local function fieldOf(key) return string.sub(key, #KEYS[1] + 2) end
local function ttlOf(key)
  local ttl = redis.call('PTTL', key)
  if ttl ~= -1 then return ttl, false end
  local date = tonumber(redis.call('HGET', KEYS[2], fieldOf(key)) or string.match(redis.call('GETRANGE', key, 0, 63), '^%d+ (%d+) ') or '')
  return not date and -1 or date > now and date - now or -2, true
end
`;

/** A server that does not tell its policy may have any. */
const POLICY = `${INFO}
local policy = string.match(infoOf('memory'), 'maxmemory_policy:(%a+)') or 'volatile'
`;

/** A record without its date would outlive it. */
const MAY_WRITE = requireWrites(
  ['HSET', 'KEYS[1]'],
  ['HDEL', 'KEYS[1]'],
  ['HSET', 'KEYS[2]'],
  ['SET', 'KEYS[3]'],
);

/** The result has the value and the time to live of each. A missing record has the time -2. */
export const READ = `${PRIMARY}${EXPIRY}
local found = {}
for index = 4, #KEYS do
  local ttl = ttlOf(KEYS[index])
  found[#found + 1] = ttl == -2 and '' or redis.call('GETRANGE', KEYS[index], 0, -1)
  found[#found + 1] = digitsOf(ttl)
end
return found`;

/**
 * `ARGV` has two parts for each: `<expected> <ttl> <1 if it is essential>`, and its value. The result has a
 * letter for each: written, conflict, or full. Essential writes come last, because Redis checks its memory only until the first write.
 */
export const WRITE = `${MAY_WRITE}${EXPIRY}${POLICY}
local results, sizes = {}, {}
local function count(period, size) sizes[period] = (sizes[period] or 0) + size end
local function execute(key, expected, ttl, value)
  local header = redis.call('GETRANGE', key, 0, 63)
  local version, period, size = string.match(header, '^(%d+) (%d+) (%d+) ')
  local left, wasKept = ttlOf(key)
  if expected ~= 'any' and expected ~= ((header == '' or left == -2) and 'absent' or version) then return 'c' end
  local isKept = policy == 'volatile' and ttl ~= '0'
  local reply = ttl == '0' and redis.pcall('DEL', key) or isKept and redis.pcall('SET', key, value) or redis.pcall('SET', key, value, 'PX', ttl)
  if type(reply) == 'table' and reply.err then
    if string.find(reply.err, 'OOM ', 1, true) then return 'f' end
    return reply
  end
  if isKept then redis.call('HSET', KEYS[2], fieldOf(key), digitsOf(now + ttl))
  elseif wasKept then redis.call('HDEL', KEYS[2], fieldOf(key)) end
  if version then count(period, -size) end
  if ttl ~= '0' then count(string.match(value, '^%d+ (%d+) (%d+) ')) end
  return 'w'
end
for _, pass in ipairs({ '0', '1' }) do
  for index = 1, #KEYS - 3 do
    local expected, ttl, isEssential = string.match(ARGV[2 * index - 1], '(%S+) (%d+) (%d)')
    if isEssential == pass then
      if pass == '1' then ${DESPITE_FULL_MEMORY} end
      results[index] = execute(KEYS[index + 3], expected, ttl, ARGV[2 * index])
      if type(results[index]) == 'table' then return redis.error_reply(string.match(results[index].err, '%-(%u+ .*)') or results[index].err) end
    end
  end
end
for period, size in pairs(sizes) do
  if size ~= 0 then
    local total = (redis.call('HGET', KEYS[1], period) or 0) + size
    if total > 0 then redis.call('HSET', KEYS[1], period, digitsOf(total)) else redis.call('HDEL', KEYS[1], period) end
  end
end
return table.concat(results)`;

/** The result is the size of all records. */
export const MEASURE = `
local periods, total = redis.call('HGETALL', KEYS[1]), 0
for index = 1, #periods, 2 do
  if tonumber(periods[index]) > tonumber(ARGV[1]) then total = total + periods[index + 1]
  else redis.call('HDEL', KEYS[1], periods[index]) end
end
return string.format('%.0f', total)`;

/** `ARGV`: the cursor. The result is the next cursor, and the hashes of some keys. A client may have put a prefix before `KEYS[1]`. */
export const LIST = `${PRIMARY}
local pattern = string.gsub(KEYS[1], '[%*%?%[%]\\\\]', '\\\\%0') .. ':*'
local found = redis.call('SCAN', ARGV[1], 'MATCH', pattern, 'COUNT', 1000)
local page = { found[1] }
for _, key in ipairs(found[2]) do page[#page + 1] = string.sub(key, #KEYS[1] + 2) end
return page`;

/** Like `LIST`, for the dates that have passed. Their keys may be gone. */
export const LIST_EXPIRED = `${EXPIRY}
local found = redis.call('HSCAN', KEYS[2], ARGV[1], 'COUNT', 1000)
local page = { found[1] }
for index = 1, #found[2], 2 do
  if tonumber(found[2][index + 1]) <= now then page[#page + 1] = found[2][index] end
end
return page`;

/**
 * Sizes that are right stay so while Redis evicts nothing. `KEYS[3]` then has the negated number of its earlier evictions, so that no new
 * node reads all records.
 */
const SETTLED = `${POLICY}
local settled = policy == 'noeviction' and '-' .. (string.match(infoOf('stats'), 'evicted_keys:(%d+)') or '0')
local function settle() if settled then redis.pcall('SET', KEYS[3], settled) end end
`;

/** The result is empty if no sweep is due. Otherwise it is `1`, and each period with its size. */
export const BEGIN_SWEEP = `${EXPIRY}${SETTLED}
local sizes, due = redis.call('HGETALL', KEYS[1]), redis.call('GETRANGE', KEYS[3], 0, -1)
if #sizes == 0 and due ~= settled then settle() end
local mayBeEvicted = #sizes > 0 and due ~= settled
if not mayBeEvicted and redis.call('PTTL', KEYS[2]) == -2 then return {} end
if (tonumber(due) or 0) > now then return {} end
table.insert(sizes, 1, '1')
return sizes`;

/** The result is the period and the size of each record that lives. `SET` removes an expiry, because `PERSIST` would be another permission. */
export const SWEEP = `${MAY_WRITE}${EXPIRY}${POLICY}${DESPITE_FULL_MEMORY}
redis.call('SET', KEYS[3], digitsOf(math.max(tonumber(redis.call('GETRANGE', KEYS[3], 0, -1)) or 0, now) + ${REST_MS}))
local found = {}
for index = 4, #KEYS do
  local key = KEYS[index]
  local ttl, isKept = ttlOf(key)
  local period, size = string.match(redis.call('GETRANGE', key, 0, 63), '^%d+ (%d+) (%d+) ')
  if ttl == -2 then
    redis.call('DEL', key)
    redis.call('HDEL', KEYS[2], fieldOf(key))
  elseif period then
    if policy ~= 'volatile' then
      if isKept then redis.call('PEXPIRE', key, digitsOf(ttl)) end
      redis.call('HDEL', KEYS[2], fieldOf(key))
    elseif not isKept then
      redis.call('HSET', KEYS[2], fieldOf(key), digitsOf(now + ttl))
      redis.call('SET', key, redis.call('GETRANGE', key, 0, -1))
    end
    found[#found + 1] = period
    found[#found + 1] = size
  end
end
return found`;

/** `ARGV`: `<period> <size before the sweep> <size that it found>`. It may have missed what was added meanwhile. */
export const END_SWEEP = `${SETTLED}${DESPITE_FULL_MEMORY}
settle()
for index = 1, #ARGV - 1 do
  local period, before, found = string.match(ARGV[index], '(%S+) (%d+) (%d+)')
  local counted = tonumber(redis.call('HGET', KEYS[1], period) or 0)
  local size = found + math.max(0, counted - before)
  if size == 0 then redis.call('HDEL', KEYS[1], period)
  elseif size < counted then redis.call('HSET', KEYS[1], period, string.format('%.0f', size)) end
end
return {}`;

/**
 * `KEYS[4]` is no record. The result is the first command that the server refuses with its error, or empty. The commands that write are
 * not tried, because the lease and the store need them too.
 */
export const CHECK = `
for _, call in ipairs({ { 'SCAN', '0', 'COUNT', 1 }, { 'GETRANGE', KEYS[4], 0, 0 }, { 'PTTL', KEYS[4] }, { 'HGETALL', KEYS[4] } }) do
  local reply = redis.pcall(unpack(call))
  if type(reply) == 'table' and reply.err then return call[1] .. ' ' .. reply.err end
end
return ''`;
