import { Injectable } from '@nestjs/common';
import { LazyModuleLoader } from '@nestjs/core';
import {
  ClusterBus,
  ClusterLeadership,
  ClusterStore,
  LeaderOnly,
  OnGroupJoined,
  OnGroupLeft,
  OnLeaderChanged,
  OnNodeDown,
  OnNodeUp,
  OnStoreDeleted,
  OnStoreReady,
  OnStoreWritten,
  type ClusterEvent,
} from '@nest-cluster/core';
import type { TestNode } from '@nest-cluster/testing';
import { BACKENDS, stage } from './leader-work.fixture.js';
import { unwrapLeadership } from '@nest-cluster/core/internal';

let seen: string[];
let callMs: number;
beforeEach(() => void ([seen, callMs] = [[], 0]));

const describeEvent = (event: ClusterEvent): string =>
  event.type === 'storeWritten'
    ? `${event.key}=${String(event.value)}`
    : event.type === 'storeDeleted'
      ? `${event.key} deleted`
      : 'group' in event
        ? `${event.type} ${String(event.metadata)}`
        : `${event.type} ${'node' in event && typeof event.node === 'object' ? event.node.name : ''}`;

@Injectable()
class Orders {
  @OnStoreWritten('order:*')
  @OnStoreDeleted('order:*')
  @LeaderOnly()
  async ship(event: ClusterEvent): Promise<void> {
    if (callMs > 0) await stage.sleep(callMs);
    seen.push(describeEvent(event));
  }
}

const write = (node: TestNode, from: number, to: number): Promise<unknown> =>
  stage.cluster.finish(
    Promise.all(listOrders(from, to).map((_, at) => node.store.set(`order:${from + at}`, 1))),
  );
const listOrders = (from: number, to: number): string[] =>
  Array.from({ length: to - from }, (_, at) => `order:${from + at}=1`);

describe.each(BACKENDS)('L11: a leader-only listener on the %s', (backend) => {
  it('gets each change once and in order while the leader stays', async () => {
    const cluster = await stage.start([Orders], { backend });
    const { store } = stage.followers[0]!;
    callMs = 3_000;
    await cluster.finish(store.set('order:1', 1));
    await cluster.finish(store.set('other', 1));
    await cluster.finish(store.set('order:1', 2));
    await cluster.finish(store.delete('order:1'));
    await cluster.finish(store.set('order:2', 3, { if: 'absent' }));
    await cluster.finish(store.set('order:3', 4, { lifetime: 'node' }));
    await cluster.advance(90_000);
    cluster.leader!.leadership.stepDown();
    await cluster.advance(30_000);
    expect(seen).toEqual(['order:1=1', 'order:1=2', 'order:1 deleted', 'order:2=3', 'order:3=4']);
    expect(stage.lines).toEqual([]);
  });

  it('keeps its backlog through a deploy that replaces each node, and repeats nothing', async () => {
    const cluster = await stage.start([Orders], { backend });
    callMs = 1_000;
    await write(cluster.leader!, 0, 100);
    for (const node of [...stage.followers, cluster.leader!]) await stage.replace(node);
    expect(seen.length).toBeLessThan(90);
    await cluster.advance(110_000);
    expect(seen.toSorted()).toEqual(listOrders(0, 100).sort());
  });

  it.each([{}, { lifetime: 'node' }] as const)(
    'gets what nodes write with %j while they copy the store',
    async (options) => {
      let count: number | undefined;
      @Injectable()
      class Seeds {
        constructor(private readonly store: ClusterStore) {}

        onApplicationBootstrap(): void {
          if (count !== undefined) void this.store.set(`order:${count++}`, 1, options);
        }
      }
      const cluster = await stage.start([Seeds, Orders], { backend });
      if (backend === 'engine')
        cluster.engine.fault = ({ part, type }) => ({
          delayMs: part === 'store' && type === 'list' ? 500 : 1,
        });
      count = 0;
      await cluster.restart();
      await cluster.advance(30_000);
      await stage.replace(stage.followers[0]!);
      await cluster.advance(30_000);
      cluster.leader!.leadership.stepDown();
      await cluster.advance(30_000);
      expect(seen.filter((line) => !line.endsWith('deleted')).sort()).toEqual(listOrders(0, 4));
    },
  );

  it('gets the changes that only a stopping node has seen', async () => {
    const cluster = await stage.start([Orders], { backend, nodes: backend === 'mesh' ? 3 : 2 });
    const [leader, others] = [cluster.leader!, stage.followers];
    callMs = 2_000;
    await write(leader, 0, 40);
    for (const node of others) await stage.replace(node);
    await leader.stop();
    await cluster.advance(90_000);
    expect(seen.toSorted()).toEqual(listOrders(0, 40).sort());
  });

  it('gets the changes of a gap on a leader that started after them', async () => {
    const cluster = await stage.start([Orders], { backend });
    const [witness, late] = stage.followers as [TestNode, TestNode];
    const first = cluster.leader!;
    callMs = 3_600_000;
    await write(witness, 0, 5);
    await stage.replace(late);
    unwrapLeadership(witness.leadership).standBack(true);
    stage.cutOff(first);
    callMs = 0;
    await cluster.eventually('the new node leads', () => late.isLeader);
    await cluster.advance(3_000);
    expect(seen.toSorted()).toEqual(listOrders(1, 5));
    // Nobody can tell whether the call of the first one has ended its leader (L19).
    await cluster.advance(20_000);
    expect(seen.toSorted()).toEqual(listOrders(0, 5));
  });

  it('gets nothing again from a follower that was cut off, or from a restart of all nodes', async () => {
    const cluster = await stage.start([Orders], { backend, disks: backend === 'mesh' });
    await cluster.advance(20_000);
    const follower = stage.followers[0]!;
    stage.cutOff(follower);
    await write(cluster.leader!, 0, 5);
    await cluster.advance(120_000);
    cluster.heal();
    await cluster.advance(30_000);
    for (const node of cluster.nodes) unwrapLeadership(node.leadership).standBack(node !== follower);
    await cluster.eventually('it leads', () => follower.isLeader);
    await cluster.advance(5_000);
    await cluster.restart();
    await cluster.advance(30_000);
    expect(seen).toEqual(listOrders(0, 5));
  });

  it('repeats a call that has stopped on its signal, but none that has failed by itself', async () => {
    @Injectable()
    class Careful {
      constructor(private readonly leadership: ClusterLeadership) {}

      @OnStoreWritten()
      @LeaderOnly({ otherwise: 'skip' })
      async ship({ key }: { key: string }): Promise<void> {
        seen.push(`${key} begun`);
        if (key === 'bad') throw new Error('no such order');
        await stage.sleep(1_000);
        if (!this.leadership.signal.aborted) seen.push(`${key} done`);
      }
    }
    const cluster = await stage.start([Careful], { backend });
    for (const key of ['bad', 'good']) await cluster.finish(cluster.leader!.store.set(key, 1));
    await cluster.advance(500);
    cluster.leader!.leadership.stepDown();
    await cluster.advance(10_000);
    expect(seen).toEqual(['bad begun', 'good begun', 'good begun', 'good done']);
    expect(stage.lines).toEqual([expect.stringMatching(/Careful.ship.*no such order/)]);
  });

  it('gets the nodes and the members of groups between two leaders, and none from the start of a node', async () => {
    @Injectable()
    class Members {
      @OnNodeUp()
      @OnNodeDown()
      @OnGroupJoined('room')
      @OnGroupLeft('room')
      @LeaderOnly()
      note(event: ClusterEvent): void {
        seen.push(describeEvent(event));
      }
    }
    const cluster = await stage.start([Members], { backend });
    await cluster.advance(5_000);
    const [stays, restarts] = stage.followers as [TestNode, TestNode];
    seen = [];
    stays.get(ClusterBus).join('room', 'ada');
    await cluster.advance(1_000);
    for (const node of cluster.nodes) unwrapLeadership(node.leadership).standBack(true);
    const leave = stays.get(ClusterBus).join('room', 'bob');
    await cluster.advance(1_000);
    leave();
    await stage.replace(restarts);
    await cluster.eventually('the new node leads', () => restarts.isLeader);
    await cluster.advance(5_000);
    expect(seen.toSorted()).toEqual([
      'groupJoined ada',
      'groupLeft bob',
      `nodeDown ${restarts.name}`,
      `nodeUp ${restarts.name}`,
    ]);
  });
});

it('L11: a listener gets the end of a node that its leader never knew, however late another node sees it', async () => {
  @Injectable()
  class Members {
    @OnNodeDown()
    @OnGroupLeft('room')
    @LeaderOnly()
    note(event: ClusterEvent): void {
      seen.push(describeEvent(event));
    }
  }
  const cluster = await stage.start([Members], { backend: 'engine' });
  const { engine, leader } = cluster;
  const [witness, gone] = stage.followers as [TestNode, TestNode];
  gone.get(ClusterBus).join('room', 'ada');
  unwrapLeadership(witness.leadership).standBack(true);
  await cluster.advance(1_000);
  engine.isAvailable = false;
  await Promise.all([leader!.stop(), gone.stop()]);
  await cluster.advance(30_000);
  engine.isAvailable = true;
  stage.cutOff(witness);
  await leader!.start();
  await cluster.advance(30_000);
  cluster.heal();
  await cluster.advance(60_000);
  expect(seen.filter((line) => line !== `nodeDown ${leader!.name}`).sort()).toEqual([
    'groupLeft ada',
    `nodeDown ${gone.name}`,
  ]);
});

it('L11: a listener gets a change that a leader in maintenance mode has seen too', async () => {
  const env = jest.replaceProperty(process, 'env', { ...process.env, CLUSTER_HOLD_WORK: 'true' });
  const cluster = await stage.start([Orders], { backend: 'engine', nodes: 2 });
  await cluster.advance(30_000);
  env.restore();
  const [worker, holder] = cluster.nodes as [TestNode, TestNode];
  await stage.replace(worker);
  unwrapLeadership(worker.leadership).standBack(true);
  await cluster.eventually('the other node leads', () => worker.leadership.leader?.name === holder.name);
  await cluster.advance(15_000);
  await write(worker, 0, 1);
  await cluster.advance(5_000);
  expect(seen).toEqual([]);
  unwrapLeadership(worker.leadership).standBack(false);
  await cluster.advance(90_000);
  expect(seen).toEqual(['order:0=1']);
});

it('L11: a listener of the view of a node gets only what holds when that node begins to lead', async () => {
  @Injectable()
  class Watch {
    @OnLeaderChanged()
    @LeaderOnly()
    note({ leader }: { leader: { name: string } | null }): void {
      seen.push(String(leader?.name));
    }
  }
  const cluster = await stage.start([Watch]);
  const first = cluster.leader!;
  await first.stop();
  await cluster.advance(5_000);
  expect(seen).toEqual([first.name, cluster.leader!.name]);
});

it('L11: a deploy that renames a listener repeats none of the events before its first term', async () => {
  let type = Orders;
  const cluster = await stage.start(() => [type], { backend: 'engine', nodes: 2 });
  type = class Shipping extends Orders {};
  await stage.replace(stage.followers[0]!);
  await write(cluster.leader!, 0, 5);
  await cluster.advance(1_000);
  await cluster.leader!.stop();
  await cluster.advance(10_000);
  await write(cluster.leader!, 5, 6);
  await cluster.advance(1_000);
  expect(seen).toEqual(listOrders(0, 6));
});

it('L11: the last node empties its backlog before it stops, and names what is left', async () => {
  const cluster = await stage.start([Orders], { nodes: 1 });
  callMs = 1_100;
  await write(cluster.leader!, 0, 8);
  await cluster.leader!.stop();
  expect([seen, stage.lines]).toEqual([
    listOrders(0, 5),
    [expect.stringContaining('Orders.ship() loses 3 unfinished')],
  ]);
});

it.each([
  ['any', () => undefined],
  ['a leader-only', LeaderOnly()],
])('S6: the full queue of %s listener sheds the writes of keys that are gone', async (_kind, Only) => {
  let open = (): void => undefined;
  const gate = new Promise<void>((resolve) => (open = resolve));
  class Slow {
    @OnStoreWritten()
    @(Only as MethodDecorator)
    async note({ key }: { key: string }): Promise<void> {
      await gate;
      seen.push(key);
    }
  }
  const cluster = await stage.start([Slow], { nodes: 1 });
  const { store } = cluster.leader!;
  for (let round = 0; round < 60; round++) {
    await cluster.finish(
      Promise.all(listOrders(0, 1_000).map((key) => store.set(key + round, 1, { ttl: 100 }))),
    );
    await cluster.advance(200);
  }
  await cluster.finish(store.set('lasting', 1));
  open();
  await cluster.eventually('the queue is empty', () => seen.at(-1) === 'lasting');
  expect(seen.length).toBeLessThan(32_000);
  expect(stage.lines).toEqual([expect.stringContaining('is too slow')]);
});

it('L11: a listener of a module that loads during a term begins at once', async () => {
  const cluster = await stage.start([], { nodes: 1 });
  const node = cluster.leader!;
  await node.get(LazyModuleLoader).load(() => ({ module: class Lazy {}, providers: [Orders] }));
  await cluster.advance(100);
  await write(node, 0, 1);
  await cluster.advance(100);
  expect(seen).toEqual(listOrders(0, 1));
});

describe.each(BACKENDS)('S6: any listener on the %s', (backend) => {
  it('can read the store in the replay of a start, which ends before the store is reported ready', async () => {
    @Injectable()
    class Index {
      readonly keys = new Map<string, unknown>();
      readonly sizes: number[] = [];

      constructor(private readonly store: ClusterStore) {}

      onApplicationBootstrap(): void {
        void this.store.whenReady().then(() => this.noteSize());
      }

      @OnStoreWritten('order:*')
      add({ key }: { key: string }): void {
        this.keys.set(key, this.store.peek('order:0'));
      }

      @OnStoreReady()
      noteSize(): void {
        this.sizes.push(this.keys.size);
      }
    }
    const cluster = await stage.start([Index], { backend });
    for (let from = 0; from < 12_000; from += 1_000) await write(cluster.leader!, from, from + 1_000);
    const node = stage.followers[0]!;
    await stage.replace(node);
    await cluster.advance(1_000);
    expect([node.get(Index).sizes, new Set(node.get(Index).keys.values())]).toEqual([
      [12_000, 12_000],
      new Set([1]),
    ]);
  });
});

it('S6: a slow listener loses neither a key of its pattern to other keys, nor the latest value of a key', async () => {
  const values = new Map<string, unknown>();
  let open = (): void => undefined;
  const gate = new Promise<void>((resolve) => (open = resolve));
  @Injectable()
  class Slow {
    @OnStoreWritten('flag:*')
    async flag({ value }: { value: unknown }): Promise<void> {
      await gate;
      seen.push(String(value));
    }

    @OnStoreWritten('order:*')
    async order({ key, value }: { key: string; value: unknown }): Promise<void> {
      await gate;
      values.set(key, value);
    }
  }
  const cluster = await stage.start([Slow], { nodes: 1 });
  const node = cluster.leader!;
  await cluster.finish(node.store.set('flag:a', 0));
  for (let from = 0; from < 12_000; from += 1_000) await write(node, from, from + 1_000);
  for (const value of [1, 2, 3])
    for (const key of ['flag:a', 'order:11999']) await cluster.finish(node.store.set(key, value));
  open();
  await cluster.eventually('the queue is empty', () => values.get('order:11999') === 3);
  expect([seen, values.size]).toEqual([['0', '1', '2', '3'], 12_000]);
});
