import { Injectable } from '@nestjs/common';
import { ClusterStore, OnStoreReady } from '@nest-cluster/core';
import { ClusterTestingModule, type TestNode } from '@nest-cluster/testing';

@Injectable()
class Settings {
  readonly seen: unknown[] = [];

  constructor(private readonly store: ClusterStore) {}

  @OnStoreReady()
  read(): void {
    this.seen.push(this.store.peek('settings') ?? 'missing');
  }
}

describe('S7: a ready store has the conditional entries', () => {
  let cluster: ClusterTestingModule;

  const save = (value: string): Promise<unknown> =>
    cluster.finish((cluster.leader as TestNode).store.update('settings', () => value));
  const listFollowers = () =>
    cluster.nodes.filter((node) => !node.isLeader) as [TestNode, TestNode, ...TestNode[]];

  async function start(disks: boolean, nodes = 3): Promise<void> {
    cluster = await ClusterTestingModule.start({
      seed: 1,
      disks,
      nodes,
      module: (node) => ({ imports: [node], providers: [Settings] }),
    });
    await save('first');
  }

  async function readAtStart(node: TestNode): Promise<unknown[]> {
    await node.start();
    await cluster.eventually('the store is ready', () => node.store.ready);
    return node.get(Settings).seen;
  }

  function cutOff(...nodes: TestNode[]): void {
    const names = nodes.map(({ name }) => name);
    cluster.split(
      names,
      cluster.nodes.map(({ name }) => name).filter((name) => !names.includes(name)),
    );
  }

  afterEach(() => cluster.close());

  it.each([false, true])('in a rolling restart (disks: %s)', async (disks) => {
    await start(disks);
    for (const node of cluster.nodes) {
      await node.stop();
      await cluster.settled();
      await save(node.name);
      expect(await readAtStart(node)).toEqual([node.name]);
      await cluster.advance(3_000);
    }
  });

  it.each(['edited', 'missing'])(
    'after a stop of all nodes, if one disk does not know that the entry is %s',
    async (value) => {
      await start(true);
      await listFollowers()[0].stop();
      if (value === 'edited') await save(value);
      else await cluster.finish((cluster.leader as TestNode).store.delete('settings'));
      await cluster.restart();
      expect(cluster.nodes.flatMap((node) => node.get(Settings).seen)).toEqual([value, value, value]);
    },
  );

  it('on the smaller side of a partition, and follows the leader afterwards', async () => {
    await start(false, 5);
    const [node, neighbour] = listFollowers();
    await node.stop();
    cutOff(node, neighbour);
    await cluster.advance(10_000);
    await save('second');
    expect(await readAtStart(node)).toEqual(['first']);
    cluster.heal();
    await cluster.eventually('it has the later value', () => node.store.peek('settings') === 'second');
  });

  it('or waits for a leader and says so, if its disk is known to be outdated', async () => {
    await start(true, 5);
    const [node, neighbour] = listFollowers();
    await node.stop();
    await save('second');
    await cluster.advance(1_000);
    cutOff(node, neighbour);
    await cluster.advance(10_000);
    await node.start();
    await expect(cluster.finish(node.store.whenReady(40_000))).rejects.toThrow(
      'lacks the latest conditional entries',
    );
    cluster.heal();
    expect(await readAtStart(node)).toEqual(['second']);
  });
});
