import { Injectable, type OnModuleDestroy } from '@nestjs/common';
import { ClusterLocks, ClusterModule, type Lock } from '@nest-cluster/core';
import { RUNTIME, type Runtime } from '@nest-cluster/core/internal';
import { Test } from '@nestjs/testing';
import { ClusterTestingModule, isolatedCluster, type TestNode } from '@nest-cluster/testing';
import { IS_ENGINE } from '../support/backend.js';

@Injectable()
class Database implements OnModuleDestroy {
  isOpen = true;

  onModuleDestroy(): void {
    this.isOpen = false;
  }
}

describe('locks', () => {
  let cluster: ClusterTestingModule;
  let leader: TestNode;
  let one: TestNode;
  let other: TestNode;

  beforeEach(async () => {
    cluster = await ClusterTestingModule.start({
      seed: 1,
      module: (node) => ({ imports: [node], providers: [Database] }),
    });
    leader = cluster.leader as TestNode;
    [one, other] = cluster.nodes.filter((node) => node !== leader) as [TestNode, TestNode];
  });
  afterEach(() => cluster.close());

  const locksOf = (node: TestNode): ClusterLocks => node.get(ClusterLocks);
  const sleep = (ms: number): Promise<void> =>
    new Promise((resolve) => other.get<Runtime>(RUNTIME).after(ms, resolve));

  it('on several keys exclude each other in any order, with growing tokens', async () => {
    const tokens: number[] = [];
    const work = async ({ token }: Lock): Promise<void> => {
      tokens.push(token);
      await sleep(10);
      tokens.push(token);
    };
    const orders = [
      ['a', 'b'],
      ['b', 'c', 'b'],
      ['c', 'a'],
      ['b', 'a'],
    ];
    await cluster.finish(
      Promise.all(cluster.nodes.flatMap((node) => orders.map((keys) => locksOf(node).run(keys, work)))),
    );
    expect(new Set(tokens).size).toBe(12);
    expect(tokens).toEqual(tokens.toSorted((a, b) => a - b));
  });

  it('on several keys keep none if one is not free', async () => {
    await locksOf(other).acquire('b');
    await expect(locksOf(one).run(['a', 'b'], () => 1, { waitMs: 0, holdMinMs: 60_000 })).rejects.toThrow(
      `the lock on b was not free within 0 ms; ${other.name} holds it`,
    );
    await cluster.advance(700);
    expect(await locksOf(leader).listAll()).toMatchObject([{ key: 'b', ageMs: 700 }]);
  });

  it('end after holdMaxMs, with the signal first', async () => {
    const { signal } = (await locksOf(one).acquire('a', { ttlMs: 300, holdMaxMs: 2_000 })) as Lock;
    const since = cluster.now;
    const next = locksOf(other).run('a', () => [cluster.now - since, String(signal.reason)]);
    expect(await cluster.finish(next)).toEqual([2_000, expect.stringContaining('holdMaxMs')]);
  });

  it('stay for holdMinMs, also when their node has stopped', async () => {
    await locksOf(one).run('a', () => 1, { holdMinMs: 20_000 });
    await one.stop();
    expect(await cluster.finish(locksOf(other).acquire('a', { waitMs: 19_000 }))).toBeNull();
    expect(await cluster.finish(locksOf(other).acquire('a', { waitMs: 2_000 }))).not.toBeNull();
  });

  it('can be taken from their holder, whose signal aborts', async () => {
    const { token, signal } = (await locksOf(one).acquire('a', { ttlMs: 3_600_000 })) as Lock;
    expect(await locksOf(other).forceRelease('a', token - 1)).toBe(false);
    expect(await locksOf(other).forceRelease('a', token)).toBe(true);
    await cluster.advance(1);
    expect(signal.reason).toMatchObject({ code: 'CLUSTER_LOCK_LOST' });
  });

  it('are freed after a cut in which their release and another call failed (X3)', async () => {
    const options = { ttlMs: 3_600_000, waitMs: 0 };
    const lock = (await locksOf(one).acquire('a', options)) as Lock;
    if (IS_ENGINE) cluster.engine.fault = ({ key }) => (key === 'lock:b' ? { answerMs: 1 } : undefined);
    const failed = locksOf(one).acquire('b', options);
    // The question leaves at the end of the turn, and its answer meets the cut.
    await new Promise<void>((resolve) => one.get<Runtime>(RUNTIME).turnEnd(resolve));
    cluster.split([one.name], [leader.name, other.name]);
    await cluster.finish(Promise.allSettled([failed, lock.release()]));
    expect(await locksOf(leader).listAll()).toHaveLength(2);
    cluster.heal();
    await cluster.eventually('both are free', async () => (await locksOf(leader).listAll()).length === 0);
  });

  it.each(['leader', 'follower'])(
    'and their waiters finish on a %s that shuts down, before its providers end',
    async (role) => {
      const node = role === 'leader' ? leader : one;
      const [database, { store }] = [node.get(Database), node];
      const work = async ({ signal }: Lock): Promise<boolean> => {
        await sleep(200);
        await store.update<number>('paid', (count = 0) => count + 1);
        return database.isOpen && !signal.aborted;
      };
      const calls = Promise.all([1, 2, 3].map(() => locksOf(node).run('a', work)));
      await node.stop();
      expect(await calls).toEqual([true, true, true]);
    },
  );

  it('abort work that outlasts the drain, before the providers end', async () => {
    const database = one.get(Database);
    const call = locksOf(one).run(
      'a',
      ({ signal }) =>
        new Promise((resolve) => signal.addEventListener('abort', () => resolve(database.isOpen))),
    );
    await one.stop();
    expect(await call).toBe(true);
    expect(await locksOf(other).acquire('a', { waitMs: 0 })).not.toBeNull();
  });

  it('name the cause of a refusal', async () => {
    await locksOf(one).acquire('a');
    await expect(locksOf(one).run('a', () => 1, { waitMs: 0 })).rejects.toThrow(
      /another call on this node holds it$/,
    );
    await expect(locksOf(one).acquire([])).rejects.toThrow('1 to 1000 keys');
    await expect(locksOf(one).acquire('a', { holdMinMs: 500, holdMaxMs: 100 })).rejects.toThrow(
      /holdMaxMs.* from 500/,
    );
    const app = await Test.createTestingModule({
      imports: [ClusterModule.forRoot(isolatedCluster())],
    }).compile();
    await expect(app.get(ClusterLocks).acquire('a', { waitMs: 10 })).rejects.toThrow(
      'onApplicationBootstrap',
    );
    await app.close();
  });
});
