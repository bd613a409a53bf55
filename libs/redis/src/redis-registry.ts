/**
 * The addresses of a cluster's nodes: a hash with one field for each node, `<expiry in ms> <entry>`. Only the
 * server's clock is used. Works without field TTLs, which Redis 7.4 introduced.
 */
import type { ContactRegistry } from '@nest-cluster/core';
import type { RedisAccess } from './connection.js';
import { requireWrites } from './permissions.js';
import { CLOCK, DESPITE_FULL_MEMORY } from './primary.js';

const NOW = `
${DESPITE_FULL_MEMORY}${CLOCK}
local now = time[1] * 1000 + math.floor(time[2] / 1000)
`;
/**
 * A full server would evict a hash with an expiry, and all nodes would count as down. A hash of 0.2 and earlier has one, and the
 * user may not call `PERSIST`, so the hash is then written anew.
 */
export const PUT = `${NOW}
if redis.call('PTTL', KEYS[1]) >= 0 then
  ${requireWrites(['HSET', 'KEYS[1]'])}
  local fields = redis.call('HGETALL', KEYS[1])
  for index = 1, #fields, 2 do redis.call('HDEL', KEYS[1], fields[index]) end
  for index = 1, #fields, 2 do redis.call('HSET', KEYS[1], fields[index], fields[index + 1]) end
end
local ttl = tonumber(ARGV[3])
local isNew = redis.call('HSET', KEYS[1], ARGV[1], string.format('%.0f ', now + ttl) .. ARGV[2])
if isNew == 1 then redis.pcall('PUBLISH', ARGV[4], '') end`;
/** `item` is a Lua expression for one entry of the result. */
export const listScript = (item: string): string => `${NOW}
local fields, entries = redis.call('HGETALL', KEYS[1]), {}
for index = 1, #fields, 2 do
  local expiry, entry = string.match(fields[index + 1], '^(%d+) (.*)$')
  if expiry and tonumber(expiry) > now then
    entries[#entries + 1] = ${item}
  else
    redis.call('HDEL', KEYS[1], fields[index])
  end
end
return entries`;
const LIST = listScript('entry');
const DELETE = `redis.call('HDEL', KEYS[1], ARGV[1])`;

export class RedisRegistry implements ContactRegistry {
  constructor(
    private readonly connection: RedisAccess,
    private readonly key: string,
  ) {}

  async put(id: string, entry: string, ttlMs: number, signal: AbortSignal): Promise<void> {
    await this.connection.run(PUT, [this.key], [id, entry, String(ttlMs), this.key], signal);
  }

  async list(signal: AbortSignal): Promise<readonly string[]> {
    const entries = await this.connection.run(LIST, [this.key], [], signal);
    return Array.isArray(entries) ? entries.map(String) : [];
  }

  async delete(id: string, signal: AbortSignal): Promise<void> {
    await this.connection.runLast(DELETE, [this.key], [id], signal);
  }

  watch(changed: () => void, signal: AbortSignal): Promise<void> {
    return this.connection.listen(this.key, changed, signal);
  }

  close(): void {
    this.connection.close?.();
  }
}
