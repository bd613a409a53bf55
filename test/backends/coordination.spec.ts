import { Injectable, type BeforeApplicationShutdown } from '@nestjs/common';
import {
  ClusterBus,
  ClusterLeadership,
  ClusterLocks,
  ClusterModule,
  LEADER,
  WithLock,
  type Lock,
} from '@nest-cluster/core';
import { Test } from '@nestjs/testing';
import { ClusterTestingModule, isolatedCluster, VirtualTime, type TestNode } from '@nest-cluster/testing';
import { IS_ENGINE, itOnMesh } from '../support/backend.js';

@Injectable()
class Billing {
  static running = 0;
  static most = 0;

  @WithLock((id: number) => `invoice:${id}`)
  async bill(_id: number): Promise<string> {
    Billing.most = Math.max(Billing.most, ++Billing.running);
    await new Promise((resolve) => setImmediate(resolve));
    Billing.running--;
    return 'billed';
  }
}

/** As an HTTP server, which closes only after its open requests. */
@Injectable()
class OpenRequests implements BeforeApplicationShutdown {
  pending: Promise<unknown> | undefined;

  async beforeApplicationShutdown(): Promise<void> {
    await this.pending;
  }
}

describe('coordination', () => {
  let cluster: ClusterTestingModule;

  beforeEach(async () => {
    cluster = await ClusterTestingModule.start({
      time: 'virtual',
      options: { store: { conditional: ['account:'] } },
      module: (node) => ({ imports: [node], providers: [Billing, OpenRequests] }),
    });
  });

  afterEach(() => cluster.close());

  const nodeAt = (index: number): TestNode => cluster.nodes[index % cluster.nodes.length] as TestNode;
  const locksOf = (index: number): ClusterLocks => nodeAt(index).get(ClusterLocks);

  it('one of several nodes creates a key with the condition absent (K1, K2)', async () => {
    const attempts = cluster.nodes.map(({ store, name }) => store.set('seat:12', name, { if: 'absent' }));
    const results = await Promise.allSettled(attempts);
    expect(results.filter(({ status }) => status === 'fulfilled')).toHaveLength(1);
    const failed = results.find((result) => result.status === 'rejected');
    expect(failed?.reason).toMatchObject({ code: 'CLUSTER_CONDITION_FAILED' });
  });

  it('counts without losing an increment (K1)', async () => {
    const adding = Array.from({ length: 30 }, (_, index) =>
      nodeAt(index).store.update<number>('stock', (count = 0) => count + 1),
    );
    await Promise.all(adding);
    const [node] = cluster.nodes;
    expect(await node?.store.read('stock')).toMatchObject({ value: 30 });
    await cluster.eventually('all nodes show it', () =>
      cluster.nodes.every(({ store }) => store.peek('stock') === 30),
    );
  });

  it('many simultaneous updates of one node all succeed, except those whose function fails (K1)', async () => {
    const { store } = nodeAt(0);
    const adding = Array.from({ length: 300 }, (_, index) =>
      store.update<number[]>('list', (list = []) => {
        list.push(index);
        if (index % 100 === 99) throw new Error(`${index} fails`);
        return index === 50 ? ([Symbol('50')] as never) : list;
      }),
    );
    const results = await Promise.allSettled(adding);
    const reasons = results.flatMap((result) =>
      result.status === 'rejected' ? [(result.reason as Error).message] : [],
    );
    expect([...new Set(reasons)]).toEqual([
      expect.stringContaining('symbol'),
      '99 fails',
      '199 fails',
      '299 fails',
    ]);
    const { value } = await store.read<number[]>('list');
    expect(value).toEqual(results.flatMap(({ status }, index) => (status === 'fulfilled' ? [index] : [])));
    // Each caller has its own copy of the result.
    expect(await adding[7]).toHaveLength(8);
  });

  it('an update with an asynchronous function is rejected, and the promise of the function cannot end the process', async () => {
    const unhandled = jest.fn();
    process.on('unhandledRejection', unhandled);
    const update = nodeAt(0).store.update('later', () => Promise.reject(new Error('later')));
    await expect(update).rejects.toMatchObject({
      code: 'CLUSTER_VALUE_INVALID',
      message: 'the function of update() must return a value, and returned a promise',
    });
    await new Promise((resolve) => setImmediate(resolve));
    process.off('unhandledRejection', unhandled);
    expect(unhandled).not.toHaveBeenCalled();
  });

  it('all nodes can update an entry that the node of the leader updates without a pause (K1)', async () => {
    await cluster.eventually('a node leads', () => cluster.nodes.some(({ isLeader }) => isLeader));
    let isDone = false;
    const count = async ({ store }: TestNode, times: number): Promise<void> => {
      for (let done = 0; done < times && !isDone; done++)
        await store.update<number>('busy', (value = 0) => value + 1);
    };
    const leading = cluster.nodes.filter(({ isLeader }) => isLeader).map((node) => count(node, Infinity));
    await Promise.all(cluster.nodes.filter(({ isLeader }) => !isLeader).map((node) => count(node, 10)));
    isDone = true;
    await Promise.all(leading);
  });

  it('a write of a leader that is cut off may have been executed, and read() shows it (K2)', async () => {
    await cluster.eventually('a node leads', () => cluster.nodes.some(({ isLeader }) => isLeader));
    const leader = cluster.nodes.find(({ isLeader }) => isLeader) as TestNode;
    const others = cluster.nodes.filter((node) => node !== leader);
    cluster.split(
      [leader.name],
      others.map(({ name }) => name),
    );
    await expect(
      cluster.finish(leader.store.set('account:1', 'ada', { if: 'absent' })),
    ).rejects.toMatchObject({
      code: IS_ENGINE ? 'CLUSTER_STORE_UNAVAILABLE' : 'CLUSTER_QUORUM_UNAVAILABLE',
    });
    cluster.heal();
    await cluster.settled();
    const [first, ...rest] = await cluster.finish(
      Promise.all(cluster.nodes.map(({ store }) => store.read('account:1'))),
    );
    expect([undefined, 'ada']).toContain(first?.value);
    for (const other of rest) expect(other).toEqual(first);
  });

  it('plain writes to a conditional entry are decided in the same order', async () => {
    const [one, other] = cluster.nodes;
    const revision = await one?.store.set('k', 1, { if: 'absent' });
    await one?.store.set('k', 2);
    await expect(other?.store.set('k', 3, { if: revision ?? 0 })).rejects.toMatchObject({
      code: 'CLUSTER_CONDITION_FAILED',
    });
    expect(await other?.store.read('k')).toMatchObject({ value: 2 });
    expect(await one?.store.delete('k')).toBe(true);
    expect(await other?.store.read('k')).toEqual({ value: undefined, revision: 'absent' });
  });

  it('all writes with a conditional prefix are decided by the leader', async () => {
    await nodeAt(0).store.set('account:7', 100);
    const { value, revision } = await nodeAt(1).store.read<number>('account:7');
    expect(value).toBe(100);
    await expect(nodeAt(1).store.set('account:7', 90, { if: revision })).resolves.toBeGreaterThan(0);
  });

  it('a lock has one holder, and its token grows (X1, X2)', async () => {
    const lock = await locksOf(0).acquire('a');
    expect(lock?.isHeld).toBe(true);
    expect(await locksOf(1).acquire('a', { waitMs: 0 })).toBeNull();
    const next = locksOf(1).acquire('a', { waitMs: 5_000 });
    await lock?.release();
    expect(lock?.signal.aborted).toBe(true);
    const second = (await next) as Lock;
    expect(second.token).toBeGreaterThan(lock?.token ?? Infinity);
    expect(await locksOf(2).listAll()).toMatchObject([{ key: 'a', token: second.token }]);
    await second.release();
  });

  it('a lock of a node that stops is free as soon as its holder has had its time (X3, N6)', async () => {
    const follower = cluster.nodes.find((node) => !node.isLeader);
    await follower?.get(ClusterLocks).acquire('a', { ttlMs: 60_000 });
    const other = cluster.nodes.find((node) => node !== follower);
    const next = other?.get(ClusterLocks).acquire('a', { waitMs: 10_000 });
    const since = cluster.now;
    await follower?.stop();
    expect(await next).not.toBeNull();
    // The holder gets half of `shutdownTimeoutMs`.
    expect(cluster.now - since - 5_000).toBeLessThan(3_000);
  });

  it('an aborted call never keeps a lock, even if it was about to get it (X3)', async () => {
    const ttlMs = 3_600_000;
    for (const node of cluster.nodes) {
      const locks = node.get(ClusterLocks);
      const holder = await locks.acquire('a', { ttlMs });
      for (const key of ['a', 'free']) {
        const controller = new AbortController();
        const aborted = locks.acquire(key, { ttlMs, signal: controller.signal });
        controller.abort();
        await expect(aborted).rejects.toThrow('aborted');
      }
      await holder?.release();
      for (const key of ['a', 'free']) {
        const lock = await locks.acquire(key, { waitMs: 5_000 });
        expect(lock).not.toBeNull();
        await lock?.release();
      }
    }
  });

  it('a node that stops while its calls wait for a lock does not keep it (X3)', async () => {
    const [other, ...stopping] = cluster.nodes;
    const node = stopping.find(({ isLeader }) => !isLeader) as TestNode;
    const locks = node.get(ClusterLocks);
    let hasRun = false;
    const repeat = async (): Promise<void> => {
      for (;;) await locks.run('a', () => (hasRun = true), { ttlMs: 3_600_000 });
    };
    const repeated = Promise.allSettled(Array.from({ length: 20 }, repeat));
    await cluster.eventually('it has the lock', () => hasRun);
    await node.stop();
    for (const result of await repeated)
      expect(result).toMatchObject({
        reason: { code: expect.stringMatching(/STOPPED|NOT_STARTED/) as string },
      });
    expect(await other?.get(ClusterLocks).acquire('a', { waitMs: 5_000 })).not.toBeNull();
  });

  it('a node that closes waits for locks only for a limited time, because its open requests may wait for them (N6)', async () => {
    const [holder, node] = cluster.nodes as [TestNode, TestNode];
    await holder.get(ClusterLocks).acquire('a');
    const open = node
      .get(ClusterLocks)
      .acquire('a', { waitMs: 600_000 })
      .catch((error: unknown) => error);
    node.get(OpenRequests).pending = open;
    await node.stop();
    expect(await open).toMatchObject({ code: 'CLUSTER_STOPPED' });
  });

  itOnMesh('a node that closes does not wait for a leader if there is none (N6)', async () => {
    const [node, ...others] = cluster.nodes as [TestNode, ...TestNode[]];
    await Promise.all(others.map((other) => other.stop()));
    await cluster.eventually('there is no leader', () => node.leadership.leader === null);
    const open = Promise.allSettled([
      node.store.update('account:1', () => 1),
      node.get(ClusterBus).request(LEADER, 'pay', undefined, { timeoutMs: 600_000 }),
    ]);
    node.get(OpenRequests).pending = open;
    const since = cluster.now;
    await node.stop();
    expect(cluster.now - since).toBeLessThan(2_000);
    const stopped = { status: 'rejected', reason: { code: 'CLUSTER_STOPPED' } };
    expect(await open).toMatchObject([stopped, stopped]);
  });

  it('work sees that its lock or its lease has ended as soon as the process continues after a pause (L9, X1)', async () => {
    await cluster.close();
    const time = new VirtualTime();
    // Moves the clocks without a turn of the event loop, as synchronous work does.
    let pausedMs = 0;
    const pause = (ms: number): void => void (pausedMs += ms);
    const mono = () => time.runtime.mono() + pausedMs;
    const wall = () => time.now + pausedMs;
    const runtime = { ...time.runtime, mono, wall, clocks: () => ({ mono: mono(), wall: wall() }) };
    const app = await Test.createTestingModule({
      imports: [ClusterModule.forRoot(isolatedCluster({ runtime }))],
    }).compile();
    await time.finish(app.init());
    const lock = (await time.finish(app.get(ClusterLocks).acquire('a', { ttlMs: 100 }))) as Lock;
    expect(lock.signal.aborted).toBe(false);
    pause(150);
    expect([lock.signal.aborted, lock.isHeld]).toEqual([true, false]);
    expect(() => lock.signal.throwIfAborted()).toThrow(
      expect.objectContaining({ code: 'CLUSTER_LOCK_LOST' }),
    );
    const leadership = app.get(ClusterLeadership);
    await leadership.runAsLeader((signal) => {
      expect(signal.aborted).toBe(false);
      pause(2_100);
      expect([signal.aborted, leadership.isLeader()]).toEqual([true, false]);
    });
    await time.finish(app.close());
  });

  it('a call that waits for its own lock learns why it fails', async () => {
    const work = locksOf(0).run('a', () => locksOf(0).run('a', () => 1, { waitMs: 50 }));
    await expect(cluster.finish(work)).rejects.toMatchObject({
      code: 'CLUSTER_LOCK_TAKEN',
      message: expect.stringContaining('If this call is nested in that one, it waits for itself'),
    });
  });

  itOnMesh('a cluster that does not know its size refuses conditional writes and locks (K1)', async () => {
    await cluster.close();
    cluster = await ClusterTestingModule.start({
      time: 'virtual',
      nodes: 1,
      module: (node) => ({ imports: [node] }),
      options: { size: undefined },
    });
    const { store } = nodeAt(0);
    for (const refused of [
      store.read('k'),
      store.set('k', 1, { if: 'absent' }),
      store.update('k', () => 1),
      locksOf(0).acquire('a'),
    ])
      await expect(refused).rejects.toMatchObject({ code: 'CLUSTER_NO_GUARANTEE' });
  });

  it('a condition that is undefined does not become an unconditional write', async () => {
    const { store } = nodeAt(0);
    const invalid = { code: 'CLUSTER_OPTIONS_INVALID' };
    const options = { if: undefined } as unknown as { if: number };
    await expect(store.set('k', 1, options)).rejects.toMatchObject(invalid);
    await expect(store.delete('k', options)).rejects.toMatchObject(invalid);
    const both = { if: 'absent', lifetime: 'node' } as { if: 'absent' };
    await expect(store.set('k', 1, both)).rejects.toMatchObject(invalid);
  });

  it('@WithLock() runs one call per key at a time, on all nodes', async () => {
    const calls = Array.from({ length: 12 }, (_, index) => nodeAt(index).get(Billing).bill(7));
    expect(await Promise.all(calls)).toEqual(calls.map(() => 'billed'));
    expect(Billing.most).toBe(1);
  });
});
