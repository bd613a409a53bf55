/**
 * The lease of one election: a key whose value is the record as text. Each call is one Lua script, so it is
 * atomic.
 */
import { hash } from 'node:crypto';
import {
  leaseFromText,
  leaseToText,
  type LeaseChange,
  type LeaseRecord,
  type LeaseRegister,
  type LeaseState,
} from '@nest-cluster/core';
import { leaseStateFromText } from '@nest-cluster/core/engine';
import type { RedisAccess } from './connection.js';
import { requireWrites } from './permissions.js';
import { PRIMARY, REPLICAS } from './primary.js';

/** Facts about the server that affect the lease. */
export interface ServerFacts {
  /** The server has a replica, or had one recently. Undefined if it does not tell. */
  readonly hasReplicas: boolean | undefined;
  /** Rule by which the server deletes keys when its memory is full. Undefined if it has no limit. */
  readonly eviction: string | undefined;
}

/** Lua for the text of a lease. Other programs may have written long texts, so only the first 10,000 characters are read. */
export function readLease(key: string): string {
  return `redis.call('GETRANGE', ${key}, 0, 9999)`;
}

/**
 * Lua that stores a lease. If the memory is full, Redis only checks the first write of a script. It allows `PEXPIRE`, and `SET` removes
 * the expiry again.
 */
export function storeLease(key: string, text: string): string {
  return `if redis.pcall('SET', ${key}, ${text}).err then
  ${requireWrites(['SET', key])}
  redis.call('PEXPIRE', ${key}, '3000000000000')
  redis.call('SET', ${key}, ${text})
end`;
}

const HEAD = `${PRIMARY}${REPLICAS}
local text = ${readLease('KEYS[1]')}
`;
const READ = `${HEAD}
local memory = infoOf('memory')
return {
  era,
  text,
  replicas,
  string.match(memory, 'maxmemory:(%d+)') or '',
  string.match(memory, 'maxmemory_policy:([%w-]+)') or ''
}`;
/** The message is `<replicas> <hash of the replaced text> <text>`. A refused `PUBLISH` must not look like a refused write. */
const WRITE = `${HEAD}
if era ~= ARGV[1] or text ~= ARGV[2] then return 0 end
${storeLease('KEYS[1]', 'ARGV[3]')}
redis.pcall('PUBLISH', ARGV[4], replicas .. ' ' .. ARGV[5] .. ' ' .. ARGV[3])
return { replicas }`;

export class RedisRegister implements LeaseRegister {
  readonly subject: string;
  readonly tokenPlace = 'key';
  /** Settles when the current read has ended. */
  private reading: Promise<unknown> = Promise.resolve();
  /** The last text that this node has read or heard of. */
  private known = '';

  constructor(
    private readonly connection: RedisAccess,
    private readonly key: string,
    private readonly learned: (facts: ServerFacts) => void,
  ) {
    this.subject = `the lease in Redis (${key})`;
  }

  async read(signal: AbortSignal): Promise<LeaseState> {
    const response = this.connection.run(READ, [this.key], [], signal);
    this.reading = response.catch(() => undefined);
    const { era, text, facts } = stateOf(await response);
    this.learned(facts);
    this.known = text;
    return { era, lease: text === '' ? null : leaseFromText(text) };
  }

  async write(change: LeaseChange, signal: AbortSignal): Promise<LeaseRecord | 'conflict'> {
    const text = leaseToText(change);
    const replaced = change.base?.version ?? '';
    const args = [change.era ?? '', replaced, text, this.key, hash('sha1', replaced)];
    const written = await this.connection[change.holder === null ? 'runLast' : 'run'](
      WRITE,
      [this.key],
      args,
      signal,
    );
    if (!Array.isArray(written)) return 'conflict';
    // A leader does not read.
    this.learned({ hasReplicas: flagOf(String(written[0])), eviction: undefined });
    return leaseFromText(text);
  }

  /** If a read is under way, its response may be older than the event, so the event is passed on after it. */
  watch(changed: (lease?: LeaseRecord) => void, signal: AbortSignal): Promise<void> {
    const heard = (message = ''): void =>
      void this.reading.then(() => setImmediate(() => changed(this.takeMessage(message))));
    // The lease may have been released before the subscription began.
    return this.connection.listen(this.key, heard, signal, heard);
  }

  /** All databases of a server share their channels. So a record counts only if it replaces the known one, and otherwise causes a read. */
  private takeMessage(message: string): LeaseRecord | undefined {
    const [, replicas, replaced, text] = /^(\S) (\w+) (.+)$/s.exec(message) ?? [];
    if (this.known === '' || text === undefined || replaced !== hash('sha1', this.known)) return undefined;
    const state = leaseStateFromText(text);
    if (state instanceof Error) return undefined;
    this.known = text;
    this.learned({ hasReplicas: flagOf(replicas), eviction: undefined });
    return state.lease ?? undefined;
  }
}

/** Reads the response of `READ`. Throws if it is not complete. */
export function stateOf(response: unknown): { era: string; text: string; facts: ServerFacts } {
  const [era = '', text = '', replicas, memory, policy] = Array.isArray(response) ? response.map(String) : [];
  if (era === '') throw new Error('Redis sent an invalid response');
  return {
    era,
    text,
    facts: { hasReplicas: flagOf(replicas), eviction: Number(memory) > 0 ? policy : undefined },
  };
}

function flagOf(replicas: string | undefined): boolean | undefined {
  return replicas === '?' ? undefined : replicas === '1';
}
