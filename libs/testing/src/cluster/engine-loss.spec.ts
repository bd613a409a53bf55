import type { StoreEngine } from '@nest-cluster/core';
import { MemoryStoreEngine } from '../index.js';
import { ClusterTestingModule } from './index.js';

it.each([
  ['all entries', true, []],
  ['no entry', false, [expect.stringContaining('lacks the last value of 2 keys')]],
])('a node warns only of a loss if its engine returns with %s', async (_, isKept, warnings) => {
  let server = new MemoryStoreEngine();
  let interrupt = (): void => undefined;
  const engine: StoreEngine = {
    list: (listed) => server.list(listed),
    read: (key) => server.read(key),
    write: (write) => server.write(write),
    follow: (...args) =>
      Promise.race([
        server.follow(...args),
        new Promise<'incomplete'>((resolve) => (interrupt = () => resolve('incomplete'))),
      ]),
  };
  const cluster = await ClusterTestingModule.start({
    time: 'virtual',
    nodes: ['a'],
    module: (node) => ({ imports: [node] }),
    options: { store: { name: 'memory', connectStore: () => engine } },
  });
  try {
    const node = cluster.node('a');
    await Promise.all([
      node.store.set('one', 1),
      node.store.set('two', 2),
      node.store.set('brief', 3, { ttl: 100 }),
    ]);
    if (!isKept) server = new MemoryStoreEngine();
    interrupt();
    await cluster.advance(1_000);
    const raised = node.cluster.warnings.filter(({ code }) => code === 'CLUSTER_STORE_INCOMPLETE');
    expect(raised.map(({ message }) => message)).toEqual(warnings);
  } finally {
    await cluster.close();
  }
});
