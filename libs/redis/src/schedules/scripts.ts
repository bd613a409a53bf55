/**
 * The Lua scripts of the indexed schedules. Each is one atomic step. `KEYS[1]` and `KEYS[2]` are those of the store.
 *
 * `records` is a hash with `<revision> <state> <due> <failing> <bytes>` for each id. The other keys are sorted sets whose members all
 * have the score 0, so they are sorted by their bytes, and any range is counted without reading it. `ids` and `failing` contain ids, and
 * `queues` contains `<handler>/<state><due><name>`. A state is one letter, and a due time has 16 digits.
 */
import { SCHEDULE_ENTRY_PREFIX, UNMOVED_REVISION } from '@nest-cluster/core/engine';
import { ADD_RUNS } from '../history/scripts.js';
import { requireWrites } from '../permissions.js';
import { CHANGE, MAY_CHANGE, REVISION_OF } from '../store/scripts.js';

export const KEY_NAMES = ['records', 'ids', 'queues', 'failing'] as const;

/**
 * A replica refuses the delete, so it gives no outdated answer. No id has this name, which is not UTF-8. Redis only checks its memory at
 * the first write of a script, so all later ones succeed.
 */
const ON_PRIMARY = `redis.call('HDEL', records, '\\255')`;

/** The hash and the sorted sets must change together. */
const MAY_WRITE = requireWrites(
  ['HSET', 'records'],
  ...['ids', 'queues', 'failing'].flatMap((key) => [['ZADD', key] as const, ['ZREM', key] as const]),
);

const START = `
local records, ids, queues, failing = KEYS[3], KEYS[4], KEYS[5], KEYS[6]
local function add(found, id)
  local value = redis.call('HGET', records, id)
  if value then
    found[#found + 1] = id
    found[#found + 1] = value
  end
  return value
end
local function hasEntry(id)
  return redis.call('HGET', KEYS[1], '${SCHEDULE_ENTRY_PREFIX}' .. id)
end
`;

/**
 * `ARGV[1]`: the writes as `packed()` joins them. Calls `execute` for each, and sets `results` to a digit for each: 1 if it was written,
 * 0 if not, and 2 if there is no room. A full server refuses only new schedules, so that those which it has can run and make room.
 * Ids without a handler are no schedules: nodes need them to notice a loss. Each command has a cost of its own, so `write` gathers
 * their arguments until `flush`, which must come before they outgrow the stack of Lua.
 */
const WRITES = `
${requireWrites(['HDEL', 'records'])}
local probe = redis.pcall('HSETNX', records, '\\255', '')
local isFull = type(probe) == 'table'
${ON_PRIMARY}${MAY_WRITE}
if isFull and not string.find(probe.err, 'OOM ', 1, true) then return redis.error_reply('NOPERM HSETNX has failed: ' .. probe.err) end
local function callOf(command, key) return { command, key, size = 2 } end
local setRecords, addIds, addPlaces = callOf('HSET', records), callOf('ZADD', ids), callOf('ZADD', queues)
local dropRecords, dropIds, dropPlaces = callOf('HDEL', records), callOf('ZREM', ids), callOf('ZREM', queues)
local function append(call, first, second)
  local size = call.size
  call[size + 1] = first
  if second then call[size + 2] = second end
  call.size = size + (second and 2 or 1)
end
local function flush()
  for _, call in ipairs({ setRecords, addIds, addPlaces, dropPlaces, dropIds, dropRecords }) do
    if call.size > 2 then redis.call(unpack(call, 1, call.size)) end
    call.size = 2
  end
end
local function write(id, expected, value)
  local stored = redis.call('HGET', records, id)
  local revision, oldState, oldDue, wasFailing = string.match(stored or '', '^(%d+) (%a) (%d+) (%d) ')
  if expected ~= (revision or stored and (string.match(stored, '^(%d+) ') or '1') or '-') then return '0' end
  if isFull and not stored and string.sub(id, 1, 1) ~= '/' then return '2' end
  local handler, name = string.match(id, '^([^/]*/)(.*)$')
  local state, due, isFailing = string.match(value, '^%d+ (%a) (%d+) (%d) ')
  local before, after = oldState and handler .. oldState .. oldDue .. name, state and handler .. state .. due .. name
  if after then append(setRecords, id, value) else append(dropRecords, id) end
  if not stored then append(addIds, '0', id) elseif not after then append(dropIds, id) end
  if before and before ~= after then append(dropPlaces, before) end
  if after and before ~= after then append(addPlaces, '0', after) end
  if isFailing == '1' then redis.call('ZADD', failing, '0', id) elseif wasFailing == '1' then redis.call('ZREM', failing, id) end
  return '1'
end
local function writeAll(execute)
  local writes, at, results = ARGV[1], 1, {}
  while at <= #writes do
    local expected, idLength, valueLength, idAt = string.match(writes, '^(%S+) (%d+) (%d+) ()', at)
    local valueAt = idAt + idLength
    at = valueAt + valueLength
    results[#results + 1] = execute(string.sub(writes, idAt, valueAt - 1), expected, string.sub(writes, valueAt, at - 1), #results)
    if #results % 512 == 0 then flush() end
  end
  flush()
  return table.concat(results)
end
`;

/** `ARGV[2]` may have runs. The result is the digits, the latest revision of the store, and 1 if the runs were stored. */
export const WRITE = `${START}${WRITES}
local digits = writeAll(function (id, expected, value)
  return expected == '-' and hasEntry(id) and '0' or write(id, expected, value)
end)
local hasRuns = false
if ARGV[2] and not isFull then
  ${ADD_RUNS}
  hasRuns = select(2, pcall(addRuns, ARGV[2], digits)) == true
end
return { digits, redis.call('HGET', KEYS[1], '') or '', hasRuns and '1' or '' }`;

/** After the writes, `ARGV` has the key and the revision of each entry. A move frees as much memory as it takes. */
export const ADOPT = `${START}${WRITES}${MAY_CHANGE}${CHANGE}${REVISION_OF}
isFull = false
readClock()
return { writeAll(function (id, expected, value, index)
  local key = ARGV[2 * index + 2]
  if revisionOf(redis.call('HGET', KEYS[1], key) or '') ~= ARGV[2 * index + 3] or write(id, expected, value) ~= '1' then return '0' end
  flush()
  change(key, function (revision)
    redis.call('HDEL', KEYS[1], key)
    redis.call('HSET', KEYS[1], '', revision)
  end)
  return '1'
end) }`;

/** `ARGV`: ids. The result is id and value of each schedule. */
export const READ = `${START}${ON_PRIMARY}
local found = {}
for _, id in ipairs(ARGV) do
  if not add(found, id) and hasEntry(id) then
    found[#found + 1] = id
    found[#found + 1] = '${UNMOVED_REVISION} w ${'0'.repeat(16)} 0 '
  end
end
return found`;

/** From `ARGV[first]` on, each query has the handler with its slash, the state, the greatest due time, the limit and the least due time. */
const QUERIES = `
local function answerAll(first, answer)
  local answers = {}
  for at = first, #ARGV, 5 do
    local queue = ARGV[at] .. ARGV[at + 1]
    answers[#answers + 1] = answer(ARGV[at], queue, '(' .. queue .. ARGV[at + 2] .. '\\255', ARGV[at + 3], ARGV[at + 4], #answers)
  end
  return answers
end
`;

/**
 * `ARGV[1]` is the number of known schedules. Each follows as `<index of the query> <revision> <id>`, and then the queries do. The result
 * has a list for each query, in which the value of a known schedule ends before its bytes. Its only `KEYS` are `records` and `queues`.
 */
export const DUE = `${START}
records, queues = KEYS[1], KEYS[2]
${ON_PRIMARY}${QUERIES}
local known = {}
for at = 2, ARGV[1] + 1 do known[ARGV[at]] = true end
return answerAll(ARGV[1] + 2, function (handler, queue, last, limit, least, index)
  local found, place = {}, index .. ' '
  for _, member in ipairs(redis.call('ZRANGEBYLEX', queues, '[' .. queue .. least, last, 'LIMIT', '0', limit)) do
    local id = handler .. string.sub(member, #queue + 17)
    local header, revision = string.match(add(found, id) or '', '^((%d+ )%a %d+ %d )')
    if header and known[place .. revision .. id] then found[#found] = header end
  end
  return found
end)`;

/** `ARGV`: the two ends of the reserved range, the new due time, and the queries. The result has a list for each. */
export const RESERVE = `${START}${ON_PRIMARY}${MAY_WRITE}${QUERIES}
return answerAll(4, function (handler, queue, last, limit, least)
  local found = {}
  local function take(from, to)
    for _, member in ipairs(redis.call('ZRANGEBYLEX', queues, from, to, 'LIMIT', '0', limit - #found / 2)) do
      local name = string.sub(member, #queue + 17)
      local value = add(found, handler .. name)
      local start, due, rest = string.match(value or '', '^(%d+ %a )(%d+)()')
      if due and due ~= '${'0'.repeat(16)}' then
        redis.call('HSET', records, handler .. name, start .. ARGV[3] .. string.sub(value, rest))
        redis.call('ZADD', queues, '0', queue .. ARGV[3] .. name)
        redis.call('ZREM', queues, member)
      end
    end
  end
  local endsBefore = tonumber(string.sub(last, -17, -2)) < tonumber(ARGV[1])
  take('[' .. queue .. least, endsBefore and last or '(' .. queue .. ARGV[1] .. '\\255')
  take(tonumber(least) > tonumber(ARGV[2]) and '[' .. queue .. least or '(' .. queue .. ARGV[2] .. '\\255', last)
  return found
end)`;

/** The script with one more argument: the most bytes of its reply. The values beyond them end before their bytes. */
function boundReply(script: string): string {
  return `local left = tonumber(table.remove(ARGV))
local answers = (function () ${script} end)()
for _, found in ipairs(answers) do
  for at = 2, #found, 2 do
    left = left - #found[at]
    if left < 0 then found[at] = string.match(found[at], '^%d+ %a %d+ %d ') or '' end
  end
end
return answers`;
}

export const BOUNDED_DUE = boundReply(DUE);
export const BOUNDED_RESERVE = boundReply(RESERVE);

/** `ARGV`: the queries. */
export const COUNT_DUE = `${START}${ON_PRIMARY}${QUERIES}
return answerAll(1, function (_, queue, last, _, least) return tostring(redis.call('ZLEXCOUNT', queues, '[' .. queue .. least, last)) end)`;

/** `ARGV`: the width and the offset of the groups, and one query. The result has the first due time of each group. */
export const LIST_GROUPS = `${START}${ON_PRIMARY}${QUERIES}
return answerAll(3, function (_, queue, last, limit, least)
  local firsts = {}
  while #firsts < tonumber(limit) do
    local member = redis.call('ZRANGEBYLEX', queues, '[' .. queue .. least, last, 'LIMIT', '0', '1')[1]
    if not member then break end
    local due = string.sub(member, #queue + 1, #queue + 16)
    firsts[#firsts + 1] = due
    least = string.format('%016.0f', due - (due - ARGV[2]) % ARGV[1] + ARGV[1])
  end
  return firsts
end)[1]`;

/** `ARGV`: `1` for only the failing ones, the two ends of the range, and the limit. */
export const PAGE = `${START}${ON_PRIMARY}
local found = {}
for _, id in ipairs(redis.call('ZRANGEBYLEX', ARGV[1] == '1' and failing or ids, ARGV[2], ARGV[3], 'LIMIT', 0, ARGV[4])) do add(found, id) end
return found`;

/**
 * The result has a list for each handler: its name, the four counts, and the first due time or nothing. A cluster switches to the index
 * only after this has worked, so it also checks the permissions of writes. Its `KEYS` are only the four of the schedules.
 */
export const COUNTS = `
local records, ids, queues, failing = unpack(KEYS)
${ON_PRIMARY}${MAY_WRITE}
local size = redis.call('HLEN', records)
if redis.call('ZCARD', ids) ~= size or redis.call('ZCARD', queues) ~= size then
  return redis.error_reply('DAMAGED Redis has deleted a part of the schedules. Set maxmemory-policy to noeviction, delete the keys ' ..
    table.concat({ records, ids, queues, failing }, ' ') .. ', and import a backup')
end
local function count(key, start)
  return tostring(redis.call('ZLEXCOUNT', key, '[' .. start, '(' .. start .. '\\255'))
end
local function first(key, from, to)
  return redis.call('ZRANGEBYLEX', key, from, to, 'LIMIT', 0, 1)[1]
end
local all, id = {}, first(ids, '-', '+')
while id do
  local handler = string.match(id, '^[^/]*')
  local start = handler .. '/'
  local waiting = first(queues, '[' .. start .. 'w', '(' .. start .. 'x') or ''
  all[#all + 1] = { handler, count(ids, start), count(queues, start .. 'r'), count(queues, start .. 'g'), count(failing, start),
    string.sub(waiting, #start + 2, #start + 17) }
  id = first(ids, '[' .. handler .. '0', '+')
end
return all`;
