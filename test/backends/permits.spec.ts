import { ClusterLocks, WithLock, type Lock, type LockOptions } from '@nest-cluster/core';
import { ClusterTestingModule, fakeLocks, type TestNode } from '@nest-cluster/testing';

describe('permits (Z6)', () => {
  let cluster: ClusterTestingModule;

  const node = (at: number): TestNode => cluster.nodes[at % 3] as TestNode;
  const locks = (at: number): ClusterLocks => node(at).get(ClusterLocks);
  const acquire = (at: number, options: LockOptions = {}) =>
    locks(at).acquire('pdf', { permits: 3, ...options });
  const takeAll = (at: number): Promise<(Lock | null)[]> =>
    cluster.finish(Promise.all([acquire(at), acquire(at), acquire(at)]));
  const listKeys = async (): Promise<string[]> => (await locks(0).listAll()).map(({ key }) => key).sort();

  beforeEach(async () => {
    cluster = await ClusterTestingModule.start({
      time: 'virtual',
      module: (module) => ({ imports: [module] }),
    });
  });
  afterEach(() => cluster.close());

  it.each([0, 500])('gives each slot to one of many simultaneous calls that wait %i ms', async (waitMs) => {
    const held = await cluster.finish(
      Promise.all(Array.from({ length: 12 }, (_, at) => acquire(at, { permits: 8, waitMs }))),
    );
    expect(held.flatMap((lock) => lock?.slot ?? []).sort((a, b) => a - b)).toEqual([0, 1, 2, 3, 4, 5, 6, 7]);
    await expect(cluster.finish(locks(1).run('pdf', () => 1, { permits: 8, waitMs }))).rejects.toThrow(
      'none of the 8 permits of pdf',
    );
  });

  it('admits waiters in order, as soon as any slot is free (X3, X4)', async () => {
    const held = await takeAll(0);
    const order: number[] = [];
    for (const [place, at] of [1, 1, 2, 0, 2, 1].entries()) {
      void acquire(at).then((lock) => held.push(lock) && order.push(place));
      await cluster.advance(10);
    }
    for (let count = 1; count <= 6; count++) {
      await held.shift()?.release();
      await cluster.advance(10);
      expect(order).toEqual([0, 1, 2, 3, 4, 5].slice(0, count));
    }
  });

  it('admits the larger number if calls disagree, and counts the plain lock as a permit', async () => {
    const slots: unknown[] = [];
    for (const permits of [1, 2, 2, 3, 3])
      slots.push((await cluster.finish(acquire(permits, { permits, waitMs: 0 })))?.slot);
    expect(slots).toEqual([0, 1, undefined, 2, undefined]);
  });

  it('grants a plain lock with the name of a slot, and counts it as a permit', async () => {
    const key = 'nest-cluster:permit:1:pdf';
    expect(await cluster.finish(locks(0).acquire(key))).toMatchObject({ key, isHeld: true });
    expect(await cluster.finish(locks(1).acquire(key, { waitMs: 0 }))).toBeNull();
    expect(await cluster.finish(acquire(1, { permits: 2, waitMs: 0 }))).toMatchObject({ slot: 0 });
    expect(await cluster.finish(acquire(2, { permits: 2, waitMs: 0 }))).toBeNull();
  });

  it('keeps its stored names, and leaves nothing behind after an abort', async () => {
    const held = await takeAll(0);
    const ending = new AbortController();
    const waits = Promise.allSettled([1, 2].map((at) => acquire(at, { signal: ending.signal })));
    await cluster.advance(100);
    expect(await listKeys()).toEqual([
      'nest-cluster:permit:1:pdf',
      'nest-cluster:permit:2:pdf',
      'nest-cluster:permit:queue:pdf',
      'pdf',
    ]);
    for (const lock of held) void lock?.release();
    ending.abort('enough');
    expect(await waits).toMatchObject([{ reason: 'enough' }, { reason: 'enough' }]);
    await cluster.advance(100);
    expect(await listKeys()).toEqual([]);
  });

  it('goes on when the node with all permits and the first waiter is cut off', async () => {
    const held = await takeAll(0);
    acquire(0).catch(() => undefined);
    await cluster.advance(10);
    cluster.split(['node-2', 'node-3'], ['node-1']);
    expect(await takeAll(1)).not.toContain(null);
    expect(held.map((lock) => lock?.signal.aborted)).toEqual([true, true, true]);
  });

  it('frees permits at a shutdown, and for an operator', async () => {
    await takeAll(2);
    await node(2).stop();
    const since = cluster.now;
    const held = await takeAll(1);
    expect(cluster.now - since).toBeLessThan(1_000);
    for (const { key, token } of await locks(0).listAll()) await locks(0).forceRelease(key, token);
    await cluster.advance(100);
    expect(held.map((lock) => lock?.signal.aborted)).toEqual([true, true, true]);
  });

  it('lets a holder read what the earlier holder of another slot wrote (X6)', async () => {
    const [writer, reader] = cluster.nodes.filter(({ isLeader }) => !isLeader) as [TestNode, TestNode];
    await reader.get(ClusterLocks).run('pdf', () => undefined);
    const catchUp = jest.spyOn(reader.store.internals.access, 'catchUp');
    const proof = jest.spyOn(reader.get(ClusterLocks)['decisions'].registers, 'hasEarlierWrites');
    await cluster.finish(
      writer.get(ClusterLocks).run('pdf', () => writer.store.set('pages', 1), { permits: 1_000 }),
    );
    expect(await cluster.finish(reader.get(ClusterLocks).run('pdf', () => reader.store.peek('pages')))).toBe(
      1,
    );
    // A grant of Redis names the head of the store, so a copy that has reached it needs no request.
    if (proof.mock.results.at(-1)?.value !== true) expect(catchUp).toHaveBeenCalled();
  });
});

it('refuses wrong permits and several keys', async () => {
  const locks = fakeLocks();
  for (const permits of [0, 1.5, NaN, 1_001])
    await expect(locks.acquire('pdf', { permits })).rejects.toThrow('from 1 to 1000');
  await expect(locks.acquire(['a', 'b'], { permits: 2 })).rejects.toThrow('several keys');
  expect(() => WithLock('pdf', { permits: 0 })).toThrow('permits is 0');
});

it('has permits in the fake', async () => {
  const locks = fakeLocks();
  const [first, second, third] = [1, 2, 3].map(() => locks.acquire('pdf', { permits: 2 }));
  expect(await locks.acquire('pdf', { permits: 2, waitMs: 0 })).toBeNull();
  await (await second)?.release();
  locks.take('other');
  expect(await Promise.all([first, third, locks.acquire('other', { permits: 2 })])).toMatchObject([
    { slot: 0 },
    { slot: 1 },
    null,
  ]);
  locks.lose('pdf');
  expect((await third)?.isHeld).toBe(false);
});
