import { ClusterTestingModule } from '@nest-cluster/testing';

it('counts each kind of write once, on the node that made it', async () => {
  const cluster = await ClusterTestingModule.start({
    time: 'virtual',
    nodes: ['a', 'b', 'c'],
    module: (own) => ({ imports: [own] }),
  });
  try {
    const { store } = cluster.node('b');
    const countOf = async (write: () => Promise<unknown>): Promise<number> => {
      const before = store.counters().writes;
      await cluster.finish(write());
      return store.counters().writes - before;
    };
    expect(await countOf(() => store.set('plain', 1))).toBe(1);
    expect(await countOf(() => store.set('seat', 1, { if: 'absent' }))).toBe(1);
    expect(await countOf(() => store.set('seat', 2))).toBe(1);
    expect(await countOf(() => store.delete('seat'))).toBe(1);
    expect(store.counters().replicationSeconds).toMatchObject({ count: 4, latest: { length: 4 } });
    expect(
      await countOf(() => Promise.all([1, 2, 3, 4, 5].map((value) => store.update('visits', () => value)))),
    ).toBe(5);
    expect(await countOf(() => store.read('visits'))).toBe(0);
    expect(await countOf(() => store.set('mine', 1, { lifetime: 'node' }))).toBe(1);
    expect(await countOf(() => store.delete('mine'))).toBe(1);
    expect(cluster.node('a').store.counters().writes).toBe(0);
  } finally {
    await cluster.close();
  }
});
