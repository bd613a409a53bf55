/** The clients that applications use, and what this package needs of them. */
import { EventEmitter } from 'node:events';
import { isRecord } from '@nest-cluster/core/engine';

/** A `Pool` or `Client` of `pg`, or a wrapper around another client. */
export interface QueryClient {
  /**
   * Runs one statement with the values of `$1`, `$2` and so on. Resolves with the rows, or with an object that has
   * them as `rows`.
   */
  query(sql: string, values: string[]): Promise<unknown>;
}

/** A client of the package `postgres`, also known as Postgres.js. */
export interface PostgresJsClient {
  /** Runs one statement. Resolves with the rows. */
  unsafe(sql: string, values: string[]): PromiseLike<unknown> & { cancel?(): void };
  /** Calls `heard` for each notification. */
  listen(
    channel: string,
    heard: (payload: string) => void,
  ): Promise<{ readonly unlisten: () => Promise<void> }>;
}

/**
 * Any client for PostgreSQL. A `Client` of `pg` must not be used for anything else, because its transactions
 * would include the statements of this package. A `Pool` has no such limit.
 */
export type PostgresClient = QueryClient | PostgresJsClient;

export function isClient(value: unknown): value is PostgresClient {
  return hasMethod(value, 'query') || hasMethod(value, 'unsafe');
}

export function isPostgresJs(client: PostgresClient): client is PostgresJsClient {
  return hasMethod(client, 'unsafe');
}

/** A connection of `pg`. `processID` is that of the server's process, or a made-up one behind a pooler. */
export interface PgConnection {
  readonly processID?: unknown;
  readonly pipeline?: boolean;
  /** Missing with `pg-native`. */
  readonly connection?: { readonly stream: { destroy(): unknown } };
  connect(): Promise<unknown>;
  query(query: {
    readonly text: string;
    readonly values: readonly string[];
    readonly name?: string;
  }): Promise<unknown>;
  end(): Promise<void>;
  on(event: 'error', listener: (error: Error) => void): unknown;
  on(event: 'end', listener: () => void): unknown;
  on(
    event: 'notification',
    listener: (message: { readonly payload?: string; readonly channel: string }) => void,
  ): unknown;
}

/** How a `Pool` of `pg` opens a connection. */
export interface PgPool {
  readonly Client: new (options: object) => PgConnection;
  readonly options: Readonly<Record<string, unknown>> & { onConnect?(connection: PgConnection): unknown };
  emit?(event: 'connect', connection: PgConnection): unknown;
}

export function isPgPool(client: object): client is PgPool {
  return (
    hasMethod(client, 'query') && hasMethod(client, 'Client') && isRecord(Reflect.get(client, 'options'))
  );
}

/** Opens connections like this `Client` of `pg`. Undefined for other clients. */
export function poolLike(client: object): PgPool | undefined {
  const parameters: unknown = Reflect.get(client, 'connectionParameters');
  if (!isRecord(parameters)) return undefined;
  // The password is not enumerable.
  return {
    Client: client.constructor as PgPool['Client'],
    options: { ...parameters, password: parameters['password'] },
  };
}

const ignore = (): void => undefined;

/** `pg` emits `error` when a connection is lost, which ends the process unless there is a listener. Statements report it too. */
export function surviveLostConnections(client: object): void {
  if (client instanceof EventEmitter && !client.listeners('error').includes(ignore))
    client.on('error', ignore);
}

function hasMethod(value: unknown, name: string): boolean {
  return (isRecord(value) || typeof value === 'function') && typeof Reflect.get(value, name) === 'function';
}
