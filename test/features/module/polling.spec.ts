import { ClusterBus, ClusterDiscovery, ClusterLocks, keyOf, LEADER } from '@nest-cluster/core';
import { ClusterTestingModule, type TestNode } from '@nest-cluster/testing';

const CALLS: Record<string, (node: TestNode) => Promise<unknown>> = {
  'locks.acquire': (node) => node.get(ClusterLocks).acquire('held', { waitMs: 0 }),
  'locks.run': (node) => node.get(ClusterLocks).run('free', () => 1),
  'store.read': ({ store }) => store.read('seat'),
  'store.get': ({ store }) => store.get('plain'),
  'store.set': ({ store }) => store.set('plain', 1),
  'store.set with ack local': ({ store }) => store.set('plain', 1, { ack: 'local' }),
  'store.set with a condition': ({ store }) => store.set('seat', 1, { if: 'absent' }),
  'store.update': ({ store }) => store.update('count', () => 1),
  'store.delete': ({ store }) => store.delete('plain'),
  'store.clear': ({ store }) => store.clear(),
  'store.diff': ({ store }) => store.diff('none'),
  'bus.request by name': (node) => node.get(ClusterBus).request('nobody', 'topic'),
  'bus.request by key': (node) => node.get(ClusterBus).request(keyOf('key'), 'topic'),
  'bus.request to the leader': (node) => node.get(ClusterBus).request(LEADER, 'topic'),
  'bus.ask': (node) => node.get(ClusterBus).ask('topic'),
  runAsLeader: ({ leadership }) => leadership.runAsLeader(() => 1),
  discoverNow: (node) => node.get(ClusterDiscovery).discoverNow(),
};

describe.each(['leads', 'has left'])('a loop on a node that %s', (state) => {
  let cluster: ClusterTestingModule;

  beforeAll(async () => {
    cluster = await ClusterTestingModule.start({
      time: 'virtual',
      nodes: ['a'],
      module: (node) => ({ imports: [node] }),
    });
    if (state === 'has left') await cluster.finish(cluster.node('a').cluster.leave());
  });
  afterAll(() => cluster.close());

  it.each(Object.entries(CALLS))('lets the event loop turn: %s', async (_name, call) => {
    const loop = { hasTurned: false };
    setImmediate(() => (loop.hasTurned = true));
    for (let calls = 0; calls < 1_000 && !loop.hasTurned; calls++)
      await call(cluster.node('a')).catch(() => undefined);
    expect(loop.hasTurned).toBe(true);
  });
});
