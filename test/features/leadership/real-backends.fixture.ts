import { PostgresServer, startPgBouncer, urlOf } from '../../system/engines/postgres-server.js';
import { startRedis } from '../../system/engines/redis-server.js';
import { freePort } from '../../support/free-port.js';

export type Backend = 'mesh' | 'PostgreSQL' | 'PgBouncer' | 'Redis';

export const closing: (() => unknown)[] = [];
afterEach(async () => {
  for (const close of closing.splice(0).reverse()) await close();
});

/** Resolves with the environment of three real processes. */
export async function startBackend(backend: Backend): Promise<Record<string, string>> {
  if (backend === 'mesh')
    return {
      CLUSTER_STRATEGY: 'gossip',
      CLUSTER_GOSSIP_PORT: String(await freePort()),
      CLUSTER_SIZE: '3',
      CLUSTER_SECRET: 'ab'.repeat(16),
    };
  const server = await (backend === 'Redis' ? startRedis() : PostgresServer.start());
  closing.push(() => server.close());
  if (backend === 'Redis') return { CLUSTER_ENGINE: `redis://127.0.0.1:${server.port}` };
  const pooler = backend === 'PgBouncer' ? await startPgBouncer(server.port) : undefined;
  closing.push(() => pooler?.close());
  return { CLUSTER_ENGINE: urlOf((pooler ?? server).port) };
}
