/**
 * The Lua scripts of the store. Each is one atomic step.
 *
 * `KEYS[1]` is a hash with one field for each entry: `<revision> <bytes>`. Its field `''`, which no entry can have,
 * contains the latest revision. `KEYS[2]` is a stream with the keys that changed, by revision. Without the field `''`,
 * another program has deleted the entries. The next change or list then begins a new stream, so all nodes notice it.
 */
import type { EngineSpaceName } from '@nest-cluster/core';
import { requireWrites } from '../permissions.js';
import { CLOCK, DESPITE_FULL_MEMORY, EVICTION, INFO, PRIMARY, REPLICAS } from '../primary.js';

/** Number of changes that are kept for nodes that were disconnected. */
export const CHANGES_KEPT = { min: 10_000, max: 100_000 };
/** Desired length of a response, in bytes. The server does nothing else while it creates one. A page of changes must hold several batches. */
export const PAGE_BYTES = { min: 256 * 1_024, max: 4 * 1_024 * 1_024 };

/** Stands for the revision of a value that does not begin with one. Such an entry exists, so no write may take it for absent. */
export const UNKNOWN_REVISION = 1;

export const REVISION_OF = `
local function revisionOf(value)
  local digits = string.match(value, '^([1-9]%d*) ')
  return digits and tonumber(digits) < 2 ^ 53 and digits
end
`;

/** Must come before the first `change`. Other nodes would never hear of a write that is missing in the stream. */
export const MAY_CHANGE = requireWrites(['HSET', 'KEYS[1]'], ['XADD', 'KEYS[2]']);

/**
 * `change` adds a change of one key. Revisions are the server's time in microseconds, so they grow although the entries
 * were deleted, or a fail-over has lost some. `write` stores the new revision, and is called first, because it may fail.
 */
export const CHANGE = `
local latest = redis.call('HGET', KEYS[1], '')
local now, kept = nil, '${CHANGES_KEPT.max}'
local function readClock()
  ${CLOCK}
  now = time[1] * 1000000 + time[2]
end
local function change(key, write)
  if not now then readClock() end
  local revision = string.format('%.0f', math.max((latest or 0) + 1, now))
  if not latest then redis.call('DEL', KEYS[2]) end
  write(revision)
  redis.call('XADD', KEYS[2], 'MAXLEN', '~', kept, revision, 'key', key)
  latest = revision
end
`;

/** The time that a change would get as its revision. */
export const READ_CLOCK = `${DESPITE_FULL_MEMORY}${CLOCK} return string.format('%.0f', time[1] * 1000000 + time[2])`;

/** No key has this field, which is not UTF-8. */
const BIRTH_FIELD = `'\\254'`;

/**
 * Follows `PRIMARY`. Adds the time at which the hash was created to the era. `FLUSHALL` and evictions delete locks without a
 * restart, and their holders do not know.
 */
const BIRTH = `
local birth = redis.call('HGET', KEYS[1], ${BIRTH_FIELD})
if not birth then
  ${DESPITE_FULL_MEMORY}${CLOCK}
  birth = table.concat(time, '.')
  redis.call('HSET', KEYS[1], ${BIRTH_FIELD}, birth)
end
era = era .. '/' .. birth
`;

/** Follows `PRIMARY`. `KEYS[3]` is the hash of the store. */
const STORE_HEAD = `
local storeEra, storeLatest = era, redis.call('HGET', KEYS[3], '') or '0'
`;

/** The scripts that differ between the spaces. A full store must not stop members and locks. */
export function scriptsOf(space: EngineSpaceName): Readonly<Record<'write' | 'read', string>> {
  if (space === 'locks')
    return {
      write: `${PRIMARY}${STORE_HEAD}${BIRTH}${DESPITE_FULL_MEMORY}${WRITE} return { era, text, storeEra, storeLatest }`,
      read: PRIMARY + BIRTH + READ,
    };
  const start = space === 'store' ? '' : DESPITE_FULL_MEMORY;
  // `INFO` costs a fifth of a write. A replica refuses writes by itself, but its answers without a write may be outdated.
  return {
    write: `${start}${WRITE} if latest == before then ${PRIMARY} end return { '', text }`,
    read: PRIMARY + READ,
  };
}

/**
 * `ARGV`: the channel or nothing, the start of the message, the last revision that the node knows, the writes as `packed()`
 * joins them, and the number of changes to keep. It sets `text` to two words for each write: the new revision and the one before, or `conflict`
 * and the current revision, which may be empty. Its last word is the latest revision. The message ends with the same text. A
 * refused `PUBLISH` must not look like a refused write.
 *
 * `wasDeleted`: the missing entry may have been deleted after the revision that the node knows. The delete of a missing entry is a
 * change as well, so it also stops a late write.
 */
const WRITE = `${MAY_CHANGE}${CHANGE}${REVISION_OF}
kept = ARGV[5] or kept
local before, results = latest, {}
local changed, isComplete
local function wasDeleted(key)
  if tonumber(before or 0) <= tonumber(ARGV[3]) then return false end
  if not changed then
    local changes = redis.call('XRANGE', KEYS[2], ARGV[3], '+', 'COUNT', ${CHANGES_KEPT.min})
    changed, isComplete = {}, changes[1] and changes[1][1] == ARGV[3] .. '-0' and #changes < ${CHANGES_KEPT.min}
    for index = 2, #changes do changed[changes[index][2][2]] = true end
  end
  return changed[key] or not isComplete
end
local function execute(key, expected, value)
  local stored = redis.call('HGET', KEYS[1], key)
  local current = stored and (revisionOf(stored) or '${UNKNOWN_REVISION}')
  if expected ~= (current or 'absent') then return 'conflict', current or '' end
  if not current and value ~= '' and wasDeleted(key) then return 'conflict', '' end
  local previous = latest or '0'
  if value ~= '' then
    change(key, function (revision)
      redis.call('HSET', KEYS[1], '', revision, key, revision .. value)
    end)
  else
    ${DESPITE_FULL_MEMORY}
    change(key, function (revision)
      redis.call('HDEL', KEYS[1], key)
      redis.call('HSET', KEYS[1], '', revision)
    end)
  end
  return latest or '0', previous
end
local writes, at = ARGV[4], 1
while at <= #writes do
  local expected, keyLength, valueLength, keyAt = string.match(writes, '^(%S+) (%d+) (%d+) ()', at)
  local valueAt = keyAt + keyLength
  at = valueAt + valueLength
  local first, second = execute(string.sub(writes, keyAt, valueAt - 1), expected, string.sub(writes, valueAt, at - 1))
  results[#results + 1] = first
  results[#results + 1] = second
end
results[#results + 1] = latest or '0'
local text = table.concat(results, ' ')
if latest ~= before and ARGV[1] ~= '' then redis.pcall('PUBLISH', ARGV[1], ARGV[2] .. ' ' .. text) end
`;

/** `ARGV`: key. The result is the era, and the value if there is one. */
const READ = `
return { era, redis.call('HGET', KEYS[1], ARGV[1]) or nil }`;

/**
 * `ARGV`: the cursor of the previous page. The result is the era, the latest revision, the rule by which the
 * server may delete the entries, the next cursor, `1` if the server has replicas, `1` if it writes a log to the disk, and then
 * key and value of each entry. The latest revision must be in
 * the stream, because `CHANGES` begins there.
 */
export const LIST = `${PRIMARY}${REPLICAS}${CHANGE}
if not latest or #redis.call('XRANGE', KEYS[2], latest, latest) == 0 then
  ${MAY_CHANGE}${DESPITE_FULL_MEMORY}
  change('', function (revision) redis.call('HSET', KEYS[1], '', revision) end)
end
${EVICTION}
local appends = string.match(infoOf('persistence'), 'aof_enabled:(%d)')
local page, size, cursor = { era .. replicas, latest, eviction, '', replicas, appends or '' }, 0, ARGV[1]
repeat
  local found = redis.call('HSCAN', KEYS[1], cursor, 'COUNT', 10)
  cursor = found[1]
  for index = 1, #found[2], 2 do
    local key, value = found[2][index], found[2][index + 1]
    if key ~= ${BIRTH_FIELD} then
      page[#page + 1] = key
      page[#page + 1] = value
      size = size + #key + #value
    end
  end
until cursor == '0' or size > ${PAGE_BYTES.min}
page[4] = cursor
return page`;

/**
 * `ARGV`: the last known revision, and the desired length. The result is the era, the latest revision, that of the last change on this page,
 * and then key, revision and value of each change. The value is `''` if the entry was deleted. The result is only the
 * era if changes are missing. Changes that a later one has replaced are left out.
 */
export const CHANGES = `${PRIMARY}${REPLICAS}${REVISION_OF}
local latest = redis.call('HGET', KEYS[1], '')
local changes = redis.call('XRANGE', KEYS[2], ARGV[1], '+', 'COUNT', 1000)
if not latest or not changes[1] or changes[1][1] ~= ARGV[1] .. '-0' then return { era } end
local last = {}
for index, change in ipairs(changes) do last[change[2][2]] = index end
local page, size = { era .. replicas, latest, ARGV[1] }, 0
for index = 2, #changes do
  local revision, key = string.match(changes[index][1], '%d+'), changes[index][2][2]
  page[3] = revision
  if last[key] == index then
    local value = key ~= '' and redis.call('HGET', KEYS[1], key) or ''
    local written = revisionOf(value)
    if not written or written == revision then
      for _, text in ipairs({ key, revision, value }) do page[#page + 1] = text end
    end
    size = size + #key + #value
    if size > tonumber(ARGV[2]) then break end
  end
end
return page`;

/**
 * `ARGV`: a revision and its era. The result is `1` if the server has lost no change up to it: the stream has it, or the same
 * server has dropped it from a stream that is full. A stream that began anew after the entries were deleted is shorter.
 */
export const IS_INTACT = `${PRIMARY}
if #redis.call('XRANGE', KEYS[2], ARGV[1], ARGV[1]) > 0 then return { '1' } end
local isFull = #redis.call('XRANGE', KEYS[2], ARGV[1], '+', 'COUNT', ${CHANGES_KEPT.min}) == ${CHANGES_KEPT.min}
return { era == ARGV[2] and isFull and '1' or '0' }`;

/** The result is the era as in `CHANGES`, and the latest revisions of the store and of the members, whose hash may be `KEYS[3]`. */
export const HEADS = `${PRIMARY}${REPLICAS}
return { era .. replicas, redis.call('HGET', KEYS[1], '') or '', KEYS[3] and redis.call('HGET', KEYS[3], '') or '' }`;

/** `ARGV`: keys. The result has the value of each, or `''`. */
export const READ_MANY = `${PRIMARY}
local values = {}
for index, key in ipairs(ARGV) do values[index] = redis.call('HGET', KEYS[1], key) or '' end
return values`;

export const READ_EVICTION = `${INFO}${EVICTION}return eviction`;
