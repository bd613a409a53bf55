/**
 * Measures the memory of Redis. Under a policy `volatile-…` a full server is normal, and only the keys without an expiry can make it refuse
 * writes. Redis does not say what those take, so the node adds up what it can see. What it cannot see counts as evictable, because a
 * server that is full of cached values must still admit logins.
 */
import type { StoreEngineMemory } from '@nest-cluster/core';
import { BACKGROUND_RUNTIME } from '@nest-cluster/core/engine';
import { INFO } from '../primary.js';
import { textsIn } from './responses.js';

/** Least memory of a key that no census has measured. For a record, it stands for the date. */
const KEY_BYTES = 64;
/** Memory of the server that `INFO` does not list. Redis 7 keeps a histogram of 24 KiB for each command in use. */
const UNLISTED_BYTES = 768 * 1_024;
/** Memory that Redis takes for one estimated byte of a record. */
const RECORD_FACTOR = 4 / 3;
/** A measurement continues the census for so long, in milliseconds. */
const SLICE_MS = 1_000;
/** The time between two censuses, in milliseconds. It grows with their steps, which bounds their share of the server's time. */
const REST_MS = { min: 60_000, perStep: 2_000 };

/** `KEYS[1]` has the entries of the store. A client may have put a prefix before it. */
const RECORDS = `local records = string.match(KEYS[1], '^.*:') .. 'records'`;

/** `ARGV`: the date. The result is `INFO memory`. Under `volatile-…`, `INFO keyspace` and the size of the records follow. */
const MEMORY = `${INFO}
local memory = infoOf('memory')
if not string.find(memory, 'maxmemory_policy:volatile', 1, true) then return { memory } end
${RECORDS}
local sizes, total = redis.pcall('HGETALL', records), 0
for index = 1, #sizes, 2 do
  if tonumber(sizes[index]) > tonumber(ARGV[1]) then total = total + sizes[index + 1] end
end
return { memory, infoOf('keyspace'), string.format('%.0f', total) }`;

/**
 * `ARGV`: the cursor. The result is the next cursor, and the number and size of some keys without an expiry, besides entries and records.
 * It is empty if the server refuses a command.
 */
const CENSUS = `${RECORDS}
local function ask(...)
  if redis.acl_check_cmd then
    local isKnown, isAllowed = pcall(redis.acl_check_cmd, ...)
    if not (isKnown and isAllowed) then return nil end
  end
  local reply = redis.pcall(...)
  if type(reply) == 'table' and reply.err then return nil end
  return reply or 0
end
local found = ask('SCAN', ARGV[1], 'COUNT', 500)
if not found then return {} end
local count, total = 0, 0
for _, key in ipairs(found[2]) do
  if key ~= KEYS[1] and string.sub(key, 1, #records) ~= records then
    local ttl = ask('PTTL', key)
    if not ttl then return {} end
    if ttl == -1 then
      local size = ask('MEMORY', 'USAGE', key, 'SAMPLES', 64)
      if not size then return {} end
      count, total = count + 1, total + size
    end
  end
end
return { found[1], tostring(count), string.format('%.0f', total) }`;

type RunScript = (script: string, args: readonly string[], signal: AbortSignal) => Promise<unknown>;

/** The keys without an expiry that one pass over the database has found so far. */
interface Census {
  readonly cursor: string;
  readonly steps: number;
  readonly keys: number;
  readonly bytes: number;
}
const NEW_CENSUS: Census = { cursor: '0', steps: 0, keys: 0, bytes: 0 };

export class RedisMemory {
  private current = NEW_CENSUS;
  private last = NEW_CENSUS;
  private dueAt = 0;
  /** The policy is `volatile-…`, and some keys expire. */
  private canEvict = false;

  constructor(private readonly run: RunScript) {}

  /** Undefined without a limit. */
  async measure(signal: AbortSignal): Promise<StoreEngineMemory | undefined> {
    const memory = await this.readMemory(signal);
    if (memory === undefined || !this.canEvict || this.dueAt > BACKGROUND_RUNTIME.mono()) return memory;
    await this.continueCensus(signal);
    return this.readMemory(signal);
  }

  private async readMemory(signal: AbortSignal): Promise<StoreEngineMemory | undefined> {
    const [info = '', keyspace = '', recordBytes] = textsIn(
      await this.run(MEMORY, [String(Date.now())], signal),
    );
    const field = (name: string): number => sumOf(info, `^${name}:`);
    const expiring = sumOf(keyspace, ',expires=');
    this.canEvict = expiring > 0;
    const bytesMax = field('maxmemory');
    if (bytesMax === 0) return undefined;
    const usedBytes = field('used_memory') - field('mem_not_counted_for_evict');
    if (!/^maxmemory_policy:(?!noeviction)/m.test(info)) return { bytesMax, usedBytes };
    if (keyspace === '') return { bytesMax };
    if (expiring === 0) return { bytesMax, usedBytes, evicts: true };
    const { keys, bytes } = this.current.bytes > this.last.bytes ? this.current : this.last;
    const otherKeys = Math.max(0, sumOf(keyspace, ':keys=') - expiring - keys);
    const serverBytes =
      UNLISTED_BYTES + field('(?:used_memory_startup|mem_clients_normal|mem_replication_backlog)');
    const lastingBytes = serverBytes + bytes + otherKeys * KEY_BYTES + Number(recordBytes) * RECORD_FACTOR;
    return lastingBytes < usedBytes ? { bytesMax, lastingBytes } : { bytesMax, usedBytes, evicts: true };
  }

  private async continueCensus(signal: AbortSignal): Promise<void> {
    const since = BACKGROUND_RUNTIME.mono();
    while (this.dueAt <= since && BACKGROUND_RUNTIME.mono() < since + SLICE_MS) {
      const { cursor, steps, keys, bytes } = this.current;
      const [next = '0', count = 0, size = 0] = textsIn(await this.run(CENSUS, [cursor], signal));
      this.current = {
        cursor: next,
        steps: steps + 1,
        keys: keys + Number(count),
        bytes: bytes + Number(size),
      };
      if (next !== '0') continue;
      [this.last, this.current] = [this.current, NEW_CENSUS];
      this.dueAt = since + Math.max(REST_MS.min, steps * REST_MS.perStep);
    }
  }
}

/** The sum of the numbers that follow this pattern in a text of `INFO`. */
function sumOf(info: string, pattern: string): number {
  return [...info.matchAll(new RegExp(`${pattern}(\\d+)`, 'gm'))].reduce(
    (sum, [, digits]) => sum + Number(digits),
    0,
  );
}
