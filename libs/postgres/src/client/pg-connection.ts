/** Connections by the package `pg`. */
import { ClusterError } from '@nest-cluster/core';
import { codeOf, messageOf } from '@nest-cluster/core/engine';
import type { PgPool } from '../host/client.js';
import type { OpenConnection } from './connection.js';
import { PgStatement } from './pg-statement.js';
import { urlsForPg } from '../host/url.js';

/** With the configuration and the hooks of this pool. They do not count as its own. */
export function pgOpener(pool: PgPool): OpenConnection {
  return (listener) => {
    const client = new pool.Client(pool.options);
    client.on('error', (error) => listener.lost(error));
    client.on('end', () => listener.lost(new Error('the connection was closed')));
    client.on('notification', ({ payload = '', channel }) => listener.notified(payload, channel));
    const parsed = new Set<string>();
    return {
      async connect() {
        await client.connect();
        await pool.options.onConnect?.(client);
        pool.emit?.('connect', client);
        return client.processID;
      },
      query(text, values, name) {
        // `pg-native` and the pipeline mode take only the queries of `pg` itself.
        if (name === undefined || client.connection === undefined || client.pipeline)
          return client.query({ text, values, ...(name !== undefined && { name }) });
        return new Promise((resolve, reject) => {
          void client.query(
            new PgStatement(name, text, values, parsed, (error, rows) =>
              error ? reject(error) : resolve(rows),
            ),
          );
        });
      },
      destroy() {
        client.end().catch(() => undefined);
        client.connection?.stream.destroy();
      },
    };
  };
}

/** After a failure, or at a standby, the next host of the URL is tried. */
export async function urlOpener(url: string): Promise<OpenConnection> {
  const { default: pg } = await import('pg').catch((cause: unknown) => {
    throw new ClusterError('CLUSTER_OPTIONS_INVALID', 'pg cannot be loaded: npm install pg', { cause });
  });
  const urls = urlsForPg(url);
  return (listener, attempt) => {
    const options = {
      application_name: 'nest-cluster',
      connectionString: urls[attempt % urls.length],
      keepAlive: true,
    };
    try {
      return pgOpener({ Client: pg.Client as PgPool['Client'], options })(listener, attempt);
    } catch (cause) {
      if (codeOf(cause) !== 'ENOENT') throw cause;
      throw new Error(`${messageOf(cause)}: correct sslrootcert, sslcert or sslkey in the URL`, { cause });
    }
  };
}
