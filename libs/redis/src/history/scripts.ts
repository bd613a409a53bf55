/**
 * The Lua scripts of the history of runs. It is one sorted set, which is the last of `KEYS`, so Redis keeps or evicts it as a whole. All
 * scores are 0, and a run has two members: `n<name> <place> <lane> <bytes>` and `l<lane> <place> <name>`. A place is an id with inverted
 * digits, so the latest run comes first without a command that the index of schedules does not need too.
 */

/** Beyond this share of `maxmemory`, no runs are added. The leader deletes old ones before that. */
export const MEMORY_SHARE_MAX = 0.8;
/** A server that evicts a cache is always full. There, a history goes on while it has fewer members than one for so many bytes, which is more than the leader leaves. */
const BYTES_FOR_MEMBER = 1_400;

export const START = `
local runs = KEYS[#KEYS]
local function findRun(name, place)
  local start = 'n' .. name .. ' ' .. place
  return redis.call('ZRANGEBYLEX', runs, '[' .. start, '(' .. start .. '!', 'LIMIT', '0', '1')[1]
end
`;

/** Defines `addRuns`, which returns false if memory is short. `results` has a digit for each write, and only those with 1 add their runs. */
export const ADD_RUNS = `${START}
local function isMemoryShort()
  local info = redis.pcall('INFO', 'memory')
  local most = type(info) == 'string' and tonumber(string.match(info, '^%d+', (string.find(info, '\\nmaxmemory:', 1, true) or #info) + 11))
  if not most or most == 0 or tonumber(string.match(info, 'used_memory:(%d+)')) < most * ${MEMORY_SHARE_MAX} then return false end
  return string.find(info, 'noeviction', 1, true) or redis.call('ZCARD', runs) * ${BYTES_FOR_MEMBER} > most
end
local function addRuns(rows, results)
  if isMemoryShort() then return false end
  local at = 1
  while at <= #rows do
    local write, replaces, name, place, lane, length, bytesAt = string.match(rows, '^(%d+) (%d) (%S+) (%S+) (%S+) (%d+) ()', at)
    at = bytesAt + length
    local old = findRun(name, place)
    if string.sub(results, write, write) == '1' and (replaces == '1' or not old) then
      local rest = ' ' .. place .. ' '
      if old then redis.call('ZREM', runs, old, 'l' .. string.match(old, '^%S+ %S+ (%S+)') .. rest .. name) end
      redis.call('ZADD', runs, '0', 'n' .. name .. rest .. lane .. ' ' .. string.sub(rows, bytesAt, at - 1), '0', 'l' .. lane .. rest .. name)
    end
  end
  return true
end
`;

/** `ARGV[1]`: the result of `packRuns()`. */
export const APPEND = `${ADD_RUNS}
return addRuns(ARGV[1], '1') and 1 or 0`;

/** `ARGV`: the offset and the limit in each range, and the two ends of each. The result has the members of all. */
export const READ = `
local found = {}
for at = 3, #ARGV, 2 do
  for _, member in ipairs(redis.call('ZRANGEBYLEX', KEYS[1], ARGV[at], ARGV[at + 1], 'LIMIT', ARGV[1], ARGV[2])) do found[#found + 1] = member end
end
return found`;

/** `ARGV`: the two ends of each range. */
export const COUNT = `
local counts = {}
for at = 1, #ARGV, 2 do counts[#counts + 1] = tostring(redis.call('ZLEXCOUNT', KEYS[1], ARGV[at], ARGV[at + 1])) end
return counts`;

/** `ARGV`: the members of runs in their lanes. */
export const REMOVE = `${START}
for _, member in ipairs(ARGV) do
  local place, name = string.match(member, '^%S+ (%S+) (%S+)$')
  local run = redis.call('ZREM', runs, member) == 1 and findRun(name, place)
  if run then redis.call('ZREM', runs, run) end
end
return #ARGV`;
