/** Runs statements with any client, and opens a pool if the application has none. */
import { createHash } from 'node:crypto';
import { Socket } from 'node:net';
import { ClusterError } from '@nest-cluster/core';
import { isPgPool, isPostgresJs, type PgPool, type PgPoolConnection, type PostgresClient } from './client.js';
import { pgChannel, postgresJsChannel, type Channel } from './channel.js';
import { explained } from './errors.js';
import { rowsOf, type Row } from './rows.js';

/** Time after which a connection without a response is closed, in milliseconds. */
const TIMEOUT_MS = 5_000;
/** Time for the server to confirm the end of the connections, in milliseconds. */
const CLOSE_MS = 1_000;
/** Maximum number of connections if the application has no client. */
const CONNECTIONS_MAX = 4;

export interface Database {
  /**
   * `isPrepared`: the connection may keep the plan of the statement, which saves most of the time of a complex one. Not
   * allowed behind a pooler. Only a `Pool` of `pg` does it.
   */
  query(sql: string, values?: readonly string[], isPrepared?: boolean): Promise<readonly Row[]>;
  /** Undefined if the client cannot listen to notifications. */
  readonly channel?: Channel | undefined;
  /** Undefined if the application owns the client. */
  readonly close?: () => void;
}

/** Does not connect yet. `access` is a client, or a URL that the installed `pg` connects to. */
export async function openDatabase(access: PostgresClient | string): Promise<Database> {
  if (typeof access !== 'string') return databaseOf(access);
  const Pool = await loadPool();
  const sockets = new Set<Socket>();
  const pool = new Pool({
    application_name: 'nest-cluster',
    connectionString: access,
    connectionTimeoutMillis: TIMEOUT_MS,
    max: CONNECTIONS_MAX,
    keepAlive: true,
    allowExitOnIdle: true,
    stream: () => {
      const socket = new Socket();
      sockets.add(socket);
      return socket.once('close', () => sockets.delete(socket));
    },
  });
  // An idle connection was lost. The next statement opens another one.
  pool.on('error', () => undefined);
  // A server that does not respond must not delay the end of the node, or keep the process running (N6).
  const close = (): void => {
    pool.end().catch(() => undefined);
    setTimeout(() => sockets.forEach((socket) => socket.destroy()), CLOSE_MS).unref();
  };
  return { ...databaseOf(pool), close };
}

function databaseOf(client: PostgresClient): Database {
  if (isPostgresJs(client)) {
    return {
      query: async (sql, values = []) => {
        const statement = client.unsafe(sql, [...values]);
        try {
          return rowsOf(await explained(inTime(statement)));
        } catch (error) {
          // It may still wait for a connection.
          statement.cancel?.();
          throw error;
        }
      },
      channel: postgresJsChannel(client),
    };
  }
  if (isPgPool(client)) return { query: poolQuery(client), channel: pgChannel(client) };
  return {
    query: async (sql, values = []) => rowsOf(await explained(inTime(client.query(sql, [...values])))),
  };
}

/** Rejects if there is no response in time. */
async function inTime<Answer>(answer: PromiseLike<Answer>): Promise<Answer> {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<never>((_, reject) => {
    timer = setTimeout(
      () => reject(new Error(`PostgreSQL did not answer within ${TIMEOUT_MS} ms`)),
      TIMEOUT_MS,
    );
  });
  try {
    return await Promise.race([answer, late]);
  } finally {
    clearTimeout(timer);
  }
}

/** A connection whose response is late is closed. Otherwise retries would use up the pool. */
function poolQuery(pool: PgPool): Database['query'] {
  return async (text, values = [], isPrepared = false) => {
    const connection = await explained(borrowed(pool));
    // The statement rejects as well. Without a listener, the process would end.
    const ignore = (): void => undefined;
    connection.on('error', ignore);
    let hasFailed = true;
    try {
      const name = isPrepared ? { name: nameOf(text) } : {};
      const result = await explained(inTime(connection.query({ text, values, ...name })));
      hasFailed = false;
      return rowsOf(result);
    } finally {
      connection.off('error', ignore);
      connection.release(hasFailed);
    }
  };
}

/** A connection that comes too late is given back at once. */
async function borrowed(pool: PgPool): Promise<PgPoolConnection> {
  const connecting = pool.connect();
  try {
    return await inTime(connecting);
  } catch (error) {
    connecting.then((late) => late.release()).catch(() => undefined);
    throw error;
  }
}

/** Names of prepared statements by their text. There is one for each table of a store. */
const names = new Map<string, string>();

/** The same name must always have the same text. */
function nameOf(sql: string): string {
  const name =
    names.get(sql) ?? `nest_cluster_${createHash('sha256').update(sql).digest('hex').slice(0, 32)}`;
  names.set(sql, name);
  return name;
}

async function loadPool() {
  try {
    const { default: pg } = await import('pg');
    return pg.Pool;
  } catch (cause) {
    throw new ClusterError('CLUSTER_OPTIONS_INVALID', 'pg cannot be loaded: npm install pg', { cause });
  }
}
