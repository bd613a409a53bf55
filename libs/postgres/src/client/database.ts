/** Runs statements with any client. */
import { codeOf, ConcurrencyLimit, withoutNewTrace } from '@nest-cluster/core/engine';
import type { Channel } from './channel.js';
import {
  isPgPool,
  isPostgresJs,
  poolLike,
  surviveLostConnections,
  type PostgresClient,
} from '../host/client.js';
import type { OpenConnection } from './connection.js';
import { explained, inTime, isConnectionError, READ_ONLY } from './errors.js';
import { pgOpener, urlOpener } from './pg-connection.js';
import { postgresJsOpener } from '../host/postgres-js-connection.js';
import { rowsOf, type Row } from './rows.js';
import { SessionPool, STATEMENTS_MAX } from './session-pool.js';

export interface Database {
  /** `isPrepared`: the connection may keep the plan of the statement, which saves most of the time of a complex one. */
  query(sql: string, values?: readonly string[], isPrepared?: boolean): Promise<readonly Row[]>;
  /** Like `query`, ahead of the statements that wait. Undefined if the application's client decides their order. */
  readonly queryFirst?: Database['query'];
  /** Keeps one connection for all statements of `act`. Undefined if the application's client chooses the connections. */
  readonly withSession?: SessionPool['withSession'];
  /** Undefined if the client cannot listen to notifications. */
  readonly channel?: Channel | undefined;
  /** Replaces the connections. Undefined, like `close`, if all of them belong to the application. */
  readonly reconnect?: () => void;
  readonly close?: () => void;
  /** For the `exit` event: writes the statement to the open connections, and expects no answer. Undefined like `close`. */
  readonly sendNow?: (sql: string, values: readonly string[]) => void;
  /** Undefined unless statements wait for each other. */
  readonly lane?: Lane;
}

/** Lets a batch wait for its turn before it is closed. Otherwise a call would wait for the turn of the batch before, too. */
export interface Lane {
  /** For the statements of `act`. */
  readonly direct: Database;
  readonly run: <Result>(act: () => Promise<Result>) => Promise<Result>;
}

/** A `Client` of `pg` deprecates calls that wait for its connection. The lease, the store and discovery may share one. */
const CLIENT_LIMITS = new WeakMap<PostgresClient, ConcurrencyLimit>();

/**
 * Does not connect yet. `access` is a client, or a URL that the installed `pg` connects to. With `own`, a `Client` of `pg` only
 * gives its configuration, as a pool does.
 */
export async function openDatabase(access: PostgresClient | string, sessions?: 'own'): Promise<Database> {
  if (typeof access === 'string') return ownSessions(await urlOpener(access));
  if (isPostgresJs(access)) {
    const open = await postgresJsOpener(access);
    return open ? ownSessions(open) : sharedClient((sql, values) => access.unsafe(sql, values));
  }
  surviveLostConnections(access);
  if (isPgPool(access)) return ownSessions(pgOpener(access));
  const pool = poolLike(access);
  const limit = pool && (CLIENT_LIMITS.get(access) ?? new ConcurrencyLimit(1));
  if (limit) CLIENT_LIMITS.set(access, limit);
  const shared = sharedClient((sql, values) => access.query(sql, values), limit);
  if (pool && sessions === 'own') return ownSessions(pgOpener(pool));
  return pool ? untilLost(shared, new SessionPool(pgOpener(pool))) : shared;
}

function ownSessions(open: OpenConnection): Database {
  const pool = new SessionPool(open);
  return {
    query: (sql, values, isPrepared) => pool.query(sql, values, isPrepared),
    queryFirst: (sql, values, isPrepared) => pool.queryFirst(sql, values, isPrepared),
    withSession: (act) => pool.withSession(act),
    channel: pool,
    reconnect: () => pool.reconnect(),
    close: () => pool.close(),
    sendNow: (sql, values) => pool.sendNow(sql, values),
  };
}

/** A late statement cannot be ended, so it keeps its place. Otherwise retries would use up the application's connections. */
function sharedClient(
  run: (sql: string, values: string[]) => PromiseLike<unknown>,
  limit: ConcurrencyLimit = new ConcurrencyLimit(STATEMENTS_MAX),
): Database {
  return {
    query: (sql, values = []) =>
      inTime((signal) => limit.run(() => withoutNewTrace(async () => run(sql, [...values])), signal)).then(
        rowsOf,
        (error: unknown) => {
          throw explained(error);
        },
      ),
  };
}

/** A `Client` of `pg` never connects again, so sessions with its configuration take over. */
function untilLost(client: Database, successor: SessionPool): Database {
  let isLost = false;
  return {
    async query(sql, values, isPrepared) {
      try {
        return await (isLost ? successor : client).query(sql, values, isPrepared);
      } catch (error) {
        isLost ||= isConnectionError(error) || codeOf(error) === READ_ONLY;
        throw error;
      }
    },
    reconnect() {
      isLost = true;
      successor.reconnect();
    },
    close: () => successor.close(),
  };
}
