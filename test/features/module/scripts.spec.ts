/** Calls right after the start of a node, and processes that close right after their calls. */
import { Injectable, Logger } from '@nestjs/common';
import { Test, type TestingModule } from '@nestjs/testing';
import {
  Cluster,
  ClusterBus,
  ClusterCron,
  ClusterLeadership,
  ClusterLocks,
  ClusterModule,
  ClusterStore,
  keyOf,
  type ClusterOptions,
} from '@nest-cluster/core';
import { isolatedCluster, VirtualTime } from '@nest-cluster/testing';

const PORT = 20_001;
const HOSTS = ['127.0.0.1', '127.0.0.2', '127.0.0.3'];
/** Listed hosts without a node would delay the founding (V4). */
const ALONE: ClusterOptions = { size: 1, strategy: { name: 'test', discover: async () => [] } };

@Injectable()
class Jobs {
  runs = 0;

  @ClusterCron('* * * * * *', { name: 'tick' })
  tick(): void {
    this.runs++;
  }
}

let time: VirtualTime;
let shared: ClusterOptions;
let warn: jest.SpyInstance;
const apps: TestingModule[] = [];

beforeEach(() => {
  time = new VirtualTime();
  const strategy = { name: 'test', discover: () => Promise.resolve(HOSTS.map((host) => `${host}:${PORT}`)) };
  shared = isolatedCluster({ runtime: time.runtime, strategy, size: 3, port: PORT });
  warn = jest.spyOn(Logger.prototype, 'warn').mockImplementation();
});
afterEach(async () => {
  await close(...apps);
  warn.mockRestore();
});

async function start(bind: string, options: ClusterOptions = {}): Promise<TestingModule> {
  const imports = [ClusterModule.forRoot({ ...shared, bind, name: bind, ...options })];
  const app = await Test.createTestingModule({
    imports,
    providers: bind === '127.0.0.9' ? [Jobs] : [],
  }).compile();
  await time.finish(app.init());
  apps.push(app);
  return app;
}

async function close(...some: readonly TestingModule[]): Promise<void> {
  for (const app of some) apps.splice(apps.indexOf(app), 1);
  await time.finish(Promise.all(some.map((app) => app.close())));
}

async function startServers(): Promise<[TestingModule, ...TestingModule[]]> {
  const servers = [await start('127.0.0.1'), await start('127.0.0.2'), await start('127.0.0.3')] as const;
  await time.eventually('all are green', () => servers.every((app) => app.get(Cluster).state === 'green'));
  return [...servers];
}

const startScript = (options: ClusterOptions = { role: 'client' }) => start('127.0.0.9', options);

describe('right after the start', () => {
  it('calls wait for the store, in their order and with the values of their time', async () => {
    const store = (await start('127.0.0.1', ALONE)).get(ClusterStore);
    expect(store.ready).toBe(false);
    const value = { n: 1 };
    const calls = [store.set('a', 0), store.delete('a'), store.set('a', value), store.get('a')];
    value.n = 2;
    await expect(store.get('a', { wait: false })).rejects.toMatchObject({ code: 'CLUSTER_STORE_NOT_READY' });
    expect(await time.finish(Promise.all(calls))).toEqual([undefined, true, undefined, { n: 1 }]);
  });

  it('a write that has timed out is not made later', async () => {
    const store = (await start('127.0.0.1')).get(ClusterStore);
    await expect(time.finish(store.set('a', 1))).rejects.toMatchObject({ code: 'CLUSTER_STORE_NOT_READY' });
    await start('127.0.0.2');
    expect(await time.finish(store.get('a', { wait: true }))).toBeUndefined();
  });

  it('leader work waits for the first election, also by name, and after a pause', async () => {
    const leadership = (await start('127.0.0.1', ALONE)).get(ClusterLeadership);
    const run = () =>
      Promise.all([leadership, leadership.election('mail')].map((one) => one.runAsLeader(() => 'ran')));
    expect(await time.finish(run())).toEqual(['ran', 'ran']);
    await time.skip(60_000);
    expect(await time.finish(run())).toEqual(['ran', 'ran']);
  });
});

it.each(['client', 'member'] as const)(
  'the messages of a %s that closes at once reach each server once',
  async (role) => {
    const heard = (await startServers()).map((app) => {
      const bodies: unknown[] = [];
      app.get(ClusterBus).handle('news', ({ body }) => bodies.push(body));
      return bodies;
    });
    const script = await startScript({ role });
    script.get(ClusterBus).publish('news', 1);
    script.get(ClusterBus).send('127.0.0.2', 'news', 2);
    script.get(ClusterBus).publish('news', 3);
    await close(script);
    expect(heard).toEqual([
      [1, 3],
      [1, 2, 3],
      [1, 3],
    ]);
  },
);

it('a member that has met no cluster says that its messages may be lost', async () => {
  const script = await startScript({});
  script.get(ClusterBus).publish('news', 1);
  await close(script);
  expect(warn).toHaveBeenCalledWith(expect.stringContaining('may have reached no other node'));
});

describe('a client', () => {
  it('reads, writes and locks, and its last write arrives without an await', async () => {
    const [server] = await startServers();
    await time.finish(server.get(ClusterStore).update('stock', () => 5));
    const script = await startScript();
    const store = script.get(ClusterStore);
    expect(store.peek('stock')).toBe(5);
    await time.finish(store.set('plain', 1));
    await time.finish(
      script.get(ClusterLocks).run('seed', () => store.update<number>('plain', (n = 0) => n + 1)),
    );
    const last = store.set('last', true, { ack: 'local' });
    await close(script);
    await last;
    expect(Object.fromEntries(server.get(ClusterStore).entries())).toEqual({
      stock: 5,
      plain: 2,
      last: true,
    });
  });

  it('gets no seat, no job, and no request that a server can answer', async () => {
    const [server] = await startServers();
    const script = await startScript();
    server.get(ClusterBus).handle('who', () => 'server');
    script.get(ClusterBus).handle('who', () => 'script');
    await time.advance(5_000);
    const requests = Array.from({ length: 20 }, (_, key) =>
      server.get(ClusterBus).request(keyOf(`${key}`), 'who'),
    );
    expect(new Set(await time.finish(Promise.all(requests)))).toEqual(new Set(['server']));
    expect(server.get(Cluster).voters.list).toHaveLength(3);
    expect(script.get(Jobs).runs).toBe(0);
  });

  it.each(['local', 'quorum', 'all'] as const)(
    'reports no success with ack %s if no server has the write',
    async (ack) => {
      const servers = await startServers();
      const store = (await startScript()).get(ClusterStore);
      await close(...servers);
      await expect(time.finish(store.set('a', 1, { ack }))).rejects.toMatchObject({
        code: 'CLUSTER_QUORUM_UNAVAILABLE',
      });
    },
  );

  it('founds no cluster, says what it waits for, and gives up', async () => {
    await expect(startScript({ role: 'client', size: 1 })).rejects.toThrow('Start the servers first');
    expect(warn).toHaveBeenCalledWith(expect.stringContaining('this client waits for the cluster'));
  });
});
