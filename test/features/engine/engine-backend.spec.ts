import {
  ClusterBus,
  ClusterLocks,
  ClusterModule,
  registerLease,
  type ClusterOptions,
  type Lock,
} from '@nest-cluster/core';
import { VirtualTime } from '@nest-cluster/core/internal';
import { Test } from '@nestjs/testing';
import {
  ClusterTestingModule,
  isolatedCluster,
  MemoryEngine,
  TestNode,
  type MemoryEngineOptions,
  type NodesOptions,
} from '@nest-cluster/testing';

const locksOf = (node: TestNode): ClusterLocks => node.get(ClusterLocks);
const busOf = (node: TestNode): ClusterBus => node.get(ClusterBus);
const warningsOf = (node: TestNode, code: string): string[] =>
  node.cluster.warnings.filter((warning) => warning.code === code).map(({ message }) => message);

describe('a cluster on an engine', () => {
  let cluster: ClusterTestingModule;
  afterEach(() => cluster.close());

  async function start(options: NodesOptions = {}): Promise<[TestNode, TestNode, TestNode]> {
    cluster = await ClusterTestingModule.start({
      seed: 1,
      backend: 'engine',
      module: (node) => ({ imports: [node] }),
      ...options,
    });
    return cluster.nodes as [TestNode, TestNode, TestNode];
  }
  const allGreen = (): Promise<void> =>
    cluster.eventually('all are green', () => cluster.nodes.every((node) => node.cluster.state === 'green'));

  async function countRequests(act: () => unknown): Promise<number> {
    const before = cluster.engine.requests;
    await act();
    await cluster.advance(0);
    return cluster.engine.requests - before;
  }

  it('needs no more requests for each node in a larger cluster (G4)', async () => {
    const idle: number[] = [];
    for (const nodes of [3, 12]) {
      const [a] = await start({ nodes });
      let heard = 0;
      for (const node of cluster.nodes) busOf(node).handle('news', () => void heard++);
      idle.push((await countRequests(() => cluster.advance(20_000))) / nodes);
      // The grant, the revision of the store (X6), and the release.
      expect(await countRequests(() => locksOf(a).run('a', () => 1))).toBe(3);
      expect(await countRequests(() => busOf(a).publish('news', 1))).toBe(1);
      expect(heard).toBe(nodes);
      await cluster.close();
    }
    expect(idle[1]).toBeLessThanOrEqual(idle[0] ?? 0);
  });

  it('serves more waiters than its queue has places, with few requests for each (G3)', async () => {
    await start();
    const tokens: number[] = [];
    const calls = (node: TestNode) =>
      Array.from({ length: 100 }, () =>
        locksOf(node).run('ä'.repeat(256), ({ token }) => tokens.push(token)),
      );
    expect(await countRequests(() => cluster.finish(Promise.all(cluster.nodes.flatMap(calls))))).toBeLessThan(
      5 * 300,
    );
    expect([...new Set(tokens)].sort((one, other) => one - other)).toEqual(tokens);
  });

  it('gives a node that is far from the engine its turns at a busy lock (G3)', async () => {
    await start();
    const [far] = cluster.engine.connections;
    cluster.engine.fault = (_request, connection) => ({ delayMs: connection === far ? 60 : 4 });
    const until = cluster.now + 5_000;
    const countTurns = async (node: TestNode): Promise<number> => {
      let turns = 0;
      while (cluster.now < until) await locksOf(node).run('a', () => turns++);
      return turns;
    };
    expect(Math.min(...(await cluster.finish(Promise.all(cluster.nodes.map(countTurns)))))).toBeGreaterThan(
      3,
    );
  });

  it('stays ready in an outage, says why locks fail, and continues (G6)', async () => {
    const [a, b] = await start();
    const events: string[] = [];
    a.cluster.events$.subscribe(({ type }) => events.push(type));
    cluster.engine.isAvailable = false;
    await expect(cluster.finish(locksOf(a).acquire('a'))).rejects.toThrow(
      'the engine in memory cannot be reached',
    );
    expect([a.cluster.state, a.cluster.hasJoined, a.cluster.isMember, a.store.ready]).toEqual([
      'yellow',
      true,
      true,
      true,
    ]);
    expect(warningsOf(a, 'CLUSTER_ENGINE_FAILED')).toEqual([expect.stringContaining('cannot be reached')]);
    cluster.engine.isAvailable = true;
    await allGreen();
    await cluster.advance(30_000);
    expect(warningsOf(a, 'CLUSTER_ENGINE_FAILED')).toEqual([]);
    expect(await locksOf(b).run('a', () => 'done')).toBe('done');
    expect(events).not.toContain('nodeDown');
  });

  it('grants no lock after a loss of data until the last holder has given up (G2)', async () => {
    const [a, b] = await start();
    const first = (await locksOf(a).acquire('a', { ttlMs: 3_600_000 })) as Lock;
    cluster.split([b.name], [a.name]);
    cluster.engine.restart('empty');
    await expect(cluster.finish(locksOf(b).run('a', () => 1, { waitMs: 1_000 }))).rejects.toThrow(
      'may still hold it',
    );
    const second = (await cluster.finish(locksOf(b).acquire('a'))) as Lock;
    expect([first.signal.aborted, second.token > first.token]).toEqual([true, true]);
  });

  it('reports a node that is cut off, and shows its entries again when it returns (G5, G11, B6)', async () => {
    const [a, b, c] = await start();
    for (let index = 0; index < 100; index++) await c.store.set(`seat:${index}`, index, { lifetime: 'node' });
    await cluster.eventually('the entries arrive', () => a.store.size === 100);
    cluster.split([c.name], [a.name, b.name]);
    await cluster.eventually('it is down', () => a.cluster.node(c.name)?.status === 'down', 20_000);
    expect([a.store.size, c.cluster.self.status]).toEqual([100, 'up']);
    await cluster.eventually('its entries end', () => a.store.size === 0, 20_000);
    expect(c.cluster.self.status).toBe('suspect');
    cluster.heal();
    await cluster.eventually('the entries return', () => a.store.size === 100);
  });

  it('reports the last message before a silence as missed (B1)', async () => {
    const [a, b] = await start();
    const missed: unknown[] = [];
    busOf(b).handle('news', () => undefined);
    b.cluster.events$.subscribe((event) => event.type === 'messagesMissed' && missed.push(event));
    await cluster.advance(0);
    cluster.split([a.name], [b.name]);
    busOf(a).publish('news', 1);
    await cluster.advance(0);
    cluster.heal();
    await cluster.eventually('it is reported', () => missed.length > 0, 3_000);
    expect(missed).toMatchObject([{ topic: '*', from: a.name }]);
  });

  it.each([
    ['a short cut', 1_000, 'news', ['*']],
    ['a short cut', 1_000, 'sport', []],
    ['a cut in which it counts as down', 30_000, 'news', ['*', 'news']],
    ['a cut in which it counts as down', 30_000, 'sport', []],
  ])(
    'tells a node after %s of %i ms only of broadcasts that it handles: %s (B1)',
    async (_, ms, topic, told) => {
      const [a, b, c, far] = (await start({ nodes: 4 })) as TestNode[] as [
        TestNode,
        TestNode,
        TestNode,
        TestNode,
      ];
      const missed: string[] = [];
      let heard = 0;
      for (const node of [b, c]) busOf(node).handle('sport', () => undefined);
      for (const node of [b, far]) busOf(node).handle('news', () => void (node === far && heard++));
      far.cluster.events$.subscribe((event) => event.type === 'messagesMissed' && missed.push(event.topic));
      const publish = async (each: string): Promise<void> => {
        busOf(a).publish(each, 1);
        await cluster.advance(100);
      };
      await cluster.advance(100);
      await publish('news');
      cluster.split([far.name], [a.name, b.name, c.name]);
      await publish(topic);
      await cluster.advance(ms);
      await publish(topic);
      // The node must listen again before it is up. Otherwise it misses the report too, and hears only of a gap.
      cluster.engine.fault = ({ part, type }) => ({
        delayMs: part === 'members' && type === 'list' ? 2_000 : 0,
      });
      cluster.heal();
      await allGreen();
      await cluster.advance(1_000);
      // This one arrives, and must not count as a part of the gap.
      await publish('news');
      await cluster.advance(10_000);
      expect([missed.sort(), heard]).toEqual([told, 2]);
    },
  );

  it.each([
    ['a fast engine', 0, 1_000],
    ['a slow engine', 1_000, 66_000],
  ])('ends updates that another writer always defeats, on %s (K1)', async (_, delayMs, withinMs) => {
    const [a, b] = await start({ options: { cluster: 'shop' } });
    const rival = cluster.engine.connect('shop').space('store');
    const { signal } = new AbortController();
    await b.store.set('hot', 0);
    const entry = await rival.read('hot', signal);
    if (entry === undefined) throw new Error('the entry is missing');
    let { revision } = entry;
    let isRival = false;
    cluster.engine.fault = ({ type, key }) => {
      if (type !== 'write' || key !== 'hot' || isRival) return undefined;
      isRival = true;
      void rival.write({ key, bytes: entry.bytes, expected: revision }, signal).then((result) => {
        revision = result.revision ?? revision;
      });
      isRival = false;
      return { delayMs: delayMs + 1 };
    };
    const since = cluster.now;
    const increment = (): Promise<unknown> =>
      a.store.update<number>('hot', (count = 0) => count + 1).catch((error: unknown) => error);
    const [first, second] = [increment(), increment()];
    const defeated = { code: 'CLUSTER_CONDITION_FAILED', message: expect.stringContaining('other writers') };
    await cluster.advance(withinMs / 2);
    const later = increment();
    let ended: unknown;
    void Promise.all([first, second]).then((errors) => (ended = errors));
    await cluster.advance(since + withinMs - cluster.now);
    expect(ended).toMatchObject([defeated, defeated]);
    cluster.engine.fault = undefined;
    if (delayMs > 0) expect(await cluster.finish(later)).toBe(1);
  });

  it('frees a long lock that was lost in an outage when its work has ended (G6)', async () => {
    const [a, b] = await start();
    const lock = (await locksOf(a).acquire('a', { ttlMs: 3_600_000 })) as Lock;
    cluster.engine.isAvailable = false;
    await cluster.eventually('it is lost', () => lock.signal.aborted, 10_000);
    cluster.engine.isAvailable = true;
    expect(await cluster.finish(locksOf(b).acquire('a'))).toBeNull();
    await cluster.finish(lock.release());
    expect(await locksOf(b).acquire('a', { waitMs: 0 })).not.toBeNull();
  });

  it('closes in time during an outage, and ends the calls that wait (N6)', async () => {
    const [a] = await start();
    await locksOf(a).acquire('held');
    cluster.engine.isAvailable = false;
    const waiting = locksOf(a)
      .acquire('a')
      .catch((error: unknown) => error);
    const since = cluster.now;
    await a.stop();
    expect(await waiting).toMatchObject({ code: 'CLUSTER_STOPPED' });
    expect(cluster.now - since).toBeLessThan(15_000);
    expect(cluster.engine.connections).toHaveLength(2);
  });

  it('lets a node leave and join again', async () => {
    const [a, b] = await start();
    await cluster.finish(b.cluster.leave());
    expect([a.cluster.node(b.name)?.status, b.cluster.state]).toEqual(['left', 'red']);
    await cluster.finish(b.cluster.rejoin());
    await allGreen();
    expect(await locksOf(b).run('a', () => b.store.update('n', () => 1))).toBe(1);
  });

  it('elects one leader for each name', async () => {
    await start();
    const leaders = () =>
      cluster.nodes.filter((node) => node.isRunning && node.leadership.election('mail').isLeader());
    await cluster.eventually('one leads', () => leaders().length === 1);
    await leaders()[0]?.stop();
    await cluster.eventually('another leads', () => leaders().length === 1, 2_000);
  });

  it('reports options of the mesh as unused, and does not check them', async () => {
    const [a] = await start({
      nodes: 1,
      options: { size: 5, bind: '0.0.0.0', secret: ' ', strategy: 'dns', membership: { gossipFanout: 2 } },
    });
    expect([a.cluster.engine, a.cluster.state]).toEqual(['memory', 'green']);
    expect(
      warningsOf(a, 'CLUSTER_OPTION_UNUSED')
        .map((line) => line.split(' ')[0])
        .sort(),
    ).toEqual(['bind', 'membership.gossipFanout', 'secret', 'size', 'strategy']);
  });
});

describe('single nodes on an engine', () => {
  let time: VirtualTime;
  let engine: MemoryEngine;
  const nodes: TestNode[] = [];
  const createEngine = (options?: MemoryEngineOptions) =>
    (engine = new MemoryEngine({ runtime: time.runtime, ...options }));
  beforeEach(() => {
    time = new VirtualTime();
    createEngine();
  });
  afterEach(() => Promise.all(nodes.splice(0).map((node) => node.stop())));

  async function start(name: string, options: ClusterOptions = { engine }): Promise<TestNode> {
    const open = async () => {
      const imports = [ClusterModule.forRoot({ ...options, name, cluster: 'shop', runtime: time.runtime })];
      return (await Test.createTestingModule({ imports }).compile()).init();
    };
    const node = new TestNode(name, '', open, (work) => time.finish(work));
    nodes.push(node);
    await node.start();
    return node;
  }

  it('wait beside a mesh, take over its entries, and keep it out afterwards (G7)', async () => {
    const mesh = await start(
      'mesh',
      isolatedCluster({
        runtime: time.runtime,
        leadership: registerLease('memory-lease', (name) => engine.connect(name).lease),
        store: { name: 'memory', connectStore: (name) => engine.connect(name).space('store') },
      }),
    );
    await time.eventually('the mesh works', () => mesh.cluster.state === 'green' && mesh.isLeader);
    await mesh.store.set('price', 7);
    const node = await start('new');
    await expect(time.finish(locksOf(node).acquire('a'))).rejects.toThrow('until they have all stopped');
    expect([
      node.cluster.state,
      node.cluster.hasJoined,
      warningsOf(node, 'CLUSTER_MESH_RUNS').length,
    ]).toEqual(['red', false, 1]);
    const last = await time.finish(locksOf(mesh).run('a', ({ token }) => token));
    await mesh.stop();
    expect(await time.finish(locksOf(node).run('a', ({ token }) => token))).toBeGreaterThan(last);
    expect(await node.store.get('price')).toBe(7);
    await node.stop();
    await mesh.start();
    await expect(time.finish(locksOf(mesh).acquire('a'))).rejects.toMatchObject({
      code: 'CLUSTER_NO_LEADER',
    });
  });

  it('work at once as a client, even without a member (G1)', async () => {
    const since = time.now;
    const client = await start('script', { engine, role: 'client' });
    expect(await time.finish(locksOf(client).run('a', () => client.store.update('n', () => 1)))).toBe(1);
    expect(time.now - since).toBeLessThan(500);
    await time.advance(20_000);
    expect([client.isLeader, client.cluster.size.current]).toEqual([false, 0]);
  });

  it('end holdMinMs in time, although none of them runs for that long', async () => {
    const results: boolean[] = [];
    for (let run = 0; run < 3; run++) {
      const script = await start('script', { engine, role: 'client' });
      results.push(
        (await time.finish(locksOf(script).acquire('a', { waitMs: 0, holdMinMs: 600_000 }))) !== null,
      );
      await script.stop();
      await time.skip(400_000);
    }
    expect(results).toEqual([true, false, true]);
  });

  it('refuse locks if it can have two primaries, unless the application accepts that', async () => {
    createEngine({ guarantee: 'best-effort' });
    await expect(time.finish(locksOf(await start('a')).acquire('a'))).rejects.toThrow("locks: 'best-effort'");
    const node = await start('b', { engine, locks: 'best-effort' });
    expect(await time.finish(locksOf(node).run('b', () => 'done'))).toBe('done');
  });

  it('do not join while they receive no messages', async () => {
    engine.fault = ({ part, type }) =>
      part === 'pubSub' && type === 'event' ? { loses: 'request' } : undefined;
    const node = await start('a');
    await time.advance(20_000);
    expect([node.cluster.state, node.isLeader]).toEqual(['red', false]);
    expect(warningsOf(node, 'CLUSTER_NOT_GREEN')).toEqual([expect.stringContaining('pooler')]);
  });

  it('wait for a name that a running process has (T1)', async () => {
    const first = await start('a');
    await time.advance(0);
    const second = await start('a');
    await time.eventually('it is reported', () => warningsOf(second, 'CLUSTER_NAME_TAKEN').length > 0);
    expect([first.cluster.isMember, second.cluster.isMember]).toEqual([true, false]);
    await first.stop();
    await time.eventually('it joins', () => second.cluster.isMember && second.cluster.state === 'green');
  });

  it('leave a lock of a later format alone, and say so', async () => {
    const write = { key: 'lock:a', bytes: Buffer.from('[2,{}]'), expected: 'absent' } as const;
    await engine.connect('shop').space('locks').write(write, new AbortController().signal);
    await expect(time.finish(locksOf(await start('a')).acquire('a', { waitMs: 0 }))).rejects.toThrow(
      'update nest-cluster',
    );
  });
});
