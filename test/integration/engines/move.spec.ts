/** Moves a cluster from the nodes' own votes to etcd and back, as `docs/engines.md` describes (L3). */
import { etcdLease, etcdStore } from '@nest-cluster/etcd';
import type { ClusterOptions } from '@nest-cluster/core';
import { ClusterTestingModule } from '@nest-cluster/testing';
import { until } from '../../support/until.js';
import { describeEtcd, startEtcd, urlOf } from './etcd-server.js';

/** Starts the cluster, writes an entry, and stops it. Returns the fencing token of its leader. */
async function life(options: ClusterOptions): Promise<number> {
  const cluster = await ClusterTestingModule.start({ module: (node) => ({ imports: [node] }), options });
  try {
    const [node] = cluster.nodes;
    await node?.store.whenReady();
    await node?.store.set('key', 'value');
    return await until('a node leads', () => cluster.leader?.leadership.leader?.token ?? 0);
  } finally {
    await cluster.close();
  }
}

describeEtcd('a cluster that changes its system', () => {
  it('has growing fencing tokens throughout (L3)', async () => {
    const server = await startEtcd();
    const endpoints = [urlOf(server)];
    const etcd = { leadership: etcdLease({ endpoints, leaseMs: 2_000 }), store: etcdStore({ endpoints }) };
    try {
      const tokens = [await life({}), await life(etcd), await life({}), await life(etcd)];
      expect(tokens).toEqual([...new Set(tokens)].sort((one, other) => one - other));
    } finally {
      await server.close();
    }
  });
});
