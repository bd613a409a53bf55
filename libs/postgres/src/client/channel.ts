/** Notifications of PostgreSQL (LISTEN). They only save time: all of them may be lost. */
import { untilAborted } from '@nest-cluster/core/engine';
import type { PgConnection, PgPool, PostgresJsClient } from './client.js';
import { rowsOf } from './rows.js';

const PROCESS = 'select pg_backend_pid() as pid';

export interface Channel {
  /**
   * True behind a pooler such as PgBouncer, which does not deliver notifications. It invents the process ids
   * that clients receive when they connect. Undefined if the signal aborts before the server has responded.
   */
  isPooled(signal: AbortSignal): Promise<boolean | undefined>;
  /**
   * Resolves when the signal aborts. Rejects if the connection is lost. Also calls `heard` with an empty text when it
   * begins to listen, because earlier notifications are lost.
   */
  listen(name: string, heard: (payload: string) => void, signal: AbortSignal): Promise<void>;
}

/** Opens connections of its own, because the pool may have only one. */
export function pgChannel(pool: PgPool): Channel {
  return {
    isPooled: (signal) =>
      withConnection(pool, signal, async (connection) => {
        const [[pid] = []] = rowsOf(await connection.query(PROCESS, []));
        return String(pid) !== String(connection.processID);
      }),
    listen: (name, heard, signal) =>
      withConnection(pool, signal, async (connection, lost) => {
        connection.on('notification', ({ payload = '' }) => heard(payload));
        await connection.query(`listen ${name}`, []);
        heard('');
        await lost;
      }),
  };
}

async function withConnection<Result>(
  pool: PgPool,
  signal: AbortSignal,
  use: (connection: PgConnection, lost: Promise<never>) => Promise<Result>,
): Promise<Result | undefined> {
  const connection = new pool.Client(pool.options);
  const lost = new Promise<never>((_, reject) => {
    connection.on('error', reject);
    connection.on('end', () => reject(new Error('the connection was closed')));
  });
  try {
    const used = connection.connect().then(() => use(connection, lost));
    return await untilAborted(Promise.race([used, lost]), signal);
  } finally {
    // Not awaited, because the server may not respond.
    connection.end().catch(() => undefined);
  }
}

/** The client has one connection for all listeners. It opens another one if that is lost. */
export function postgresJsChannel(client: PostgresJsClient): Channel {
  return {
    async isPooled(signal) {
      const result = await untilAborted(client.unsafe(PROCESS, []), signal);
      if (result === undefined) return undefined;
      const [[pid] = []] = rowsOf(result);
      const { state } = result as { readonly state?: { readonly pid?: unknown } };
      return String(pid) !== String(state?.pid);
    },
    async listen(name, heard, signal) {
      const listening = client.listen(name, heard);
      const failed = listening.then(() => {
        heard('');
        return new Promise<never>(() => undefined);
      });
      await untilAborted(failed, signal);
      listening.then(({ unlisten }) => unlisten()).catch(() => undefined);
    },
  };
}
