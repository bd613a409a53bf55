/**
 * The Lua script that finds the runs which give way when memory is short. `MEMORY USAGE` would need another permission, and would not tell
 * the lanes apart. So it splits each lane into periods, and takes the size of their runs from samples.
 */
import { INFO } from '../primary.js';
import { START } from './scripts.js';

const PERIODS = 8;
const SAMPLES = 8;
/** Samples are the latest runs of a period, and may be unlike the others. So a period with over this share of all runs is halved. */
const PERIOD_SHARE_MAX = 1 / 32;
/** What Redis takes for the two members of a run besides their texts, and for each byte of those. */
const RUN_BYTES = 170;
const TEXT_FACTOR = 1.08;
/** A history that had nothing to give is measured again when its part of the memory has changed by this share. */
const CHANGE_SHARE = 0.03;

const LANES = `
local function boundAt(lane, time)
  return '(l' .. lane .. ' ' .. string.gsub(string.format('%014.0f', time), '%d', function (digit) return string.format('%x', 15 - digit) end) .. 'g'
end
local function countBefore(lane, time)
  return redis.call('ZLEXCOUNT', runs, boundAt(lane, time), '(l' .. lane .. '!')
end
local function listBefore(lane, time, limit)
  return redis.call('ZRANGEBYLEX', runs, boundAt(lane, time), '(l' .. lane .. '!', 'LIMIT', '0', limit)
end
local function findLatest(low, high, holds)
  while low < high do
    local middle = math.ceil((low + high) / 2)
    if holds(middle) then low = middle else high = middle - 1 end
  end
  return low
end
local function measurePeriod(lane, from, before, countMax)
  local count, chars = countBefore(lane.name, before) - lane.count, 0
  if count == 0 then return end
  if count > countMax and before - from > 1 then
    local middle = math.floor((from + before) / 2)
    measurePeriod(lane, from, middle, countMax)
    return measurePeriod(lane, middle, before, countMax)
  end
  local samples = listBefore(lane.name, before, math.min(count, ${SAMPLES}))
  for _, member in ipairs(samples) do
    local place, run = string.match(member, '^%S+ (%S+) (%S+)$')
    chars = chars + #member + #(findRun(run, place) or '')
  end
  lane[#lane + 1] = { count = count, runBytes = ${RUN_BYTES} + ${TEXT_FACTOR} * chars / #samples }
  lane.count = lane.count + count
end
local function measureLane(name, countMax)
  local latest = listBefore(name, 1e14 - 1, 1)[1]
  if not latest then return nil end
  local ends = 1 + string.gsub(string.sub(latest, #name + 3, #name + 16), '%x', function (digit) return 15 - tonumber(digit, 16) end)
  local begins = findLatest(0, ends, function (time) return countBefore(name, time) == 0 end)
  local lane = { name = name, begins = begins, ends = ends, count = 0 }
  local function endOf(period) return math.ceil(begins + (ends - begins) * period / ${PERIODS}) end
  for period = 1, ${PERIODS} do measurePeriod(lane, endOf(period - 1), endOf(period), countMax) end
  return lane
end
local function sumBytesBefore(lanes, time)
  local bytes = 0
  for _, lane in ipairs(lanes) do
    local left = countBefore(lane.name, time)
    for _, period in ipairs(lane) do
      bytes = bytes + math.min(left, period.count) * period.runBytes
      left = math.max(0, left - period.count)
    end
  end
  return bytes
end
`;

/**
 * `ARGV`: the shares `full`, `calm` and `kept`, the mark of the last result, and the lanes of each group with spaces between them. The
 * result is a mark, and pairs of a lane and a time. The mark is the number of members for each byte at which there was nothing to give.
 */
export const SURPLUS = `${START}${INFO}${LANES}
local memory = infoOf('memory')
local function readField(name) return tonumber(string.match(memory, '\\n' .. name .. ':(%d+)') or 0) end
local most, used = readField('maxmemory'), readField('used_memory') - readField('mem_not_counted_for_evict')
if most == 0 or used < most * ARGV[1] then return { '0' } end
local members = redis.call('ZCARD', runs)
local mark = members / most
if math.abs(mark - ARGV[4]) <= mark * ${CHANGE_SHARE} then return { ARGV[4] } end
local groups, total = {}, 0
for at = 5, #ARGV do
  local group = { ends = 0 }
  for name in string.gmatch(ARGV[at], '%S+') do
    local lane = measureLane(name, math.max(${SAMPLES}, members / 2 * ${PERIOD_SHARE_MAX}))
    if lane then group[#group + 1], group.ends = lane, math.max(group.ends, lane.ends) end
  end
  group.bytes = sumBytesBefore(group, group.ends)
  groups[#groups + 1], total = group, total + group.bytes
end
local found, surplus = { '0' }, math.min(used - most * ARGV[2], total - most * ARGV[3])
for _, group in ipairs(groups) do
  if surplus <= 0 then break end
  local before = findLatest(0, group.ends, function (time) return sumBytesBefore(group, time) <= surplus end)
  for _, lane in ipairs(group) do
    if lane.begins < before then
      found[#found + 1] = lane.name
      found[#found + 1] = string.format('%.0f', math.min(before, lane.ends))
    end
  end
  surplus = surplus - group.bytes
end
return #found > 1 and found or { tostring(mark) }`;
