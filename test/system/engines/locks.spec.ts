/** What the holder of a lock reads on a real engine (X6), and how many requests a free lock takes there (G4). */
import { Redis } from 'ioredis';
import { Client } from 'pg';
import { ClusterLocks, type ClusterEngine } from '@nest-cluster/core';
import type { TestNode } from '@nest-cluster/testing';
import { until } from '../../support/until.js';
import { lagging, signalOf } from './engine-parts.js';
import { describeEngines, SHORT_LEASE } from './engines.js';
import { Scope, workTogether } from './nodes.js';
import { ServiceAddress } from './service-address.js';

/** The methods through which all requests of a client pass. */
const SPIES: Readonly<Record<string, () => jest.SpyInstance>> = {
  Redis: () => jest.spyOn(Redis.prototype, 'sendCommand'),
  PostgreSQL: () => jest.spyOn(Client.prototype, 'query'),
};
const TTL_MS = 1_000;

const scope = Scope.ofEachTest();
afterEach(() => jest.restoreAllMocks());

function withLaggingStore(engine: ClusterEngine, delayMs: () => number): ClusterEngine {
  const connect: ClusterEngine['connect'] = async (cluster) => {
    const connection = await engine.connect(cluster);
    const space = connection.space('store');
    const store = { ...lagging(space, delayMs), head: space.head.bind(space) };
    return { ...connection, space: (name) => (name === 'store' ? store : connection.space(name)) };
  };
  return { name: engine.name, connect };
}

async function increment({ store }: TestNode): Promise<number> {
  const value = ((await store.get<number>('count')) ?? 0) + 1;
  await store.set('count', value);
  return value;
}

describeEngines(({ name, start, urlAt, engineOf }) => {
  const engineAt = (port: number): ClusterEngine => engineOf({ url: urlAt(port), ...SHORT_LEASE });

  it('loses no increment under a lock while changes arrive late, also after a holder has vanished', async () => {
    const { port } = scope.own(await start());
    const address = scope.own(await ServiceAddress.start(port));
    let delayMs = 100;
    const nodes = await scope.replicas([
      engineAt(address.port),
      withLaggingStore(engineAt(port), () => delayMs),
    ]);
    const [first, late] = nodes as [TestNode, TestNode];
    const incrementOn = (node: TestNode) => node.get(ClusterLocks).run('count', () => increment(node));
    const values: number[] = [];
    for (const node of [...nodes, ...nodes]) values.push(await incrementOn(node));
    values.push(...(await Promise.all([...nodes, ...nodes].map(incrementOn))));
    expect(values.sort((one, other) => one - other)).toEqual([1, 2, 3, 4, 5, 6, 7, 8]);

    delayMs = 3 * TTL_MS;
    await first.get(ClusterLocks).acquire('count', { ttlMs: TTL_MS });
    await increment(first);
    address.leadTo(undefined);
    expect(await late.get(ClusterLocks).run('count', () => late.store.get('count'))).toBe(9);
    address.leadTo(port);
  });

  it('gives the lock of a dead holder to the first process that does not wait', async () => {
    const { port } = scope.own(await start());
    const [connection, signal] = [scope.own(await engineAt(port).connect('shop')), signalOf(scope)];
    const owner = {
      node: 'dead',
      value: 'n',
      ttlMs: 10_000,
      stamp: 1,
      token: 1,
      grantedAt: 0,
      renewedAt: 0,
      isReleased: false,
    };
    const bytes = Buffer.from(JSON.stringify([1, { name: 'lock:report', owner, queue: [] }]));
    await until('the lock is stored', () =>
      connection.space('locks').write({ key: 'lock:report', bytes, expected: 'absent' }, signal),
    );
    const [node] = await scope.replicas([engineAt(port)]);
    expect(await node?.get(ClusterLocks).run('report', () => 'done', { waitMs: 0 })).toBe('done');
  });

  const spy = SPIES[name];
  // These engines cannot read several locks with one request. A node reads a few of them singly, and lists all locks for more.
  if (spy === undefined)
    it('fills few and many permits, refuses a further call, and passes a freed one on (Z6)', async () => {
      const { port } = scope.own(await start());
      const nodes = await scope.replicas([engineAt(port), engineAt(port)]);
      await workTogether(nodes);
      for (const permits of [3, 12]) {
        const acquire = async (at: number, waitMs = 30_000) =>
          nodes[at % 2]?.get(ClusterLocks).acquire(`pdf${permits}`, { permits, waitMs });
        const held = await Promise.all(Array.from({ length: permits }, (_, at) => acquire(at)));
        expect(new Set(held.map((lock) => lock?.slot))).toEqual(new Set(held.keys()));
        expect(await acquire(1, 0)).toBeNull();
        const waiting = [acquire(0), acquire(1)];
        const [freed, kept] = [held.slice(0, 2), held.slice(2)];
        for (const lock of freed) await lock?.release();
        const next = await Promise.all(waiting);
        expect(new Set(next.map((lock) => lock?.slot))).toEqual(new Set(freed.map((lock) => lock?.slot)));
        for (const lock of [...next, ...kept]) await lock?.release();
      }
    });
  if (spy === undefined) return;

  it('takes and releases a free lock with at most four requests, also one that another node has just held', async () => {
    const { port } = scope.own(await start());
    const nodes = await scope.replicas([engineAt(port), engineAt(port)]);
    const { mock } = spy();
    // Heartbeats count as well, so a round that contains one is repeated.
    await until('four locks take at most 16 requests', async () => {
      await nodes[1]?.get(ClusterLocks).run('a', () => undefined);
      const before = mock.calls.length;
      for (const node of [...nodes, ...nodes]) await node.get(ClusterLocks).run('a', () => undefined);
      expect(mock.calls.length - before).toBeLessThanOrEqual(16);
      return true;
    });
  });
});
