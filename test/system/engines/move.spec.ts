/** Moves a cluster to an engine and back, as `docs/deploy/engines.md` describes (L3). */
import { text } from 'node:stream/consumers';
import { etcdLease, etcdStore } from '@nest-cluster/etcd';
import type { ClusterOptions } from '@nest-cluster/core';
import { ClusterTestingModule, type TestNode } from '@nest-cluster/testing';
import { until } from '../../support/until.js';
import { expectSample, SAMPLE_ITEMS, sourceOf, writeSample } from '../../support/backup-sample.js';
import { describeEngines } from './engines.js';
import { Scope } from './nodes.js';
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

describeEngines((engine) => {
  const scope = Scope.ofEachTest();
  const start = async (options: ClusterOptions): Promise<TestNode> =>
    scope
      .own(
        await ClusterTestingModule.start({ nodes: ['a'], module: (node) => ({ imports: [node] }), options }),
      )
      .node('a');

  it('takes the data of the nodes, and gives it back (R8)', async () => {
    const { store } = engine.optionsAt([scope.own(await engine.start()).port]);
    const [before, inEngine, after] = await Promise.all([start({}), start({ store }), start({})]);
    await writeSample(before, Date.now());
    const source = sourceOf(await text(before.store.export()));
    expect(await inEngine.store.import(source)).toMatchObject({ written: SAMPLE_ITEMS });
    expect(await inEngine.store.import(source)).toMatchObject({ kept: SAMPLE_ITEMS });
    await inEngine.store.set('count', 0);
    await inEngine.store.import(source, { existing: 'replace' });
    await inEngine.stop();
    await inEngine.start();
    await inEngine.store.whenReady();
    await expectSample(inEngine, Date.now());
    await after.store.import(sourceOf(await text(inEngine.store.export())));
    await expectSample(after, Date.now());
    expect(await after.store.update<number>('count', (count = 0) => count + 1)).toBe(8);

    await after.store.set('nest-cluster:reserved:x', 1);
    await expect(inEngine.store.import(sourceOf(await text(after.store.export())))).rejects.toThrow(
      'nothing was imported',
    );
  });
});
