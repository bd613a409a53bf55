import { ClusterLocks } from '@nest-cluster/core';
import { ClusterTestingModule } from './cluster-testing.module.js';

let cluster: ClusterTestingModule;
afterEach(() => cluster.close());

it.each([1, 3])(
  'writes and free locks of %i nodes with disks settle while virtual time stands still',
  async (nodes) => {
    cluster = await ClusterTestingModule.start({
      time: 'virtual',
      disks: true,
      nodes,
      module: (node) => ({ imports: [node] }),
    });
    const { now } = cluster;
    for (const node of cluster.nodes) {
      const { store } = node;
      await store.set('price', 3);
      await store.set('price', 4, { ack: 'all' });
      await store.set(node.name, 1, { if: 'absent' });
      await store.update<number>('count', (count = 0) => count + 1);
      await store.delete('price');
      await node.get(ClusterLocks).run('report', () => store.set('report', node.name));
    }
    expect(cluster.now).toBe(now);
    await cluster.restart();
    expect(await cluster.node('node-1').store.get('count')).toBe(nodes);
  },
  10_000,
);
