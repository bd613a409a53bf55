/**
 * The counts of the throttler, as the fields of one hash. It has no expiry, because a policy `volatile-…` would evict it, so the nodes
 * delete the counts that have ended. A value is `<end> <count>`, and the field `''` has the cursor of the sweep and the date of its last step.
 */
import type { CountStep, EngineCounts } from '@nest-cluster/core';
import { messageOf, numbersOfStep } from '@nest-cluster/core/engine';
import type { RedisAccess } from '../connection.js';
import { DESPITE_FULL_MEMORY } from '../primary.js';
import { textsIn } from '../store/responses.js';

/** Memory of a count besides its text. */
const COUNT_BYTES = 200;
/** The time between two sweeps: at least `min`, and `count` for each count. That bounds their share of the server's time. In milliseconds. */
const REST_MS = { min: 1_000, count: 0.05 };

/** `ARGV` has a line with the key and the numbers of each step. The one write comes last, so a refusal counts nothing. */
const ADD = `
local function numbersIn(text)
  local numbers = {}
  for digits in string.gmatch(text, '%d+') do numbers[#numbers + 1] = tonumber(digits) end
  return unpack(numbers)
end
local counts, fields = {}, {}
for key, numbers in string.gmatch(ARGV[1], '(%S+) (%S+)') do
  local requests, limit, now, at, since, windowEnd, blockEnd, outside, outsideAt, blocked = numbersIn(numbers)
  local ends, total, log = math.max(windowEnd, blockEnd), 0, ''
  local stored = redis.call('HGET', KEYS[1], key) or ''
  local storedEnd, storedWindow, storedBlock, storedTotal, from = string.match(stored, '^(%d+) %d+ %d+ (%d+) (%d+) (%d+) ()')
  local before = 0
  if from then
    ends, blocked, total = math.max(ends, tonumber(storedEnd)), math.max(blocked, tonumber(storedBlock)), tonumber(storedTotal)
    if tonumber(storedWindow) > now then windowEnd = tonumber(storedWindow) end
    if blocked <= now then since = math.max(since, blocked) end
    while true do
      local time, earlier, after = string.match(stored, '^(%d+):(%d+),?()', from)
      if not time then break end
      if tonumber(time) >= since then
        before, log = total - earlier, string.sub(stored, from)
        break
      end
      from = after
    end
  end
  if blocked > now or outsideAt >= blocked then before = before + outside end
  local room = math.max(0, limit - before)
  local added = blocked > now and 0 or math.min(requests, room + math.min(blockEnd, 1))
  at = math.max(at, blocked)
  if added > 0 and at > tonumber(string.match(string.sub(log, -30), '(%d+):%d+$') or -1) then
    log = log .. string.format(log == '' and '%013d:%d' or ',%013d:%d', at, total)
  end
  local count = string.format('%d %d %d %d %d ', added, before, windowEnd, added > room and blockEnd or blocked, total + added) .. log
  counts[#counts + 1] = count
  fields[#fields + 1] = key
  fields[#fields + 1] = string.format('%d ', ends) .. count
end
redis.call('HSET', KEYS[1], unpack(fields))
return counts`;

/** `ARGV` has the keys. A missing count is an empty text. */
const READ = `
local counts = {}
for index, key in ipairs(ARGV) do counts[index] = string.match(redis.call('HGET', KEYS[1], key) or '', ' (.+)') or '' end
return counts`;

/** Keys are hashes, so the first fields are a sample. */
const MEASURE = `
local found, bytes = redis.call('HSCAN', KEYS[1], '0', 'COUNT', 200)[2], 0
for index = 2, #found, 2 do bytes = bytes + #found[index] + ${COUNT_BYTES} end
return tostring(math.floor(bytes * 2 / math.max(#found, 1) * redis.call('HLEN', KEYS[1])))`;

/** `ARGV`: the date. All nodes share one sweep. The result is `1` if it goes on. */
const SWEEP = `${DESPITE_FULL_MEMORY}
local now = tonumber(ARGV[1])
local cursor, sweptAt = string.match(redis.call('HGET', KEYS[1], '') or '0 0', '(%d+) (%d+)')
local restMs = math.max(${REST_MS.min}, math.floor(redis.call('HLEN', KEYS[1]) * ${REST_MS.count}))
if cursor == '0' and math.abs(now - sweptAt) < restMs then return '0' end
local found = redis.call('HSCAN', KEYS[1], cursor, 'COUNT', 1000)
for index = 1, #found[2], 2 do
  if (tonumber(string.match(found[2][index + 1], '^%d+')) or 0) <= now then redis.call('HDEL', KEYS[1], found[2][index]) end
end
redis.call('HDEL', KEYS[1], '')
if redis.call('HLEN', KEYS[1]) == 0 then return '0' end
redis.call('HSET', KEYS[1], '', found[1] .. ' ' .. ARGV[1])
return found[1] == '0' and '0' or '1'`;

const CLEAR = `return redis.call('DEL', KEYS[1])`;

export class RedisCounts implements EngineCounts {
  private readonly keys: readonly string[];

  constructor(
    private readonly connection: RedisAccess,
    name: string,
  ) {
    this.keys = [name];
  }

  async add(steps: readonly CountStep[], signal: AbortSignal): Promise<readonly string[]> {
    return textsIn(
      await this.connection.run(
        ADD,
        this.keys,
        [steps.map((step) => `${step.key} ${numbersOfStep(step)}`).join('\n')],
        signal,
      ),
    );
  }

  async read(keys: readonly string[], signal: AbortSignal): Promise<readonly (string | undefined)[]> {
    return textsIn(await this.connection.run(READ, this.keys, keys, signal)).map((text) => text || undefined);
  }

  async measure(signal: AbortSignal): Promise<number> {
    return Number(String(await this.connection.run(MEASURE, this.keys, [], signal)));
  }

  async sweep(signal: AbortSignal, now: number): Promise<boolean> {
    return String(await this.connection.run(SWEEP, this.keys, [String(Math.floor(now))], signal)) === '1';
  }

  async clear(signal: AbortSignal): Promise<boolean> {
    await this.connection.run(CLEAR, this.keys, [], signal);
    return false;
  }

  isForbidden(error: unknown): boolean {
    return /^NOPERM |ACL failure|user executing the script|unknown (?:redis )?command/i.test(
      messageOf(error),
    );
  }
}
