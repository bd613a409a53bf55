/** Plain entries of whole applications across a stop of all nodes, in virtual time. */
import type { ClusterOptions } from '@nest-cluster/core';
import { MemoryDisk, type Disk } from '@nest-cluster/core/internal';
import { ClusterTestingModule } from '@nest-cluster/testing';

const NAMES = ['node-1', 'node-2', 'node-3'];
const discover = () => Promise.resolve([1, 2, 3].map((host) => `127.0.0.${host}:20001`));

describe.each<[string, ClusterOptions]>([
  ['listed', {}],
  ['named', { strategy: { name: 'named', discover, voters: () => NAMES } }],
])('%s voters', (_kind, options) => {
  let cluster: ClusterTestingModule;
  const shown = () => cluster.nodes.map(({ store }) => NAMES.filter((name) => store.peek(name)));
  afterEach(() => cluster.close());

  it('R2: a rolling update adds the disks', async () => {
    let disk: Disk | undefined;
    const store = {
      get disk() {
        const own = disk;
        return own && { openDisk: () => own };
      },
    };
    cluster = await ClusterTestingModule.start({
      seed: 1,
      module: (node) => ({ imports: [node] }),
      options: { ...options, store },
    });
    const disks = NAMES.map(() => new MemoryDisk({ after: atOnce }));
    for (const [index, node] of cluster.nodes.entries()) {
      await cluster.finish(node.store.set(node.name, true));
      await node.stop();
      disk = disks[index];
      await node.start();
      await cluster.eventually('it is green', () => node.cluster.state === 'green');
    }
    await cluster.close();
    for (const [index, node] of cluster.nodes.entries()) {
      disk = disks[index];
      await node.start();
    }
    await cluster.eventually('all are ready', () => cluster.nodes.every((node) => node.store.ready));
    expect(shown()).toEqual([NAMES, NAMES, NAMES]);
  });

  it.each(['node-1', 'node-3'])('P4: a partition still waits, and the choice of %s lasts', async (side) => {
    cluster = await ClusterTestingModule.start({
      seed: 1,
      module: (node) => ({ imports: [node] }),
      disks: true,
      options: { ...options, recovery: 'manual' },
    });
    cluster.split(['node-1', 'node-2'], ['node-3']);
    await cluster.advance(20_000);
    for (const name of ['node-1', 'node-3'])
      await cluster.finish(cluster.node(name).store.set(name, true, { ack: 'local' }));
    cluster.heal();
    await cluster.settled();
    await cluster.restart();
    await cluster.advance(5_000);
    expect(shown()).toEqual([['node-1'], ['node-1'], ['node-3']]);
    const { store } = cluster.node('node-2');
    const waiting = store.partitions().find(({ state }) => state === 'waiting');
    await cluster.finish(store.resolve(waiting?.id ?? '', { choose: 'keep', side }));
    await cluster.restart();
    expect(shown()).toEqual([[side], [side], [side]]);
    await cluster.eventually('all are green', () =>
      cluster.nodes.every((node) => node.cluster.state === 'green'),
    );
  });
});

it('R4: a node does not start with a store that lacks a row', async () => {
  const disk = new MemoryDisk({ after: atOnce });
  const cluster = await ClusterTestingModule.start({
    nodes: 1,
    seed: 1,
    module: (node) => ({ imports: [node] }),
    options: { store: { disk: { openDisk: () => disk } } },
  });
  const node = cluster.node('node-1');
  await cluster.finish(Promise.all(['kept', 'lost'].map((key) => node.store.set(key, true))));
  await node.stop();
  disk.file.store.delete('lost');
  await expect(node.start()).rejects.toThrow('Move the directory aside');
  expect([...disk.file.store.keys()]).toEqual(['kept']);
});

function atOnce(_ms: number, act: () => void): () => void {
  queueMicrotask(act);
  return () => undefined;
}
