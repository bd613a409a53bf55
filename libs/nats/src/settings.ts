/** Settings of `nats()`, `natsLease()` and `natsStore()`: option, variable and default of each. */
import type { NatsConnection } from '@nats-io/transport-node';
import type { Environment, WithDurations } from '@nest-cluster/core';
import { readServerUrl, readSettings, type SettingReader, type Setting } from '@nest-cluster/core/engine';

/** Options of `nats()` and `natsStore()`. An option overrides its variable, and a variable overrides the default. */
export interface NatsOptions {
  /**
   * A connection that the application has, and closes itself. Unset by default. Servers and credentials are then ignored. Needed for
   * credentials other than a token or a password, and for client certificates.
   */
  readonly connection?: NatsConnection;
  /**
   * Addresses of one or more servers, such as `nats://10.0.0.5:4222`. The client learns those of the other servers
   * in their cluster. `CLUSTER_NATS_SERVERS`, separated by commas, no default.
   */
  readonly servers?: readonly string[];
  /** Token, if the servers require one. `CLUSTER_NATS_TOKEN`, no default. */
  readonly token?: string;
  /** User, if the servers require one. `CLUSTER_NATS_USER`, no default. */
  readonly user?: string;
  /** Password of the user. `CLUSTER_NATS_PASSWORD`, no default. */
  readonly password?: string;
  /**
   * Number of servers that store the stream, from 1 to 5. Used by the node that creates it.
   * `CLUSTER_NATS_REPLICAS`, default 3 in a cluster of servers, and 1 for a single server.
   */
  readonly replicas?: number;
  /** JetStream domain of the streams, such as that of the hub behind a leaf node. `CLUSTER_NATS_DOMAIN`, no default. */
  readonly domain?: string;
  /**
   * Maximum size of the stream of `natsStore()`, in bytes. Some accounts require one. Used by the node that creates the stream.
   * `CLUSTER_NATS_MAX_BYTES`, no limit by default.
   */
  readonly maxBytes?: number;
}

/** Options of `natsLease()`. An option overrides its variable, and a variable overrides the default. */
export interface NatsLeaseOptions extends NatsOptions {
  /**
   * Duration of the lease after its last renewal, in milliseconds, from 2,000 to 3,600,000. A shorter one fails
   * over sooner. It should be at least 12,000 in a cluster of servers, because writes fail for about 6 seconds
   * after the crash of a server. `CLUSTER_NATS_LEASE_MS`, default 15,000.
   */
  readonly leaseMs?: number;
}

/** Options of `natsEngine()`. An option overrides its variable, and a variable overrides the default. */
export interface NatsEngineOptions extends NatsLeaseOptions {
  /**
   * Servers and credentials in one text: `nats://user:password@one:4222,two:4222` or `nats://token@one`. With `tls://`, the
   * servers must offer TLS. No default.
   */
  readonly url?: string;
}

export interface NatsSettings extends Omit<NatsOptions, 'servers'> {
  readonly needsTls?: boolean;
  /** Empty if there is a connection. */
  readonly servers: readonly string[];
}

export interface NatsLeaseSettings extends NatsSettings {
  readonly leaseMs: number;
}

const SERVERS_RULE = 'one or more addresses without credentials, such as nats://10.0.0.5:4222';
/** The client ignores a user in an address, and connects without one. */
const SERVER = /^([a-z]+:\/\/)?[^\s/@]+$/;

/** Throws `CLUSTER_OPTIONS_INVALID` with all problems. */
export function resolveLease(options: WithDurations<NatsLeaseOptions>, env: Environment): NatsLeaseSettings {
  return readSettings(env, (reader) => readLeaseSettings(reader, 'natsLease', options));
}

/** Throws `CLUSTER_OPTIONS_INVALID` with all problems. */
export function resolveEngine(
  { url: given, ...options }: WithDurations<NatsEngineOptions>,
  env: Environment,
): NatsLeaseSettings {
  const url = readSettings(env, (reader) =>
    readServerUrl(reader, { option: 'natsEngine.url', given }, ['nats', 'tls'], 4_222),
  );
  const { hosts: servers = options.servers, user, password, isSecure = false } = url ?? {};
  const login = user !== undefined && (password === undefined ? { token: user } : { user, password });
  return readSettings(env, (reader) => ({
    ...readLeaseSettings(reader, 'natsEngine', { ...options, servers, ...login }),
    needsTls: isSecure,
  }));
}

function readLeaseSettings(
  reader: SettingReader,
  factory: string,
  options: WithDurations<NatsLeaseOptions>,
): NatsLeaseSettings {
  const lease = { option: `${factory}.leaseMs`, variable: 'CLUSTER_NATS_LEASE_MS', given: options.leaseMs };
  return {
    ...readNatsSettings(reader, factory, options),
    leaseMs: reader.integer(lease, 2_000, 3_600_000, 15_000),
  };
}

/** Throws `CLUSTER_OPTIONS_INVALID` with all problems. */
export function resolveStore(options: NatsOptions, env: Environment): NatsSettings {
  return readSettings(env, (reader) => readNatsSettings(reader, 'natsStore', options));
}

export function readNatsSettings(reader: SettingReader, factory: string, options: NatsOptions): NatsSettings {
  reader.expect(factory, options, 'connection');
  const at = (name: Exclude<keyof NatsOptions, 'connection'>): Setting => ({
    option: `${factory}.${name}`,
    variable: `CLUSTER_NATS_${name.replace(/[A-Z]/, '_$&').toUpperCase()}`,
    given: options[name],
  });
  const streams = {
    replicas: reader.integer(at('replicas'), 1, 5, undefined),
    domain: reader.text(
      at('domain'),
      'a name without dots, spaces, * and >',
      (text) => /^[^\s.*>]+$/.test(text),
      undefined,
    ),
    maxBytes: reader.integer(at('maxBytes'), 65_536, Number.MAX_SAFE_INTEGER, undefined),
  };
  const { connection } = options;
  if (connection !== undefined) return { connection, servers: [], ...streams };
  const [user, password] = [textOf(reader, at('user')), textOf(reader, at('password'))];
  if (user !== undefined) reader.require(at('password'), 'set, because there is a user');
  return {
    servers: serversFrom(reader, at('servers')),
    token: textOf(reader, at('token')),
    user,
    password,
    ...streams,
  };
}

function serversFrom(reader: SettingReader, setting: Setting): readonly string[] {
  // Problems are logged with the value, which may contain a password.
  const hasCredentials = JSON.stringify(reader.given(setting))?.includes('@');
  const shown = hasCredentials ? { ...setting, given: '(hidden)' } : setting;
  const servers = reader.list(setting, SERVERS_RULE, () => true);
  if (servers.length > 0 && servers.every((server) => SERVER.test(server))) return servers;
  reader.problem(shown, SERVERS_RULE);
  return [];
}

function textOf(reader: SettingReader, setting: Setting): string | undefined {
  return reader.text(setting, 'text', () => true, undefined);
}
