/** Entries that a later version or another program has written to the system that keeps the store. */
import { Logger } from '@nestjs/common';
import { ClusterTestingModule, type TestNode } from '@nest-cluster/testing';
import { MemoryStoreEngine } from '@nest-cluster/testing/internal';

const UNREADABLE = { code: 'CLUSTER_ENTRY_UNREADABLE' };
const LATER = { key: 'stock', bytes: Buffer.from('{"format":2}\n5'), expected: 'absent' } as const;

let cluster: ClusterTestingModule;

async function start(store: MemoryStoreEngine): Promise<TestNode['store']> {
  cluster = await ClusterTestingModule.start({
    module: (node) => ({ imports: [node] }),
    options: { store },
    nodes: 1,
    time: 'virtual',
  });
  const [node] = cluster.nodes as readonly [TestNode];
  await cluster.finish(node.store.whenReady());
  return node.store;
}

afterEach(async () => {
  await cluster.close();
  jest.restoreAllMocks();
});

it.each(['before', 'after'])(
  'neither reads nor replaces an entry from %s its start, but deletes it',
  async (when) => {
    const logged = jest.spyOn(Logger.prototype, 'error').mockImplementation();
    const engine = new MemoryStoreEngine();
    if (when === 'before') await engine.write(LATER);
    const store = await start(engine);
    if (when === 'after') await engine.write(LATER);

    expect([store.has('stock'), [...store.keys()]]).toEqual([true, ['stock']]);
    expect(() => store.peek('stock')).toThrow('update nest-cluster');
    expect(() => [...store.entries()]).toThrow('update nest-cluster');
    for (const call of [
      () => store.get('stock'),
      () => store.read('stock'),
      () => store.set('stock', 1),
      () => store.set('stock', 1, { if: 'absent' }),
      () => store.set('stock', 1, { if: 1 }),
      () => store.update('stock', () => 1),
    ])
      await expect(cluster.finish<unknown>(call())).rejects.toMatchObject(UNREADABLE);
    expect((await engine.read('stock'))?.bytes).toEqual(LATER.bytes);
    expect(logged.mock.calls.map(([line]) => line)).toEqual([
      expect.stringContaining('unknown format; the entry "stock"'),
    ]);

    expect(await cluster.finish(store.delete('stock'))).toBe(true);
    await cluster.finish(store.set('stock', 1));
    expect(store.peek('stock')).toBe(1);
  },
);

it('does not replace an entry that its copy does not have yet', async () => {
  const engine = new MemoryStoreEngine();
  const follow = engine.follow.bind(engine);
  engine.follow = (after, _changed, signal) => follow(after, () => undefined, signal);
  const store = await start(engine);
  await engine.write(LATER);
  await expect(cluster.finish(store.set('stock', 1))).rejects.toMatchObject(UNREADABLE);
});
