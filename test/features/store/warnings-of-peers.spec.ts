/** Warnings whose cause lies with another node (N7). */
import { ClusterBus, keyOf, LEADER } from '@nest-cluster/core';
import { MemoryDisk } from '@nest-cluster/core/internal';
import { ClusterTestingModule, type TestNode } from '@nest-cluster/testing';

let cluster: ClusterTestingModule;

const listCodes = (node: TestNode): string[] => node.cluster.warnings.map(({ code }) => code);
const listFollowers = () => cluster.nodes.filter(({ isLeader }) => !isLeader) as [TestNode, TestNode];

afterEach(() => cluster.close());

it('ends the warning about a data port when its node is gone', async () => {
  cluster = await ClusterTestingModule.start({ time: 'virtual', module: (node) => ({ imports: [node] }) });
  const [first, pod] = listFollowers();
  const isWarning = (): boolean => listCodes(first).includes('CLUSTER_DATA_PORT_UNREACHABLE');
  await pod.stop();
  cluster.split([first.name], [pod.name]);
  await pod.start();
  await cluster.advance(25_000);
  expect(isWarning()).toBe(true);
  await pod.stop();
  await cluster.eventually('the warning has ended', () => !isWarning());
});

it('warns on a node whose writes fail because of the disks of the others', async () => {
  const disks: MemoryDisk[] = [];
  const openDisk = (): MemoryDisk => {
    const disk = new MemoryDisk({ after: (_ms, act) => (queueMicrotask(act), () => undefined) });
    disks.push(disk);
    return disk;
  };
  cluster = await ClusterTestingModule.start({
    time: 'virtual',
    options: { store: { disk: { openDisk } } },
    module: (node) => ({ imports: [node] }),
  });
  for (const disk of disks.slice(1)) disk.failure = new Error('no space left on device');
  for (let round = 0; round < 4; round++)
    await cluster.finish(Promise.allSettled(cluster.nodes.map(({ store }) => store.set('price', round))));
  expect(cluster.nodes.map(listCodes)).toContainEqual(['CLUSTER_CALLS_FAILING']);
});

it.each(['role', 'name', 'key'] as const)('warns on a node whose requests by %s keep failing', async (by) => {
  cluster = await ClusterTestingModule.start({
    time: 'virtual',
    backend: 'engine',
    module: (node) => ({ imports: [node] }),
  });
  const [caller] = listFollowers();
  cluster.leader
    ?.get(ClusterBus)
    .handle('price', ({ body }) => body ?? new Promise(() => undefined), { concurrency: 10 });
  await cluster.advance(1_000);
  const target = { role: LEADER, name: cluster.leader?.name ?? '', key: keyOf('a') } as const;
  const ask = (body?: number) =>
    cluster.finish(
      caller
        .get(ClusterBus)
        .request(target[by], 'price', body)
        .catch(() => undefined),
    );
  await ask();
  await ask();
  expect(listCodes(caller)).toEqual([]);
  await ask();
  expect(listCodes(caller)).toEqual(['CLUSTER_CALLS_FAILING']);
  await ask(1);
  expect(listCodes(caller)).toEqual([]);
});
