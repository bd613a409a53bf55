/** The module of `docs/start/from-bull.md` on two replicas, with the real BullMQ and without a client for Redis. */
import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { io, type Socket } from 'socket.io-client';
import { buildApplication } from '../../package/application/build.js';
import { readBlocks } from '../../docs/pages.js';
import { describePostgres, execute, PostgresServer, urlOf } from '../../system/engines/postgres-server.js';
import { until } from '../../support/until.js';

const SETUP_MS = 480_000;
const REPLICAS = 2;

function build(): string {
  const [code = ''] = readBlocks('start/from-bull', 'Only PostgreSQL');
  const sources = mkdtempSync(join(tmpdir(), 'only-postgres-'));
  try {
    cpSync(join(__dirname, '../../package/application/only-postgres/src'), sources, { recursive: true });
    writeFileSync(join(sources, 'app.module.ts'), code);
    return buildApplication('only-postgres', sources);
  } finally {
    rmSync(sources, { recursive: true });
  }
}

describePostgres('an application with only PostgreSQL', () => {
  const children: ChildProcess[] = [];
  const clients: Socket[] = [];
  let folder: string;
  let server: PostgresServer;
  let origins: string[];

  const call = (replica: number, method: string, path: string): Promise<Response> =>
    fetch(`${origins[replica]}/${path}`, { method });

  /** What a client of each replica hears. */
  function listen(event: string): number[][] {
    return clients.map((client) => {
      const heard: number[] = [];
      client.on(event, (value: number) => heard.push(value));
      return heard;
    });
  }

  async function startReplica(): Promise<string> {
    const env = { NODE_ENV: 'production', CLUSTER_NAME: 'shop', DATABASE_URL: urlOf(server.port) };
    const child = fork('dist/main.js', { cwd: folder, env, execArgv: [] });
    children.push(child);
    const ended = once(child, 'exit').then(([code]) => Promise.reject(new Error(`it ended with ${code}`)));
    const [origin] = (await Promise.race([once(child, 'message'), ended])) as [string];
    await until('it has the store', async () => (await (await fetch(`${origin}/ready`)).text()) === 'true');
    return origin;
  }

  beforeAll(async () => {
    folder = build();
    server = await PostgresServer.start();
    origins = await Promise.all(Array.from({ length: REPLICAS }, startReplica));
    clients.push(...origins.map((origin) => io(origin, { transports: ['websocket'], reconnection: false })));
    await until('the clients are connected', () => clients.every(({ connected }) => connected));
  }, SETUP_MS);

  afterAll(async () => {
    for (const client of clients) client.close();
    for (const child of children) child.kill('SIGKILL');
    await server?.close();
    if (folder) rmSync(folder, { recursive: true, force: true });
  });

  it('has no client for Redis', () => {
    const installed = ['pg', 'ioredis', 'redis'].filter((name) =>
      existsSync(join(folder, '../node_modules', name)),
    );
    expect(installed).toEqual(['pg']);
  });

  it('runs each tick once, and tells the clients of all replicas', async () => {
    const heard = listen('tick');
    await until('each client has heard three ticks', () => heard.every((ticks) => ticks.length >= 3));
    for (const ticks of heard) expect(ticks).toEqual([...new Set(ticks)]);
  });

  it('shares the cache', async () => {
    await call(0, 'POST', 'price');
    const { price } = await until('the other replica has it', async () => {
      const cached = (await (await call(1, 'GET', 'price')).json()) as { price?: number };
      return cached.price === undefined ? undefined : cached;
    });
    expect(price).toBe(12);
  });

  it('shares the limit of the throttler', async () => {
    for (let attempt = 0; attempt < 3; attempt++) expect((await call(0, 'POST', 'login')).status).toBe(201);
    // Two ticks later, the counts of the first replica have arrived.
    const heard = listen('tick');
    await until('time has passed in the cluster', () => heard.every((ticks) => ticks.length >= 2));
    expect((await call(1, 'POST', 'login')).status).toBe(429);
  });

  it('works off a queue within the documented number of connections', async () => {
    const heard = listen('mailed');
    const most = { cluster: 0, bullmq: 0 };
    const ordering = Promise.all(origins.map((_, replica) => call(replica, 'POST', 'orders')));
    await until('each client has heard of each mail', async () => {
      const names = await execute(
        server.port,
        "select application_name from pg_stat_activity where backend_type = 'client backend' and pid <> pg_backend_pid()",
      );
      const cluster = names.filter((row) =>
        String(row['application_name']).startsWith('nest-cluster'),
      ).length;
      most.cluster = Math.max(most.cluster, cluster);
      most.bullmq = Math.max(most.bullmq, names.length - cluster);
      return heard.every((orders) => orders.length === 100 * REPLICAS);
    });
    await ordering;
    expect(Math.min(most.cluster, most.bullmq)).toBeGreaterThanOrEqual(REPLICAS);
    expect(most.cluster).toBeLessThanOrEqual(3 * REPLICAS);
    expect(most.bullmq).toBeLessThanOrEqual(5 * REPLICAS);
  });
});
