/** Settings of discovery, leadership and the store with etcd: option, variable and default of each. */
import type { Environment, WithDurations } from '@nest-cluster/core';
import { readServerUrl, readSettings, type SettingReader, type Setting } from '@nest-cluster/core/engine';
import type { EtcdFetch } from './api/exchange.js';
import { post } from './api/post.js';
import type { Connection } from './api/gateway.js';

/** Options of `etcd()` and `etcdStore()`. An option overrides its variable, and a variable overrides the default. */
export interface EtcdOptions {
  /**
   * URLs of the servers, such as `http://10.0.0.5:2379`. If one does not respond, the next one is used.
   * `CLUSTER_ETCD_ENDPOINTS`, separated by commas, no default.
   */
  readonly endpoints?: readonly string[];
  /** User, if etcd requires authentication. `CLUSTER_ETCD_USERNAME`, no default. */
  readonly username?: string;
  /** Password of the user. `CLUSTER_ETCD_PASSWORD`, no default. */
  readonly password?: string;
  /**
   * First part of all keys. The name of the cluster follows, so clusters can share it. `CLUSTER_ETCD_PREFIX`,
   * default `/nest-cluster`.
   */
  readonly prefix?: string;
  /** Sends the requests, for example with a client certificate. Default: `node:http` or `node:https`. */
  readonly fetch?: EtcdFetch;
}

/** Options of `etcdLease()`. An option overrides its variable, and a variable overrides the default. */
export interface EtcdLeaseOptions extends EtcdOptions {
  /**
   * Duration of the lease after its last renewal, in milliseconds, from 2,000 to 3,600,000. A shorter one fails
   * over sooner. A longer one tolerates longer outages of etcd, and causes fewer writes, which are five per
   * lease. `CLUSTER_ETCD_LEASE_MS`, default 5,000.
   */
  readonly leaseMs?: number;
}

/** Options of `etcdEngine()`. An option overrides its variable, and a variable overrides the default. */
export interface EtcdEngineOptions extends EtcdLeaseOptions {
  /** Servers and credentials in one text: `etcd://user:password@one:2379,two:2379`, or `etcds://…` with TLS. No default. */
  readonly url?: string;
}

export interface EtcdSettings {
  readonly connection: Connection;
  /** Without a slash at the end. */
  readonly prefix: string;
}

export interface EtcdLeaseSettings extends EtcdSettings {
  readonly leaseMs: number;
}

const LEASE_MS_MIN = 2_000;
const LEASE_MS_MAX = 3_600_000;
const ENDPOINTS_RULE = 'one or more URLs without credentials, such as http://10.0.0.5:2379';
const PREFIX_RULE = 'text of at most 200 characters without spaces, and without a slash at the end';

/** Throws `CLUSTER_OPTIONS_INVALID` with all problems. */
export function resolveEngine(
  { url: given, ...options }: WithDurations<EtcdEngineOptions>,
  env: Environment,
): EtcdLeaseSettings {
  const url = readSettings(env, (reader) =>
    readServerUrl(reader, { option: 'etcdEngine.url', given }, ['etcd', 'etcds'], 2_379),
  );
  const { user: username = options.username, password = options.password } = url ?? {};
  const endpoints =
    url?.hosts.map((host) => `${url.isSecure ? 'https' : 'http'}://${host}`) ?? options.endpoints;
  return resolveLease({ ...options, endpoints, username, password }, env, 'etcdEngine');
}

/** Throws `CLUSTER_OPTIONS_INVALID` with all problems. */
export function resolveLease(
  options: WithDurations<EtcdLeaseOptions>,
  env: Environment,
  factory = 'etcdLease',
): EtcdLeaseSettings {
  const lease = { option: `${factory}.leaseMs`, variable: 'CLUSTER_ETCD_LEASE_MS', given: options.leaseMs };
  return readSettings(env, (reader) => ({
    ...readEtcdSettings(reader, factory, options),
    leaseMs: reader.integer(lease, LEASE_MS_MIN, LEASE_MS_MAX, 5_000),
  }));
}

/** Throws `CLUSTER_OPTIONS_INVALID` with all problems. */
export function resolveStore(options: EtcdOptions, env: Environment): EtcdSettings {
  return readSettings(env, (reader) => readEtcdSettings(reader, 'etcdStore', options));
}

export function readEtcdSettings(reader: SettingReader, factory: string, options: EtcdOptions): EtcdSettings {
  reader.expect(factory, options, 'fetch');
  const at = (name: 'endpoints' | 'username' | 'password' | 'prefix'): Setting => ({
    option: `${factory}.${name}`,
    variable: `CLUSTER_ETCD_${name.toUpperCase()}`,
    given: options[name],
  });
  const endpoints = reader.list(withoutPassword(reader, at('endpoints')), ENDPOINTS_RULE, isEndpoint);
  if (endpoints.length === 0 && reader.problems.length === 0) reader.problem(at('endpoints'), ENDPOINTS_RULE);
  const name = reader.text(at('username'), 'text', () => true, undefined);
  const password = reader.text(at('password'), 'text', () => true, undefined);
  if (name !== undefined) reader.require(at('password'), 'set, because there is a username');
  return {
    connection: {
      endpoints,
      user: name === undefined ? undefined : { name, password: password ?? '' },
      fetch: options.fetch ?? post,
    },
    prefix: reader.text(at('prefix'), PREFIX_RULE, isPrefix, '/nest-cluster'),
  };
}

/** Problems are logged with the value. */
function withoutPassword(reader: SettingReader, setting: Setting): Setting {
  const given = reader.given(setting);
  const urls = Array.isArray(given) ? given.join() : given;
  return typeof urls === 'string' ? { ...setting, given: urls.replace(/\/\/[^/,]*@/g, '//***@') } : setting;
}

function isEndpoint(text: string): boolean {
  const { protocol, username, pathname, search } = URL.canParse(text) ? new URL(text) : EMPTY;
  return /^https?:$/.test(protocol) && username === '' && pathname === '/' && search === '';
}

const EMPTY = { protocol: '', username: '', pathname: '', search: '' };

function isPrefix(text: string): boolean {
  return /^\S{1,200}$/.test(text) && !text.endsWith('/');
}
