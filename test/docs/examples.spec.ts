/**
 * The applications in `apps/examples` work on three nodes. The nodes share a network or an engine in memory, and answer over HTTP.
 */
import { spawnSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { Logger, type INestApplication, type Type } from '@nestjs/common';
import { Cluster, ClusterBus, ClusterCrons, ClusterStore } from '@nest-cluster/core';
import { ClusterTestingModule, isolatedCluster, MemoryEngine } from '@nest-cluster/testing';
import { io } from 'socket.io-client';
import { startIoApplication } from '../support/io-application.js';
import { time, until } from '../support/virtual-nodes.js';
import { AppModule as WholeModule, HealthController, Invoices } from './whole-module.js';
import { AppModule as CacheInvalidation } from '../../apps/examples/cache-invalidation/src/app.module.js';
import { PriceCache } from '../../apps/examples/cache-invalidation/src/price-cache.js';
import { AppModule as Chat } from '../../apps/examples/chat/src/app.module.js';
import { AppModule as WholeCluster } from '../../apps/examples/cluster/src/app.module.js';
import { Shop } from '../../apps/examples/cluster/src/shop.js';
import { AppModule as Compose } from '../../apps/examples/compose/src/app.module.js';
import { AppModule as Crons } from '../../apps/examples/cron/src/app.module.js';
import { AppModule as RateLimit } from '../../apps/examples/rate-limit/src/app.module.js';

const ROOT = join(__dirname, '../..');
const FOLDER = join(ROOT, 'apps/examples');
const EXAMPLES = readdirSync(FOLDER).filter((name) => !name.endsWith('.md'));
const HOSTS = ['127.0.0.1', '127.0.0.2', '127.0.0.3'];

type Three = [INestApplication, INestApplication, INestApplication];
const running: INestApplication[] = [];

async function start(application: Type, backend: string): Promise<Three> {
  const engine = backend === 'a mesh' ? undefined : new MemoryEngine({ runtime: time.runtime });
  const { transport, cluster } = isolatedCluster({ runtime: time.runtime });
  const startNode = async (bind: string): Promise<INestApplication> => {
    const strategy = { name: 'test', discover: () => Promise.resolve(HOSTS.map((host) => `${host}:20001`)) };
    const options = isolatedCluster({
      runtime: time.runtime,
      transport,
      cluster,
      bind,
      name: bind,
      port: 20_001,
      size: 3,
      strategy,
    });
    return startIoApplication(
      application,
      engine ? { runtime: time.runtime, cluster, name: bind, engine } : options,
    );
  };
  const apps = (await Promise.all(HOSTS.map(startNode))) as Three;
  running.push(...apps);
  await until('all nodes are up and have the store', () =>
    apps.every((app) => app.get(Cluster).state === 'green' && app.get(ClusterStore).ready),
  );
  return apps;
}

afterEach(() => Promise.all(running.splice(0).map((app) => time.finish(app.close()))));

const request = async (app: INestApplication, path: string, method = 'GET'): Promise<Response> =>
  fetch((await app.getUrl()) + path, { method });

it.each(EXAMPLES)('%s compiles with its own settings', (name) => {
  const compiler = join(ROOT, 'node_modules/typescript-7/bin/tsc');
  const { stdout } = spawnSync(process.execPath, [compiler, '--noEmit', '-p', join(FOLDER, name)]);
  expect(stdout.toString()).toBe('');
});

it('a module with a strategy in code has a job that only the leader runs, and a check that finds each node ready', async () => {
  const printed = jest.spyOn(console, 'log').mockImplementation(() => undefined);
  const cluster = await ClusterTestingModule.start({ time: 'virtual', application: WholeModule });
  try {
    printed.mockClear();
    cluster.nodes
      .find(({ isLeader }) => !isLeader)!
      .get(Invoices)
      .send();
    expect(printed).not.toHaveBeenCalled();
    for (const node of cluster.nodes)
      expect(await node.get(HealthController).ready()).toMatchObject({ status: 'ok' });
    await cluster.eventually('the leader has run it', () => printed.mock.calls.length > 0);
    expect(printed.mock.calls).toEqual([['sending the invoices']]);
  } finally {
    await cluster.close();
    printed.mockRestore();
  }
});

describe('cluster', () => {
  afterEach(() => jest.restoreAllMocks());

  it('moves the jobs and the poller to the next leader, and each node sees the events', async () => {
    const logged = jest.spyOn(Logger.prototype, 'log').mockImplementation(() => undefined);
    const count = (start: string): number =>
      logged.mock.calls.filter(([line]) => String(line).startsWith(start)).length;
    const cluster = await ClusterTestingModule.start({
      time: 'virtual',
      module: (node) => ({ imports: [node], providers: [Shop] }),
    });
    try {
      const first = cluster.leader?.name;
      await cluster.eventually('all nodes see the price', () => count(`${first} has set price:tea`) >= 3);
      expect(logged.mock.calls.filter(([line]) => line === `${first} is up`)).toHaveLength(2);
      for (const node of cluster.nodes) node.get(Shop).cleanUp();
      expect(count('cleaned up')).toBe(1);
      await cluster.advance(10_000);
      await cluster.leader?.stop();
      await cluster.advance(10_000);
      expect(count(`${first} is down: left`)).toBe(2);
      expect(count(`${cluster.leader?.name} has set price:tea`)).toBeGreaterThanOrEqual(2);
      expect([count('bill 1'), count('bill 2')]).toEqual([1, 1]);
    } finally {
      await cluster.close();
    }
  });

  it('serves its probes, its metrics and the REST API', async () => {
    const app = await time.finish(
      startIoApplication(WholeCluster, isolatedCluster({ runtime: time.runtime })),
    );
    running.push(app);
    await until('the node is green', () => app.get(Cluster).state === 'green');
    expect((await request(app, '/health/cluster/ready')).status).toBe(200);
    expect((await request(app, '/health/cluster/live')).status).toBe(200);
    expect(await (await request(app, '/metrics')).text()).toContain('cluster_');
    expect((await request(app, '/cluster')).status).toBe(401);
  });
});

describe.each(['a mesh', 'an engine'])('on %s', (backend) => {
  it('compose: counts the requests to all replicas', async () => {
    const apps = await start(Compose, backend);
    for (const app of apps) await request(app, '/');
    expect(await (await request(apps[0], '/')).json()).toMatchObject({ visits: 4, node: HOSTS[0] });
  });

  it('cron: one node runs the jobs', async () => {
    const apps = await start(Crons, backend);
    const crons = apps[0].get(ClusterCrons);
    await crons.run('report');
    await until('the leader has run the job', () => crons.list()[0]?.last?.result === 'done');
    expect(crons.list()[0]?.last?.node).toBe(apps[0].get(Cluster).leader?.name);
  });

  it('cache-invalidation: a new price replaces the old one on all nodes', async () => {
    const apps = await start(CacheInvalidation, backend);
    const read = (app: INestApplication) => app.get(PriceCache).read('tea');
    await request(apps[0], '/prices/tea/3', 'PUT');
    expect(await Promise.all(apps.map(read))).toEqual([3, 3, 3]);
    await request(apps[1], '/prices/tea/4', 'PUT');
    await until('no node has the old price', async () =>
      (await Promise.all(apps.map(read))).every((price) => price === 4),
    );
  });

  it('rate-limit: a client has five attempts on all nodes together', async () => {
    const [one, two, three] = await start(RateLimit, backend);
    const attempts = [one, two, three, one, two, three, one];
    const statuses: number[] = [];
    for (const app of attempts) statuses.push((await request(app, '/sessions', 'POST')).status);
    expect(statuses).toEqual([401, 401, 401, 401, 401, 429, 429]);
  });

  it('chat: a message reaches the clients of all nodes, and those that connect later', async () => {
    const apps = await start(Chat, backend);
    await until('the gateways know each other', () =>
      apps.every((app) => app.get(ClusterBus).handlersOf('socket.io').length === 3),
    );
    const connect = async (app: INestApplication) =>
      io(await app.getUrl(), { transports: ['websocket'], forceNew: true });
    const clients = await Promise.all(apps.map(connect));
    const next = (client = clients[0], event = 'message') =>
      new Promise((resolve) => client?.once(event, resolve));
    try {
      await Promise.all(clients.map((client) => next(client, 'last')));
      const received = Promise.all(clients.map((client) => next(client)));
      clients[1]?.emit('message', 'hello');
      expect(await received).toEqual(['hello', 'hello', 'hello']);
      await until('the message is kept', () => apps[2].get(ClusterStore).has('chat'));
      clients.push(await connect(apps[2]));
      expect(await next(clients[3], 'last')).toEqual(['hello']);
    } finally {
      for (const client of clients) client.disconnect();
    }
  });
});
