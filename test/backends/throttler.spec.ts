/** Requests of one client that reach several nodes. */
import { Logger } from '@nestjs/common';
import { Cluster } from '@nest-cluster/core';
import { ClusterTestingModule } from '@nest-cluster/testing';
import { ClusterThrottlerStorage, type ClusterThrottlerOptions } from '@nest-cluster/throttler';
import { itOnMesh } from '../support/backend.js';

const LIMIT = 20;
const MINUTE = 60_000;

describe('ClusterThrottlerStorage', () => {
  let cluster: ClusterTestingModule;
  const storageOf = (name: string, options: ClusterThrottlerOptions = { exact: false }) =>
    new ClusterThrottlerStorage(cluster.node(name).store, cluster.node(name).get(Cluster), options);
  const ask = (storage: ClusterThrottlerStorage, client: string, ttl = MINUTE) =>
    storage.increment(client, ttl, LIMIT, ttl, 'default');
  const inSync = () =>
    cluster.eventually('all have the same counts', () => {
      const [first, ...others] = cluster.nodes.map(({ store }) =>
        JSON.stringify([...store.entries()].sort()),
      );
      return others.every((one) => one === first);
    });

  beforeAll(async () => {
    cluster = await ClusterTestingModule.start({
      time: 'virtual',
      nodes: ['a', 'b', 'c'],
      options: { membership: { rememberMs: MINUTE } },
      module: (node) => ({ imports: [node] }),
    });
  });

  afterEach(async () => {
    // Held counts would otherwise be written after the `clear()`.
    await cluster.advance(110);
    await inSync();
    await cluster.node('a').store.clear();
    await inSync();
  });
  afterAll(() => cluster.close());

  it('adds up the requests of all nodes, and blocks the client on all of them', async () => {
    for (let request = 1; request <= LIMIT; request++) {
      const answer = await ask(storageOf('abc'.charAt(request % 3)), 'ada');
      expect(answer).toMatchObject({ totalHits: request, isBlocked: false });
      await inSync();
    }
    expect(await ask(storageOf('a'), 'ada')).toMatchObject({ isBlocked: true, timeToBlockExpire: 60 });
    await inSync();
    for (const name of ['b', 'c'])
      expect(await ask(storageOf(name), 'ada')).toMatchObject({ isBlocked: true });
    expect(await ask(storageOf('a'), 'bob')).toMatchObject({ totalHits: 1, isBlocked: false });
  });

  it.each([{ exact: false }, {}])(
    'blocks a client for ever if the block has no end (%j)',
    async (options) => {
      const storage = storageOf('a', options);
      const ask = () => storage.increment('ada', Infinity, 1, Infinity, 'default');
      expect([(await ask()).isBlocked, (await ask()).isBlocked, (await ask()).isBlocked]).toEqual([
        false,
        true,
        true,
      ]);
    },
  );

  it('with `exact`, counts the requests to all nodes while the node of the leader gets many', async () => {
    let isDone = false;
    const hits = async (name: string): Promise<number> =>
      (await storageOf(name, { exact: true }).increment('ada', MINUTE, 1e6, 0, 'default')).totalHits;
    const flood = async (name: string): Promise<void> => {
      while (!isDone) await hits(name);
    };
    await cluster.eventually('a node leads', () => cluster.nodes.some(({ isLeader }) => isLeader));
    const [leader, other] = [true, false].map((leads) =>
      cluster.nodes.find((node) => node.isLeader === leads),
    );
    const flooded = flood(leader?.name ?? '');
    const warned = jest.spyOn(Logger.prototype, 'warn');
    for (let request = 0; request < 5; request++) await hits(other?.name ?? '');
    isDone = true;
    await flooded;
    expect(warned).not.toHaveBeenCalled();
    warned.mockRestore();
  });

  it('stores nothing while a client is blocked, nor after the ttl', async () => {
    const storage = storageOf('a');
    while (!(await ask(storage, 'ada', 500)).isBlocked);
    const { writes } = cluster.node('a').store.counters();
    await Promise.all(Array.from({ length: 100 }, () => ask(storage, 'ada', 500)));
    expect(cluster.node('a').store.counters().writes).toBe(writes);
    await cluster.eventually('all counts have expired', () =>
      cluster.nodes.every(({ store }) => store.size === 0),
    );
  });

  // With an engine, only one side of a partition has the store.
  itOnMesh('counts on each side of a partition, and adds up both sides after it', async () => {
    cluster.split(['a'], ['b', 'c']);
    for (let request = 0; request < 8; request++)
      for (const name of ['a', 'b']) await ask(storageOf(name), 'ada');
    expect(await ask(storageOf('a'), 'ada')).toMatchObject({ totalHits: 9 });
    cluster.heal();
    await cluster.settled();
    await inSync();
    expect(await ask(storageOf('c'), 'ada')).toMatchObject({ totalHits: 18 });
  });

  it('remembers what a stopped node has counted', async () => {
    const storage = storageOf('c');
    for (let request = 0; request < 5; request++) await ask(storage, 'ada');
    await inSync();
    await cluster.node('c').stop();
    expect(await ask(storageOf('a'), 'ada')).toMatchObject({ totalHits: 6 });
    await cluster.node('c').start();
    await cluster.settled();
    await cluster.eventually('it has the store', () => cluster.node('c').store.ready);
    expect(await ask(storageOf('c'), 'ada')).toMatchObject({ totalHits: 7 });
  });

  it('writes the counts of a busy node together, within 100 ms or when it stops', async () => {
    const hits = async (storage: ClusterThrottlerStorage): Promise<number> =>
      (await storage.increment('ada', MINUTE, 1e6, 0, 'default')).totalHits;
    const [busy, { store }] = [storageOf('c'), cluster.node('c')];
    const { writes } = store.counters();
    for (let request = 0; request < 200; request++) await hits(busy);
    await cluster.advance(110);
    expect(store.counters().writes - writes).toBe(5);
    expect(await hits(storageOf('a'))).toBe(201);
    for (let request = 0; request < 50; request++) await hits(busy);
    await cluster.node('c').stop();
    expect(await hits(storageOf('a'))).toBe(252);
    await cluster.node('c').start();
    await cluster.settled();
  });

  it('holds back at most a quarter of the limit, and nothing near the limit', async () => {
    const storages = ['a', 'b', 'c'].map((name) => storageOf(name));
    const allowed = async (client: string, nodeOf: (request: number) => number): Promise<number> => {
      for (let request = 0; ; request++) {
        const answer = await storages[nodeOf(request)]?.increment(client, MINUTE, 120, MINUTE, 'default');
        if (answer?.isBlocked) return request;
        await cluster.advance(0);
      }
    };
    expect(await allowed('ada', (request) => request % 3)).toBe(120);
    expect(await allowed('bob', (request) => Math.min(2, Math.floor(request / 45)))).toBeLessThanOrEqual(150);
  });

  it('exceeds the limit by at most a quarter, whenever a client changes its node', async () => {
    const limit = 120;
    const [a, b, c] = [storageOf('a'), storageOf('b'), storageOf('c')];
    const excesses: number[] = [];
    // The worst client leaves two nodes while they hold back the most, and uses up its limit on the third one.
    for (let stay = 1; stay <= 30; stay++) {
      let allowed = 0;
      for (; ; allowed++) {
        const storage = [a, b][Math.floor(allowed / stay)] ?? c;
        if ((await storage.increment(`client-${stay}`, MINUTE, limit, MINUTE, 'default')).isBlocked) break;
        await cluster.advance(0);
      }
      excesses.push(allowed - limit);
    }
    expect(Math.min(...excesses)).toBeGreaterThanOrEqual(0);
    expect(Math.max(...excesses)).toBeGreaterThan(0);
    expect(Math.max(...excesses)).toBeLessThanOrEqual(limit / 4);
  });

  it('keeps a block after the cluster has forgotten the node that began it', async () => {
    const [month, running, leaving] = [30 * 24 * 60 * MINUTE, storageOf('a'), storageOf('c')];
    await ask(running, 'bob');
    for (let request = 0; request <= LIMIT; request++) await ask(leaving, 'ada', month);
    await inSync();
    await cluster.node('c').stop();
    await cluster.advance(3 * MINUTE);
    expect(cluster.node('a').cluster.nodes).toHaveLength(2);
    for (const storage of [running, storageOf('b')])
      expect(await ask(storage, 'ada', month)).toMatchObject({ isBlocked: true });
    await cluster.node('c').start();
    await cluster.settled();
  });

  it('with `exact`, a node without a leader goes on from the last count', async () => {
    const storage = storageOf('a', { exact: true });
    for (let request = 0; request < LIMIT - 2; request++) await cluster.finish(ask(storage, 'ada'));
    await inSync();
    cluster.split(['a'], ['b', 'c']);
    await cluster.advance(15_000);
    for (const isBlocked of [false, false, true])
      expect(await cluster.finish(ask(storage, 'ada'))).toMatchObject({ isBlocked });
    cluster.heal();
    await cluster.settled();
    expect(await ask(storage, 'ada')).toMatchObject({ isBlocked: true });
  });

  it('adds up the counts of nodes with each setting of `exact`', async () => {
    const storages = [storageOf('a', { exact: false }), storageOf('b', {}), storageOf('c', { exact: true })];
    for (const [before, storage] of [...storages, ...storages].entries()) {
      expect(await cluster.finish(ask(storage, 'ada'))).toMatchObject({ totalHits: before + 1 });
      await cluster.advance(110);
      await inSync();
    }
  });

  it.each([{}, { exact: true }])(
    'allows exactly the limit with %j, if all requests arrive at the same time',
    async (options) => {
      const storages = ['a', 'b', 'c'].map((name) => storageOf(name, options));
      const answers = await Promise.all(
        storages.flatMap((storage) => Array.from({ length: LIMIT }, () => ask(storage, 'ada'))),
      );
      expect(answers.filter(({ isBlocked }) => !isBlocked)).toHaveLength(LIMIT);
    },
  );
});

itOnMesh('counts a request once whose write outlasts its wait for the next leader', async () => {
  const cluster = await ClusterTestingModule.start({
    time: 'virtual',
    module: (node) => ({ imports: [node] }),
  });
  try {
    await cluster.eventually('a node leads', () => cluster.nodes.some(({ isLeader }) => isLeader));
    const [leader, other] = [true, false].map((leads) =>
      cluster.nodes.find((node) => node.isLeader === leads),
    );
    const storage = new ClusterThrottlerStorage(other!.store, other!.cluster);
    const ask = () => storage.increment('ada', MINUTE, LIMIT, MINUTE, 'default');
    await cluster.finish(ask());
    cluster.split(
      [leader!.name],
      cluster.nodes.filter((node) => node !== leader).map(({ name }) => name),
    );
    const since = cluster.now;
    const late = await cluster.finish(Promise.all([ask(), ask(), ask()]));
    expect(cluster.now - since).toBe(1_000);
    expect(late.map(({ totalHits }) => totalHits)).toEqual([2, 3, 4]);
    expect(await cluster.finish(ask())).toMatchObject({ totalHits: 5 });
    await cluster.advance(20_000);
    expect(await cluster.finish(ask())).toMatchObject({ totalHits: 6 });
  } finally {
    await cluster.close();
  }
});

itOnMesh('keeps the limit by default in a mesh whose leadership is best-effort', async () => {
  const cluster = await ClusterTestingModule.start({
    time: 'virtual',
    options: { size: undefined },
    module: (node) => ({ imports: [node] }),
  });
  try {
    expect(cluster.nodes[0]?.leadership.guarantee).toBe('best-effort');
    const storages = cluster.nodes.map((node) => new ClusterThrottlerStorage(node.store, node.cluster));
    const burst = storages.flatMap((storage) =>
      Array.from({ length: 10 }, () => storage.increment('ada', MINUTE, 5, MINUTE, 'default')),
    );
    const answers = await cluster.finish(Promise.all(burst));
    expect(answers.filter(({ isBlocked }) => !isBlocked)).toHaveLength(5);
  } finally {
    await cluster.close();
  }
});
