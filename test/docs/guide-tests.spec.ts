/** The tests that the guides print. `printed-code.spec.ts` compares them with the pages. */
import { CACHE_MANAGER, type Cache } from '@nestjs/cache-manager';
import { SafeClusterPubSub } from '@nest-cluster/graphql';
import { ClusterTestingModule } from '@nest-cluster/testing';
import { AppModule } from './cache-example.js';
import { Orders, tenants } from './contexts-example.js';
import { Seats } from './coordination-example.js';
import { Database } from './database.js';
import { Reports } from './elections-example.js';
import { Alerts } from './events-example.js';
import { CommentsResolver } from './graphql-example.js';
import { Prices } from './messages-example.js';
import { Migrations } from './migrations-example.js';
import { Poller } from './poller-example.js';
import { Reservations } from './schedules-example.js';
import { AuditLog, Inventory, Ledger, Mailer, Outbox, Pager } from './services.js';
import { Wallets } from './wallets-example.js';
import { Signups, WelcomeMails } from './workers-example.js';

let cluster: ClusterTestingModule;
afterEach(() => cluster.close());

it('loses no deposit', async () => {
  cluster = await ClusterTestingModule.start({
    time: 'virtual',
    module: (clusterModule) => ({ imports: [clusterModule], providers: [Wallets] }),
  });
  const balances = await Promise.all(cluster.nodes.map((node) => node.get(Wallets).deposit('ada', 10)));
  expect(Math.max(...balances)).toBe(30);
});

it('releases a seat that was not paid', async () => {
  const release = jest.fn();
  cluster = await ClusterTestingModule.start({
    time: 'virtual',
    module: (clusterModule) => ({
      imports: [clusterModule],
      providers: [Reservations, { provide: Inventory, useValue: { release } }],
    }),
  });
  await cluster.node('node-1').get(Reservations).hold('12');
  await cluster.skip(15 * 60_000);
  await cluster.eventually('the seat is released', () => release.mock.calls.length > 0);
  expect(release.mock.calls).toEqual([['12']]);
});

it('reads but does not write while the engine is down', async () => {
  cluster = await ClusterTestingModule.start({
    time: 'virtual',
    backend: 'engine',
    module: (clusterModule) => ({ imports: [clusterModule] }),
  });
  const { store } = cluster.node('node-1');
  await store.set('price', 3);
  cluster.engine.isAvailable = false;
  expect(await store.get('price')).toBe(3);
  await expect(cluster.finish(store.set('price', 4))).rejects.toMatchObject({
    code: 'CLUSTER_STORE_UNAVAILABLE',
  });
});

describe('a test that a guide only describes', () => {
  it('gives a seat to one guest', async () => {
    cluster = await ClusterTestingModule.start({
      time: 'virtual',
      module: (clusterModule) => ({ imports: [clusterModule], providers: [Seats] }),
    });
    await cluster.node('node-1').get(Seats).take('12', 'ada');
    const second = cluster.node('node-2').get(Seats).take('12', 'bob');
    await expect(second).rejects.toMatchObject({ code: 'CLUSTER_CONDITION_FAILED' });
  });

  it('hands the cursor to the next leader', async () => {
    const listAfter = jest.fn().mockResolvedValueOnce([7]).mockResolvedValue([]);
    const outbox = { listAfter, claim: async () => true, sendAndMark: jest.fn() };
    cluster = await ClusterTestingModule.start({
      time: 'virtual',
      module: (clusterModule) => ({
        imports: [clusterModule],
        providers: [Poller, { provide: Outbox, useValue: outbox }],
      }),
    });
    await cluster.eventually('the mail is sent', () => outbox.sendAndMark.mock.calls.length > 0);
    listAfter.mockClear();
    await cluster.leader?.stop();
    await cluster.eventually('the next leader polls', () => listAfter.mock.calls.length > 0);
    expect(listAfter).toHaveBeenCalledWith(7, expect.any(AbortSignal));
  });

  it('changes the price on all nodes', async () => {
    cluster = await ClusterTestingModule.start({
      time: 'virtual',
      module: (clusterModule) => ({ imports: [clusterModule], providers: [Prices] }),
    });
    cluster.node('node-1').get(Prices).change('tea', 3);
    await cluster.eventually('all have the price', () =>
      cluster.nodes.every((node) => node.get(Prices).count() === 1),
    );
  });

  it('sends the mail on the worker', async () => {
    const send = jest.fn();
    cluster = await ClusterTestingModule.start({
      time: 'virtual',
      nodes: ['api-1', 'api-2', 'worker'],
      module: (clusterModule, name) => ({
        imports: [clusterModule],
        providers: [name === 'worker' ? WelcomeMails : Signups, { provide: Mailer, useValue: { send } }],
      }),
    });
    await cluster
      .node('api-1')
      .get(Signups)
      .welcome('ada', cluster.now + 1_000);
    await cluster.eventually('the mail is sent', () => send.mock.calls.length > 0);
    expect(send).toHaveBeenCalledWith('ada', 'Welcome');
  });

  it('reports a node that is cut off', async () => {
    const alert = jest.fn();
    cluster = await ClusterTestingModule.start({
      time: 'virtual',
      module: (clusterModule) => ({
        imports: [clusterModule],
        providers: [Alerts, { provide: Pager, useValue: { alert } }],
      }),
    });
    cluster.split(['node-1', 'node-2'], ['node-3']);
    await cluster.eventually('the alert is sent', () =>
      alert.mock.calls.flat().includes('node-3 failed: 2 nodes are up'),
    );
  });

  it('shares an entry until it expires', async () => {
    cluster = await ClusterTestingModule.start({
      time: 'virtual',
      module: (clusterModule) => ({ imports: [clusterModule] }),
    });
    const [one, two] = [cluster.node('node-1').store, cluster.node('node-2').store];
    await one.set('user:7', { name: 'Ada' }, { ttl: 5_000 });
    await cluster.eventually('the other node has it', () => two.has('user:7'));
    await cluster.advance(6_000);
    expect(await two.get('user:7')).toBeUndefined();
  });

  it('elects one leader for the reports', async () => {
    cluster = await ClusterTestingModule.start({
      time: 'virtual',
      module: (clusterModule) => ({
        imports: [clusterModule],
        providers: [Reports, { provide: Ledger, useValue: { warmUp: jest.fn() } }],
      }),
    });
    const leaders = () => cluster.nodes.filter((node) => node.leadership.election('reports').isLeader());
    await cluster.eventually('a node leads', () => leaders().length > 0);
    expect(leaders()).toHaveLength(1);
  });

  it('passes the tenant to the other nodes', async () => {
    const write = jest.fn();
    cluster = await ClusterTestingModule.start({
      time: 'virtual',
      module: (clusterModule) => ({
        imports: [clusterModule],
        providers: [Orders, { provide: AuditLog, useValue: { write } }],
      }),
    });
    tenants.run('acme', () => cluster.node('node-1').get(Orders).place('42'));
    await cluster.eventually('all nodes have audited it', () => write.mock.calls.length === 3);
    expect(write.mock.calls.flat()).toEqual(['acme/42', 'acme/42', 'acme/42']);
  });

  it('returns what another node has cached', async () => {
    cluster = await ClusterTestingModule.start({
      time: 'virtual',
      application: AppModule,
    });
    await cluster.node('node-1').get<Cache>(CACHE_MANAGER).set('tea', 3);
    await cluster.advance(100);
    expect(await cluster.node('node-2').get<Cache>(CACHE_MANAGER).get('tea')).toBe(3);
  });

  it('migrates on one node at a time', async () => {
    const steps: string[] = [];
    const runMigrations = async () => {
      steps.push('begin');
      await new Promise(setImmediate);
      steps.push('end');
    };
    cluster = await ClusterTestingModule.start({
      time: 'virtual',
      module: (clusterModule) => ({
        imports: [clusterModule],
        providers: [Migrations, { provide: Database, useValue: { runMigrations } }],
      }),
    });
    expect(steps).toEqual(['begin', 'end', 'begin', 'end', 'begin', 'end']);
  });

  it('reaches a subscriber on another node', async () => {
    cluster = await ClusterTestingModule.start({
      time: 'virtual',
      module: (clusterModule) => ({
        imports: [clusterModule],
        providers: [SafeClusterPubSub, CommentsResolver],
      }),
    });
    const next = cluster.node('node-1').get(CommentsResolver).commentAdded().next();
    await cluster.node('node-2').get(CommentsResolver).addComment('hello');
    expect((await next).value).toEqual({ commentAdded: 'hello' });
  });
});
