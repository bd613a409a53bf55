/** The two clients for Redis, `ioredis` and `redis` (node-redis), behind one interface. */
import { setMaxListeners } from 'node:events';
import { isIP } from 'node:net';
import type { ConnectionOptions } from 'node:tls';
import { ClusterError } from '@nest-cluster/core';
import { isRecord } from '@nest-cluster/core/engine';
import { errorOf } from '../errors.js';

/**
 * A client of `ioredis` or `redis` (node-redis), for one server, Sentinel or Redis Cluster. Only its
 * configuration is used: `duplicate()` opens separate connections. So blocking commands and the offline queue of
 * the application do not delay renewals.
 */
export interface RedisClient {
  /** Creates a client with the same configuration. Both libraries have this method. */
  duplicate(...options: never[]): object;
}

/** A connection that belongs to this package. */
export interface OwnClient {
  /** Resolves when it can be used. */
  readonly connected: Promise<unknown>;
  /** Texts in the response are of type `Buffer`. */
  eval(script: string, keys: readonly string[], args: readonly (string | Uint8Array)[]): Promise<unknown>;
  /** Like `eval`, with the hash of the script. */
  readonly evalSha: OwnClient['eval'];
  /** Resolves when the server has confirmed, with a function that ends the subscription. */
  subscribe(channel: string, heard: (message: string) => void): Promise<() => Promise<unknown>>;
  close(): void;
}

/**
 * Opens a connection. Calls `failed` if it is lost or cannot be established, perhaps several times. `attempt` selects the
 * sentinel that is asked first: both clients wait for a silent one without end.
 */
export interface OpenClient {
  (failed: (error: Error) => void, attempt: number): OwnClient;
  /** The database and the client's prefix of keys. Channels have neither, so their names must tell clusters apart. */
  readonly keySpace?: string;
}

/** Type of texts in the protocol of Redis (`$`), by which node-redis finds out how to return them. */
const BULK_STRING = 36;
/** Time for the answer of a sentinel, in milliseconds. */
const SENTINEL_MS = 2_000;
/** Delay before a lost sentinel is tried again, in milliseconds. It grows with each failure. */
const RESUBSCRIBE_MS = { step: 250, max: 60_000 };
/**
 * Error of node-redis when a sentinel has announced a change, but is not yet connected to the new primary. The client does not ask again,
 * and would stay with the former primary, which accepts writes for ten more seconds and then discards them.
 */
const PRIMARY_IN_DOUBT = 'no valid master node';

interface Emitter {
  on(event: string, listener: (...args: readonly unknown[]) => void): unknown;
  off(event: string, listener: (...args: readonly unknown[]) => void): unknown;
}

interface Ioredis extends Emitter {
  readonly isCluster: boolean;
  readonly stream?: Emitter;
  readonly connector?: { connectToSentinel?: (address: unknown, options?: object) => Ioredis };
  nodes?(): readonly Ioredis[];
  readonly options?: { readonly sentinels?: unknown };
  duplicate(...options: readonly unknown[]): Ioredis;
  evalBuffer(script: string, keyCount: number, ...args: readonly (string | Buffer)[]): Promise<unknown>;
  evalshaBuffer(hash: string, keyCount: number, ...args: readonly (string | Buffer)[]): Promise<unknown>;
  subscribe(channel: string): Promise<unknown>;
  unsubscribe(channel: string): Promise<unknown>;
  disconnect(): void;
}

interface NodeRedis extends Emitter {
  duplicate(options: object): NodeRedis;
  withTypeMapping(mapping: object): Pick<NodeRedis, 'eval' | 'evalSha'>;
  connect(): Promise<unknown>;
  eval(script: string, input: object): Promise<unknown>;
  evalSha(hash: string, input: object): Promise<unknown>;
  subscribe(channel: string, heard: (message: string) => void): Promise<unknown>;
  unsubscribe(channel: string, heard: (message: string) => void): Promise<unknown>;
  destroy(): unknown;
}

/** Undefined if the value is not a client of `ioredis` or `redis`. */
export function openerOf(client: unknown): OpenClient | undefined {
  if (isIoredis(client))
    return withKeySpace((failed, attempt) => openIoredis(client, failed, attempt), client.options);
  if (!isNodeRedis(client)) return undefined;
  const options: unknown = hasMethods(client, ['monitor'])
    ? Reflect.get(client, 'options')
    : optionsOf(client)['nodeClientOptions'];
  return withKeySpace((failed, attempt) => openNodeRedis(client, failed, attempt), options);
}

function withKeySpace(open: OpenClient, options: unknown): OpenClient {
  const { db, database, keyPrefix } = isRecord(options) ? options : {};
  const prefix = typeof keyPrefix === 'string' && keyPrefix !== '' ? `-${keyPrefix}` : '';
  return Object.assign(open, { keySpace: `${Number(db ?? database ?? 0)}${prefix}` });
}

/** Uses `ioredis` or `redis`, whichever the application has installed. */
export async function openerFor(url: string): Promise<OpenClient> {
  const opener = openerOf((await ioredisFor(url)) ?? (await nodeRedisFor(url)));
  if (opener !== undefined) return opener;
  throw new ClusterError(
    'CLUSTER_OPTIONS_INVALID',
    'neither ioredis nor redis 5 or later can be loaded: npm install ioredis',
  );
}

function openIoredis(template: Ioredis, failed: (error: Error) => void, attempt: number): OwnClient {
  // The connection is replaced when it is lost. A request that is sent again could undo a later write.
  const options = { lazyConnect: false, retryStrategy: null, retryDelayOnFailover: 0 };
  const { sentinels } = template.options ?? {};
  const ofSentinel = Array.isArray(sentinels) && {
    sentinels: rotated(sentinels, attempt),
    // Otherwise the connection to a silent sentinel stays open after `disconnect`.
    sentinelCommandTimeout: SENTINEL_MS,
    // After a planned failover, the former primary accepts writes for ten more seconds, and then discards them.
    failoverDetector: true,
    // By default, a sentinel that has restarted is not heard for a minute.
    sentinelReconnectStrategy: (failures: number) =>
      Math.min(failures * RESUBSCRIBE_MS.step, RESUBSCRIBE_MS.max),
  };
  const client = template.isCluster
    ? template.duplicate([], options)
    : template.duplicate({ ...options, ...ofSentinel });
  guardSentinels(client);
  const listeners = new Map<unknown, Set<(message: string) => void>>();
  client.on('message', (channel, message) =>
    listeners.get(channel)?.forEach((heard) => heard(String(message))),
  );
  client.on('error', (error) => failed(errorOf(error)));
  client.on('end', () => failed(new Error('the connection was closed')));
  return {
    connected: new Promise<void>((resolve) => client.on('ready', () => resolve())),
    eval: (script, keys, args) => client.evalBuffer(script, keys.length, ...keys, ...args.map(argumentOf)),
    evalSha: (hash, keys, args) => client.evalshaBuffer(hash, keys.length, ...keys, ...args.map(argumentOf)),
    subscribe: async (channel, heard) => {
      const listener = (message: string): void => heard(message);
      const all = listeners.getOrInsert(channel, new Set()).add(listener);
      const removeLast = (): boolean => all.delete(listener) && all.size === 0 && listeners.delete(channel);
      await client.subscribe(channel).catch((error: unknown) => {
        removeLast();
        throw error;
      });
      return async () => removeLast() && client.unsubscribe(channel);
    },
    close: () => {
      // The client handles only the first error of a socket. TLS can raise a second one, which would end the process.
      for (const { stream } of client.nodes?.() ?? [client]) stream?.on('error', () => undefined);
      client.disconnect();
      // Version 5 subscribes to the sentinels even if it was closed while it connected.
      client.on('failoverSubscribed', () => client.disconnect());
    },
  };
}

/**
 * After a reconnection to a sentinel, version 5 subscribes again without catching a failure, which ends the process. No option reaches
 * those connections, and only the connector knows the sentinels that it has discovered.
 */
function guardSentinels({ connector }: Ioredis): void {
  const connect = connector?.connectToSentinel?.bind(connector);
  if (connector === undefined || connect === undefined) return;
  connector.connectToSentinel = (address, options) => {
    // A connection without options only asks for the primary.
    if (options === undefined) return connect(address);
    // A greeting that times out would make a closed connection count as ready, so that it is never opened again.
    const sentinel = connect(address, {
      ...options,
      autoResubscribe: false,
      autoResendUnfulfilledCommands: false,
      disableClientInfo: true,
    });
    sentinel.on('error', () => undefined);
    sentinel.on('ready', () => void sentinel.subscribe('+switch-master').catch(() => undefined));
    return sentinel;
  };
}

function openNodeRedis(template: NodeRedis, failed: (error: Error) => void, attempt: number): OwnClient {
  const closing = new AbortController();
  setMaxListeners(Infinity, closing.signal);
  const isSingle = hasMethods(template, ['monitor']);
  const client = template.duplicate(isSingle ? {} : topologyOptions(template, attempt, closing.signal));
  // Clients for Sentinel and Redis Cluster also report errors of single nodes that they do not need.
  client.on('error', (cause) => {
    const error = errorOf(cause);
    if (isSingle || error.message === PRIMARY_IN_DOUBT) failed(error);
  });
  const binary = client.withTypeMapping({ [BULK_STRING]: Buffer });
  const connected = client.connect().catch((error: unknown) => Promise.reject(errorOf(error)));
  connected.catch(failed);
  return {
    connected,
    eval: (script, keys, args) => binary.eval(script, { keys, arguments: args.map(argumentOf) }),
    evalSha: (hash, keys, args) => binary.evalSha(hash, { keys, arguments: args.map(argumentOf) }),
    subscribe: async (channel, heard) => {
      const listener = (message: string): void => heard(message);
      await client.subscribe(channel, listener);
      return () => client.unsubscribe(channel, listener);
    },
    close: () => {
      // Rejects or throws if the connection is already closed.
      (async () => client.destroy())().catch(() => undefined);
      closing.abort();
    },
  };
}

/** For Sentinel and Redis Cluster. `destroy` does not reach connections that are being established, so the signal closes them. */
function topologyOptions(template: NodeRedis, attempt: number, signal: AbortSignal): object {
  const options = optionsOf(template);
  const closable = (given: unknown): object => {
    const client = isRecord(given) ? given : {};
    return {
      ...client,
      socket: { ...(isRecord(client['socket']) && client['socket']), signal, reconnectStrategy: false },
    };
  };
  const { sentinelRootNodes, rootNodes } = options;
  return {
    // Clients for Sentinel would send requests again, which could undo a later write.
    maxCommandRediscovers: 0,
    // Otherwise one silent node would delay every connection.
    ...(Array.isArray(rootNodes) && { defaults: closable(options['defaults']), minimizeConnections: true }),
    ...(Array.isArray(sentinelRootNodes) && {
      sentinelRootNodes: rotated(sentinelRootNodes, attempt),
      sentinelClientOptions: closable(options['sentinelClientOptions']),
      nodeClientOptions: closable(options['nodeClientOptions']),
      replicaPoolSize: 0,
    }),
  };
}

/** The options are private, but `duplicate` passes them to the constructor of its receiver. `Object` returns its argument. */
function optionsOf(template: NodeRedis): Readonly<Record<string, unknown>> {
  const receiver: unknown = Object.create(Object.create(template, { constructor: { value: Object } }));
  const options: unknown = template.duplicate.call(receiver, {});
  return isRecord(options) ? options : {};
}

function rotated(list: readonly unknown[], by: number): readonly unknown[] {
  return list.map((_, index) => list[(index + by) % list.length]);
}

/** Both clients send the bytes of a buffer, and tracers record its text. So even a tracer that cannot be suppressed gets no value. */
function argumentOf(value: string | Uint8Array): Buffer {
  const buffer =
    typeof value === 'string'
      ? Buffer.from(value)
      : Buffer.from(value.buffer, value.byteOffset, value.byteLength);
  buffer.toString = showPlaceholder;
  return buffer;
}

function showPlaceholder(): string {
  return '?';
}

async function ioredisFor(url: string): Promise<unknown> {
  const loaded = await import('ioredis').catch(() => undefined);
  // Older versions have no export by name.
  const Redis: unknown = loaded?.default;
  const tls = tlsOf(url);
  return typeof Redis === 'function'
    ? Reflect.construct(Redis, [url, { lazyConnect: true, ...(tls && { tls }) }])
    : undefined;
}

async function nodeRedisFor(url: string): Promise<unknown> {
  const loaded = await import('redis').catch(() => undefined);
  // The application may have an older version for something else. Version 3 would connect at once.
  if (loaded?.RESP_TYPES === undefined) return undefined;
  const tls = tlsOf(url);
  return loaded.createClient({ url, ...(tls && { socket: { tls: true, ...tls } }) });
}

/** Some providers route by the name of the host. `sslmode=no-verify` means what it does for `pg`. */
function tlsOf(url: string): ConnectionOptions | undefined {
  const { protocol, hostname, searchParams } = new URL(url);
  if (protocol !== 'rediss:') return undefined;
  return {
    ...(!hostname.startsWith('[') && isIP(hostname) === 0 && { servername: hostname }),
    ...(searchParams.get('sslmode') === 'no-verify' && { rejectUnauthorized: false }),
  };
}

function isIoredis(client: unknown): client is Ioredis {
  return hasMethods(client, ['duplicate', 'evalBuffer', 'psubscribe', 'disconnect']);
}

function isNodeRedis(client: unknown): client is NodeRedis {
  return hasMethods(client, ['duplicate', 'withTypeMapping', 'pSubscribe', 'destroy']);
}

function hasMethods(value: unknown, names: readonly string[]): boolean {
  return isRecord(value) && names.every((name) => typeof value[name] === 'function');
}
