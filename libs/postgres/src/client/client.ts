/** The clients that applications use, and what this package needs of them. */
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
export interface PgConnection extends QueryClient {
  readonly processID?: unknown;
  connect(): Promise<unknown>;
  end(): Promise<void>;
  on(event: 'error', listener: (error: Error) => void): unknown;
  on(event: 'end', listener: () => void): unknown;
  on(event: 'notification', listener: (message: { readonly payload?: string }) => void): unknown;
}

/** A `Pool` of `pg`, which can open connections that do not count as its own. */
export interface PgPool {
  readonly Client: new (options: object) => PgConnection;
  readonly options: object;
  connect(): Promise<PgPoolConnection>;
}

/** A connection that a pool has lent. */
export interface PgPoolConnection {
  query(query: {
    readonly text: string;
    readonly values: readonly string[];
    readonly name?: string;
  }): Promise<unknown>;
  on(event: 'error', listener: () => void): unknown;
  off(event: 'error', listener: () => void): unknown;
  /** Gives it back, or closes it. */
  release(isBroken?: boolean): void;
}

export function isPgPool(client: object): client is PgPool {
  return (
    hasMethod(client, 'query') && hasMethod(client, 'Client') && isRecord(Reflect.get(client, 'options'))
  );
}

function hasMethod(value: unknown, name: string): boolean {
  return (isRecord(value) || typeof value === 'function') && typeof Reflect.get(value, name) === 'function';
}
