import { ClusterTestingModule, type TestNode } from '@nest-cluster/testing';

let cluster: ClusterTestingModule;
afterEach(() => cluster.close());

it('S5: the nodes of a mesh tell an expired conditional entry from a deleted one, also after a cut', async () => {
  cluster = await ClusterTestingModule.start({ seed: 1, module: (node) => ({ imports: [node] }) });
  const reasons = cluster.nodes.map(({ store }) => {
    const byKey: Record<string, string> = {};
    store.subscribe('*', (event) => event.type === 'storeDeleted' && (byKey[event.key] = event.reason));
    return byKey;
  });
  const { store, name } = cluster.leader as TestNode;
  const [near, far] = cluster.nodes.filter(({ isLeader }) => !isLeader) as [TestNode, TestNode];
  for (const [key, ttl] of Object.entries({ lapsed: 2_000, justInTime: 500, early: 600_000 }))
    await store.set(key, true, { ttl, if: 'absent' });
  await store.set('moved', 1, { ttl: 2_000 });
  await store.update('moved', () => 2, { keepTtl: true });
  await store.delete('justInTime');
  await cluster.advance(100);
  cluster.split([name, near.name], [far.name]);
  await cluster.finish(store.delete('early'));
  await cluster.advance(20_000);
  cluster.heal();
  await cluster.eventually('all entries are gone', () => far.store.size === 0);
  await cluster.advance(100);
  expect(reasons).toEqual(
    Array(3).fill({ lapsed: 'expired', moved: 'expired', justInTime: 'deleted', early: 'deleted' }),
  );
});
