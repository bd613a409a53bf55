import { ClusterTestingModule, type TestNode } from '@nest-cluster/testing';

let cluster: ClusterTestingModule;
let leader: TestNode;
let near: TestNode;
let far: TestNode;

beforeEach(async () => {
  cluster = await ClusterTestingModule.start({ seed: 1, nodes: 3, module: (node) => ({ imports: [node] }) });
  leader = cluster.leader as TestNode;
  [near, far] = cluster.nodes.filter((node) => node !== leader) as [TestNode, TestNode];
});
afterEach(() => {
  jest.restoreAllMocks();
  return cluster.close();
});

const waitingAt = ({ store }: TestNode): string =>
  store.partitions().find(({ state }) => state === 'waiting')?.id ?? '';

it('a key that became conditional during a partition is not listed as deleted (P4, K6)', async () => {
  const { store } = leader;
  store.setRecovery('manual');
  for (const key of ['old', 'gone']) await store.set(key, 10);
  await cluster.advance(500);
  cluster.split([far.name], [leader.name, near.name]);
  await cluster.advance(6_000);
  await store.set('new', 10);
  for (const key of ['old', 'new']) await cluster.finish(store.update<number>(key, (count = 0) => count + 1));
  await cluster.finish(store.delete('gone'));
  cluster.heal();
  await cluster.advance(10_000);

  const entries = [{ key: 'gone', value: undefined }];
  const id = waitingAt(leader);
  expect(await cluster.finish(store.partitionChanges(id))).toMatchObject({ here: entries, there: [] });
  expect((await cluster.finish(store.diff(id))).here).toEqual({ keys: ['gone'], total: 1 });
  expect((await cluster.finish(far.store.diff(waitingAt(far)))).sides).toMatchObject([
    { deleted: ['gone'], total: 1 },
  ]);
  await expect(store.resolve(id, { choose: 'keep', side: 'nobody' })).rejects.toThrow(`] and [${far.name}`);
  await cluster.finish(store.resolve(id, { choose: 'keep', side: far.name }));
  await cluster.advance(5_000);
  for (const node of cluster.nodes) {
    expect(node.store.droppedChanges()).toMatchObject([{ total: 1, entries }]);
    expect(['old', 'new', 'gone'].map((key) => node.store.peek(key))).toEqual([11, 11, 10]);
  }
});
