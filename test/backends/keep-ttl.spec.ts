import type { ClusterStore } from '@nest-cluster/core';
import { ClusterTestingModule } from '@nest-cluster/testing';

let cluster: ClusterTestingModule;
beforeEach(async () => {
  cluster = await ClusterTestingModule.start({
    time: 'virtual',
    nodes: ['a', 'b', 'c'],
    module: (node) => ({ imports: [node] }),
  });
});
afterEach(() => cluster.close());

const options = { keepTtl: true, ttl: 8_000 };

it.each<[string, (store: ClusterStore, key: string) => Promise<unknown>]>([
  ['set', (store, key) => store.set(key, 2, options)],
  ['a local set', (store, key) => store.set(key, 2, { ...options, ack: 'local' })],
  [
    'a conditional set',
    async (store, key) => store.set(key, 2, { ...options, if: (await store.read(key)).revision }),
  ],
  ['update', (store, key) => store.update(key, () => 2, options)],
])('%s with keepTtl keeps an expiry or its absence, and gives ttl to a new entry', async (_name, write) => {
  const { store } = cluster.node('a');
  const keys = ['expiring', 'lasting', 'new'];
  const since = cluster.now;
  await cluster.finish(Promise.all([store.set('expiring', 1, { ttl: 5_000 }), store.set('lasting', 1)]));
  while (cluster.now < since + 4_000)
    for (const node of cluster.nodes) {
      await cluster.advance(100);
      await cluster.finish(Promise.all(keys.map((key) => write(node.store, key))));
    }
  const valuesAt = (ms: number) =>
    cluster.advance(since + ms - cluster.now).then(() => keys.map((key) => store.peek(key)));
  expect(await valuesAt(4_950)).toEqual([2, 2, 2]);
  expect(await valuesAt(5_200)).toEqual([undefined, 2, 2]);
  expect(await valuesAt(8_500)).toEqual([undefined, 2, undefined]);
});
