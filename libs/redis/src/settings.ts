/** Settings of `redis()`, `redisLease()` and `redisStore()`: option, variable and default of each. */
import type { Environment, WithDurations } from '@nest-cluster/core';
import { readPastedUrl, readSettings, type SettingReader } from '@nest-cluster/core/engine';
import { openerOf, type OpenClient, type RedisClient } from './host/clients.js';

/** Options of `redis()` and `redisStore()`. An option overrides its variable, and a variable overrides the default. */
export interface RedisOptions {
  /**
   * A client of `ioredis` or `redis` that the application has. The package opens connections of its own with the
   * same configuration, and never closes this one. Unset by default.
   */
  readonly client?: RedisClient;
  /**
   * Address of the server, such as `redis://user:password@redis:6379/0`, or `rediss://…` with TLS. Ignored if
   * there is a client. `CLUSTER_REDIS_URL`, no default.
   */
  readonly url?: string;
  /** First part of all keys and channels. `CLUSTER_REDIS_PREFIX`, default `nest-cluster`. */
  readonly prefix?: string;
}

/** Options of `redisEngine()` and `redisLease()`. An option overrides its variable, and a variable overrides the default. */
export interface RedisLeaseOptions extends RedisOptions {
  /**
   * Duration of the lease after its last renewal, in milliseconds, from 2,000 to 3,600,000. A shorter one fails
   * over sooner. A longer one tolerates longer outages of Redis. `CLUSTER_REDIS_LEASE_MS`, default 5000.
   */
  readonly leaseMs?: number;
}

export interface RedisSettings {
  /** Undefined if there is only a URL. */
  readonly open: OpenClient | undefined;
  readonly url: string;
  readonly prefix: string;
}

export interface RedisLeaseSettings extends RedisSettings {
  readonly leaseMs: number;
}

/** Throws `CLUSTER_OPTIONS_INVALID` with all problems. */
export function resolveLease(
  options: WithDurations<RedisLeaseOptions>,
  env: Environment,
  factory = 'redisLease',
): RedisLeaseSettings {
  const lease = { option: `${factory}.leaseMs`, variable: 'CLUSTER_REDIS_LEASE_MS', given: options.leaseMs };
  return readSettings(env, (reader) => ({
    ...readRedisSettings(reader, factory, options),
    leaseMs: reader.integer(lease, 2_000, 3_600_000, 5_000),
  }));
}

/** Throws `CLUSTER_OPTIONS_INVALID` with all problems. */
export function resolveStore(options: RedisOptions, env: Environment): RedisSettings {
  return readSettings(env, (reader) => readRedisSettings(reader, 'redisStore', options));
}

export function readRedisSettings(reader: SettingReader, name: string, options: RedisOptions): RedisSettings {
  reader.expect(name, options, 'client');
  const prefix = reader.text(
    { option: `${name}.prefix`, variable: 'CLUSTER_REDIS_PREFIX', given: options.prefix },
    'letters, digits, dots, colons, dashes and underscores, at most 100',
    (text) => /^[\w.:-]{1,100}$/.test(text),
    'nest-cluster',
  );
  const { client } = options;
  const open = openerOf(client);
  if (client !== undefined && open === undefined) {
    // The client itself may contain a password.
    const given = typeof client === 'object' ? 'an unknown object' : typeof client;
    reader.problem(
      { option: `${name}.client`, given },
      'a client of ioredis or redis (node-redis) in version 5 or later; for Sentinel, redis needs version 6',
    );
  }
  const url = client === undefined ? readUrl(reader, `${name}.url`, options.url) : '';
  return { open, url, prefix };
}

function readUrl(reader: SettingReader, option: string, given: string | undefined): string {
  const setting = { option, variable: 'CLUSTER_REDIS_URL', given };
  const url = reader.given(setting);
  reader.overrides(setting, (text) => text === url);
  const pasted = typeof url === 'string' ? readPastedUrl(url) : undefined;
  if (pasted?.url?.startsWith('redis')) return pasted.url;
  const shown = url === undefined ? undefined : '(hidden)';
  // Without a client, the URL is required. It may contain a password.
  const rule = pasted?.rule ?? 'a URL such as redis://redis:6379, unless there is a client';
  reader.problem(shown === undefined ? setting : { ...setting, given: shown }, rule);
  return '';
}
