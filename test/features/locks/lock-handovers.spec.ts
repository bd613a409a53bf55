/** What the next holder of a lock reads (X6), and when it gets the lock after changes of the leader (X7). */
import { Injectable } from '@nestjs/common';
import { ClusterCron, ClusterLocks, ClusterStore, LeaderOnly } from '@nest-cluster/core';
import { seededRandom, shuffled } from '@nest-cluster/protocol';
import { ClusterTestingModule, type TestNode } from '@nest-cluster/testing';
import { unwrapLeadership } from '@nest-cluster/core/internal';

let cluster: ClusterTestingModule;
afterEach(() => cluster.close());

/** Returns the leader first. */
async function start(more = {}): Promise<[TestNode, TestNode, TestNode]> {
  cluster = await ClusterTestingModule.start({
    time: 'virtual',
    module: (node) => ({ imports: [node] }),
    ...more,
  });
  return cluster.nodes.toSorted((a, b) => Number(b.isLeader) - Number(a.isLeader)) as [
    TestNode,
    TestNode,
    TestNode,
  ];
}

const locked = <Result>(
  node: TestNode,
  work: (store: ClusterStore) => Result | Promise<Result>,
  options = {},
) => node.get(ClusterLocks).run('account', () => work(node.store), options);

describe('X6: a holder that has no link to the one before', () => {
  it.each(['quorum', 'local'] as const)('reads its writes and deletes with the ack %s', async (ack) => {
    const [, one, other] = await start();
    await locked(other, (store) => store.set('old', true, { ack: 'all' }));
    cluster.split([one.name], [other.name]);
    await cluster.finish(
      locked(one, async (store) => {
        await store.set('balance', 7, { ack });
        await store.delete('old', { ack });
        await store.update('conditional', () => 8);
      }),
    );
    expect(other.store.peek('balance')).toBeUndefined();
    const seen = await cluster.finish(locked(other, (store) => Object.fromEntries(store.entries())));
    expect(seen).toEqual({ balance: 7, conditional: 8 });
  });

  it('reads the writes of one that has crashed with the lock', async () => {
    const [leader, one, other] = await start();
    await locked(other, () => undefined);
    cluster.split([one.name], [other.name]);
    await one.get(ClusterLocks).acquire('account', { ttlMs: 100 });
    await cluster.advance(50);
    await one.store.set('balance', 7);
    cluster.split([one.name], [leader.name]);
    expect(await cluster.finish(locked(other, (store) => store.get('balance')))).toBe(7);
  });

  it('stops waiting for the writes when its signal aborts', async () => {
    const [leader, one, other] = await start();
    cluster.split([one.name], [other.name]);
    await locked(one, (store) => store.set('balance', 7));
    const controller = new AbortController();
    const work = jest.fn();
    const waiting = locked(other, work, { signal: controller.signal }).catch((error: unknown) => error);
    await cluster.advance(10);
    controller.abort('enough');
    expect([await waiting, work.mock.calls]).toEqual(['enough', []]);
    expect(await cluster.finish(locked(leader, () => 'free', { waitMs: 100 }))).toBe('free');
  });
});

it('X6: refuses the lock on the side of an unresolved partition that lacks the writes, and says why', async () => {
  const [leader, one, other] = await start({ options: { recovery: 'manual' } });
  cluster.split([leader.name, one.name], [other.name]);
  await cluster.advance(20_000);
  await locked(one, (store) => store.set('balance', 7));
  await other.store.set('elsewhere', 1, { ack: 'local' });
  cluster.heal();
  await cluster.advance(20_000);
  await expect(cluster.finish(locked(other, jest.fn(), { waitMs: 8_000 }))).rejects.toThrow(
    /may lack the writes of its last holder.*resolve the partition/,
  );
  expect(await cluster.finish(locked(one, (store) => store.get('balance'), { waitMs: 100 }))).toBe(7);
});

it('X6: asks no other node while the lock stays on this one', async () => {
  const [, one] = await start();
  const catchUp = jest.spyOn(one.store.internals.access, 'catchUp');
  for (let round = 0; round < 5; round++) await locked(one, (store) => store.set('balance', round));
  expect(catchUp).toHaveBeenCalledTimes(1);
});

it.each([1, 2, 3, 4])('X6: loses no increment among cuts and restarts, with seed %i', async (seed) => {
  const random = seededRandom(seed);
  await start({ seed, nodes: ['a', 'b', 'c', 'd', 'e'].slice(0, seed % 2 === 0 ? 5 : 3), disks: seed > 2 });
  const acknowledged: number[] = [];
  const increment = async (store: ClusterStore) => {
    const value = ((await store.get<number>('count')) ?? 0) + 1;
    await store.set('count', value);
    acknowledged.push(value);
  };
  for (let round = 0; round < 10; round++) {
    const [one, other] = shuffled([...cluster.nodes], random) as [TestNode, TestNode];
    cluster.split([one.name], [other.name]);
    await cluster.finish(
      Promise.allSettled(
        [one, other, ...cluster.nodes].map((node) => locked(node, increment, { waitMs: 2_000 })),
      ),
    );
    cluster.heal();
    await cluster.settled();
    if (random() < 0.3) await one.stop().then(() => one.start());
    await cluster.settled();
  }
  expect(acknowledged.length).toBeGreaterThan(25);
  expect(acknowledged.filter((value, at) => value <= (acknowledged[at - 1] ?? 0))).toEqual([]);
});

it('C8: the run of a job reads what the run before has written on another node', async () => {
  const runs: { store: ClusterStore; count: number }[] = [];
  @Injectable()
  class Job {
    constructor(private readonly store: ClusterStore) {}

    @ClusterCron('* * * * * *', { name: 'count', missed: 'each' })
    @LeaderOnly('counting')
    async count(): Promise<void> {
      const count = ((await this.store.get<number>('count')) ?? 0) + 1;
      await this.store.set('count', count);
      runs.push({ store: this.store, count });
    }
  }
  const [leader, one, other] = await start({
    module: (node: object) => ({ imports: [node], providers: [Job] }),
    // The ordinary repair must not deliver the writes between two ticks.
    options: { store: { clockIntervalMs: 60_000 } },
  });
  unwrapLeadership(leader.leadership.election('counting')).standBack(true);
  cluster.split([one.name], [other.name]);
  const hasCrossedCut = () =>
    runs.some(({ store }, at) =>
      [one, other].every((node) => [store, runs[at - 1]?.store].includes(node.store)),
    );
  for (let round = 0; round < 20 && !hasCrossedCut(); round++) {
    const before = runs.length;
    await cluster.eventually('the job runs', () => runs.length > before);
    for (const node of [one, other]) node.leadership.election('counting').stepDown();
  }
  expect(hasCrossedCut()).toBe(true);
  expect(runs.map(({ count }) => count)).toEqual(runs.map((_, at) => at + 1));
});

describe.each([false, true])('X7: with disks: %s, while the leader is replaced every 15 s,', (disks) => {
  async function secondsUntilFree(spared?: TestNode): Promise<number> {
    const began = cluster.now;
    for (let second = 1; second < 100; second++) {
      await cluster.advance(1_000);
      const { leader } = cluster;
      if (leader === undefined) continue;
      if (await cluster.finish(leader.get(ClusterLocks).acquire('account', { waitMs: 0 }))) break;
      if (second % 15 !== 0) continue;
      if (spared !== undefined) leader.leadership.stepDown();
      else
        await leader
          .stop()
          .then(() => leader.start())
          .then(() => cluster.settled());
    }
    return (cluster.now - began) / 1_000;
  }

  it('a released lock is free after holdMinMs', async () => {
    const [, one] = await start({ disks });
    await cluster.finish(locked(one, () => undefined, { holdMinMs: 70_000 }));
    const seconds = await secondsUntilFree();
    expect(seconds).toBeGreaterThanOrEqual(70);
    expect(seconds).toBeLessThan(75);
  });

  it('the lock of a dead holder is free one time to live after its last renewal', async () => {
    const [leader, one, other] = await start({ disks });
    await cluster.finish(one.get(ClusterLocks).acquire('account', { ttlMs: 36_000 }));
    await cluster.advance(24_500);
    cluster.split([one.name], [leader.name, other.name]);
    const seconds = await secondsUntilFree(one);
    expect(seconds).toBeGreaterThanOrEqual(35.5);
    expect(seconds).toBeLessThan(39);
  });
});
