import type { ClusterError, ClusterStore, StoreEngine } from '@nest-cluster/core';
import { ClusterTestingModule } from '@nest-cluster/testing';
import { MemoryStoreEngine } from '@nest-cluster/testing/internal';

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

describe.each<[string, (store: ClusterStore) => Promise<unknown>]>([
  ['set', (store) => store.set('key', 2)],
  ['update', (store) => store.update('key', () => 2)],
  ['delete', (store) => store.delete('key')],
])('%s, whose change has not reached the copy before a fail-over', (_, write) => {
  it.each([
    ['resolves if the new server has it', true, 'acknowledged'],
    ['rejects if the new server lacks it', false, 'CLUSTER_STORE_UNAVAILABLE'],
  ])('%s', async (__, isKept, outcome) => {
    const [primary, standby] = [new MemoryStoreEngine(), new MemoryStoreEngine()];
    let server = primary;
    let isFailing = false;
    let interrupt = (): void => undefined;
    const engine: StoreEngine = {
      list: (listed) => server.list(listed),
      read: (key) => server.read(key),
      write: async (change) => {
        if (server === primary && (isKept || !isFailing)) await standby.write(change);
        return server.write(change);
      },
      follow: (after, changed, signal) =>
        Promise.race([
          server.follow(after, (change) => void (isFailing || changed(change)), signal),
          new Promise<'incomplete'>((resolve) => (interrupt = () => resolve('incomplete'))),
        ]),
    };
    const cluster = await ClusterTestingModule.start({
      nodes: ['a'],
      module: (node) => ({ imports: [node] }),
      options: { store: { name: 'memory', connectStore: () => engine } },
      time: 'virtual',
    });
    try {
      const { store } = cluster.node('a');
      await store.set('key', 1);
      isFailing = true;
      const settled = write(store).then(
        () => 'acknowledged',
        ({ code }: ClusterError) => code,
      );
      await cluster.advance(100);
      [server, isFailing] = [standby, false];
      interrupt();
      for (const key of ['later', 'latest']) await cluster.finish(store.set(key, 1));
      expect([await cluster.finish(settled), store.peek('key') !== 1]).toEqual([outcome, isKept]);
    } finally {
      await cluster.close();
    }
  });
});
