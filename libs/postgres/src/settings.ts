/** Settings of discovery, leadership and the store by PostgreSQL: option, variable and default of each. */
import type { Environment, WithDurations } from '@nest-cluster/core';
import { readPastedUrl, readSettings, type Setting, type SettingReader } from '@nest-cluster/core/engine';
import { isClient, type PostgresClient } from './host/client.js';

/** Options of `postgres()` and `postgresStore()`. An option overrides its variable, and a variable overrides the default. */
export interface PostgresOptions {
  /**
   * The application's client: a `Pool` of `pg`, a client of `postgres`, or any object with `query(sql, values)`.
   * The application closes it. Of the first two, only the configuration is used. Default: connections to `url`.
   */
  readonly client?: PostgresClient;
  /**
   * Address of the server, such as `postgres://user:password@host:5432/database`. Needs the package `pg`. Not
   * used with `client`. `CLUSTER_POSTGRES_URL`, no default.
   */
  readonly url?: string;
  /**
   * Schema of the tables, which the node creates if it is missing. `CLUSTER_POSTGRES_SCHEMA`. Default: the schema in which the
   * cluster already has its tables, otherwise `nest_cluster`, or `nest_cluster_<name>` if the URL names a schema.
   */
  readonly schema?: string;
}

/** Options of `postgresLease()`. An option overrides its variable, and a variable overrides the default. */
export interface PostgresLeaseOptions extends PostgresOptions {
  /**
   * Duration of the lease after its last renewal, in milliseconds, from 2,000 to 3,600,000. A shorter one fails
   * over sooner. A longer one tolerates longer outages of the server, and causes fewer writes, which are five
   * per lease. `CLUSTER_POSTGRES_LEASE_MS`, default 5000.
   */
  readonly leaseMs?: number;
}

/** Options of `postgresEngine()`. An option overrides its variable, and a variable overrides the default. */
export interface PostgresEngineOptions extends PostgresLeaseOptions {
  /**
   * Address of the server itself, if `url` or `client` leads to a pooler in transaction mode. Each node opens one connection to it
   * for notifications. Needs the package `pg`. `CLUSTER_POSTGRES_LISTEN_URL`, no default.
   */
  readonly listenUrl?: string;
}

export interface PostgresSettings {
  /** A client, or the URL of the server. */
  readonly access: PostgresClient | string;
  /** Undefined if the node chooses it. */
  readonly schema: string | undefined;
}

export interface PostgresLeaseSettings extends PostgresSettings {
  readonly leaseMs: number;
}

const LEASE_MS_MIN = 2_000;
const LEASE_MS_MAX = 3_600_000;

/** Settings of `postgresStore()`. Throws `CLUSTER_OPTIONS_INVALID` with all problems. */
export function resolveStore(options: PostgresOptions, env: Environment): PostgresSettings {
  return readSettings(env, (reader) => readPostgresSettings(reader, 'postgresStore', options));
}

/** Settings of `postgresLease()`. Throws `CLUSTER_OPTIONS_INVALID` with all problems. */
export function resolveLease(
  options: WithDurations<PostgresLeaseOptions>,
  env: Environment,
): PostgresLeaseSettings {
  return readSettings(env, (reader) => readLeaseSettings(reader, 'postgresLease', options));
}

/** Settings of `postgresEngine()`. Throws `CLUSTER_OPTIONS_INVALID` with all problems. */
export function resolveEngine(
  options: WithDurations<PostgresEngineOptions>,
  env: Environment,
): PostgresLeaseSettings & { readonly listenUrl: string | undefined } {
  const listen = {
    option: 'postgresEngine.listenUrl',
    variable: 'CLUSTER_POSTGRES_LISTEN_URL',
    given: options.listenUrl || undefined,
  };
  return readSettings(env, (reader) => ({
    ...readLeaseSettings(reader, 'postgresEngine', options),
    listenUrl: reader.given(listen) === undefined ? undefined : readUrl(reader, listen),
  }));
}

function readLeaseSettings(
  reader: SettingReader,
  group: string,
  options: WithDurations<PostgresLeaseOptions>,
): PostgresLeaseSettings {
  const leaseMs = {
    option: `${group}.leaseMs`,
    variable: 'CLUSTER_POSTGRES_LEASE_MS',
    given: options.leaseMs,
  };
  return {
    ...readPostgresSettings(reader, group, options),
    leaseMs: reader.integer(leaseMs, LEASE_MS_MIN, LEASE_MS_MAX, 5_000),
  };
}

export function readPostgresSettings(
  reader: SettingReader,
  group: string,
  options: PostgresOptions,
): PostgresSettings {
  reader.expect(group, options, 'client');
  const schema = { option: `${group}.schema`, variable: 'CLUSTER_POSTGRES_SCHEMA', given: options.schema };
  const url = { option: `${group}.url`, variable: 'CLUSTER_POSTGRES_URL', given: options.url };
  const schemaRule = 'the name of a schema: at most 63 letters, digits and underscores';
  const client = { option: `${group}.client`, given: typeof options.client };
  if (options.client !== undefined && !isClient(options.client))
    reader.problem(client, 'a client of pg or postgres, or an object with query(sql, values)');
  return {
    access: options.client === undefined ? readUrl(reader, url) : options.client,
    schema: reader.text(schema, schemaRule, isSchemaName, '') || undefined,
  };
}

export function isSchemaName(text: string): boolean {
  return /^[a-z_]\w{0,62}$/i.test(text);
}

function readUrl(reader: SettingReader, setting: Setting): string {
  const url = reader.given(setting);
  reader.overrides(setting, (text) => text === url);
  // `pg` takes the rest from `PGHOST` and the like.
  if (typeof url === 'string' && /^postgres(ql)?:\/(\/|\w*)$/.test(url)) return url;
  const pasted = typeof url === 'string' ? readPastedUrl(url) : undefined;
  if (pasted?.url?.startsWith('postgres')) return pasted.url;
  // An invalid URL may contain a password.
  const shown = url === undefined ? setting : { ...setting, given: '(hidden)' };
  reader.problem(shown, pasted?.rule ?? 'a URL, such as postgres://user:password@host:5432/database');
  return '';
}
