/** The keys of all elections by name. One script reads and writes many of them, each under its own condition (L1). */
import {
  leaseToText,
  type ElectionRecords,
  type LeaseRecord,
  type LeaseRequest,
  type LeaseState,
} from '@nest-cluster/core';
import { leaseStateFromText } from '@nest-cluster/core/engine';
import type { RedisAccess } from './connection.js';
import { encodeName } from './keys.js';
import { PRIMARY } from './primary.js';
import { readLease, storeLease } from './redis-register.js';

/**
 * `KEYS[1]` is a hash with the names, because a search would visit all keys of the application. A user who may not write it still
 * leads. `ARGV` has the name, era, base, text and channel for each further key. A read has no text.
 */
const EXCHANGE = `${PRIMARY}
local answers = { era }
for at = 1, #KEYS - 1 do
  local key, request = KEYS[at + 1], { unpack(ARGV, 5 * at - 4, 5 * at) }
  local text = ${readLease('key')}
  if request[4] == '' then answers[at + 1] = text
  elseif era ~= request[2] or text ~= request[3] then answers[at + 1] = ''
  else
    ${storeLease('key', 'request[4]')}
    if request[5] ~= '' then
      redis.pcall('HSET', KEYS[1], request[1], '')
      redis.pcall('PUBLISH', request[5], '')
    end
    answers[at + 1] = 'written'
  end
end
return answers`;
const LIST = `local fields, names = redis.pcall('HGETALL', KEYS[1]), {}
for at = 1, math.min(#fields, 2 * ARGV[1]), 2 do names[#names + 1] = fields[at] end
return names`;
/** An expiry deletes without a further permission. */
const REMOVE = `if ${readLease('KEYS[2]')} ~= ARGV[2] then return 0 end
redis.call('PEXPIRE', KEYS[2], 0)
return redis.call('HDEL', KEYS[1], ARGV[1])`;

export class RedisElections implements ElectionRecords {
  constructor(
    private readonly connection: RedisAccess,
    private readonly namesKey: string,
    private readonly keyOf: (election: string) => string,
  ) {}

  async list(limit: number, signal: AbortSignal): Promise<readonly string[]> {
    const names = await this.connection.run(LIST, [this.namesKey], [String(limit)], signal);
    return Array.isArray(names) ? names.map((name) => decodeURIComponent(String(name))) : [];
  }

  async remove(election: string, { version }: LeaseRecord, signal: AbortSignal): Promise<void> {
    await this.connection.run(
      REMOVE,
      [this.namesKey, this.keyOf(election)],
      [encodeName(election), version],
      signal,
    );
  }

  async exchange(
    requests: readonly LeaseRequest[],
    signal: AbortSignal,
  ): Promise<readonly (LeaseState | 'conflict' | Error)[]> {
    const keys = requests.map(({ election }) => this.keyOf(election));
    const texts = requests.map(({ change }) => change && leaseToText(change));
    const rows = requests.map(({ election, change, isQuiet }, at) =>
      change === undefined
        ? ['', '', '', '', '']
        : [
            encodeName(election),
            change.era ?? '',
            change.base?.version ?? '',
            texts[at],
            isQuiet ? '' : keys[at],
          ],
    );
    const run = requests.some(({ change }) => change?.holder === null) ? 'runLast' : 'run';
    const response = await this.connection[run](
      EXCHANGE,
      [this.namesKey, ...keys],
      rows.flat().map(String),
      signal,
    );
    const [era = '', ...answers] = Array.isArray(response) ? response.map(String) : [];
    if (era === '' || answers.length !== requests.length) throw new Error('Redis sent an invalid response');
    return answers.map((answer, at) =>
      texts[at] !== undefined && answer === ''
        ? 'conflict'
        : leaseStateFromText(texts[at] ?? (answer || undefined), era),
    );
  }
}
