/** The lines in the log about events that no leader got, and about a clean-up that nothing waits for. */
import { Injectable, type Type } from '@nestjs/common';
import {
  ClusterBus,
  LeaderOnly,
  OnElectionLost,
  OnGroupJoined,
  OnLeadershipLost,
  OnNodeUp,
  OnStoreDeleted,
  OnStoreWritten,
} from '@nest-cluster/core';
import { ClusterTestingModule, type TestNode } from '@nest-cluster/testing';
import { Shipping } from '../../docs/printed/reconcile.js';
import { Warehouse } from '../../docs/services.js';

let cluster: ClusterTestingModule;
let lines: string[];
let shipped: Set<string>;
afterEach(() => cluster.close());

async function start(backend: 'mesh' | 'engine', ...providers: Type[]): Promise<void> {
  [lines, shipped] = [[], new Set()];
  const note = (line: unknown): void => void lines.push(String(line));
  const warehouse = { provide: Warehouse, useValue: { shipOnce: (key: string) => shipped.add(key) } };
  cluster = await ClusterTestingModule.start({
    time: 'virtual',
    seed: 1,
    backend,
    logger: { log: () => undefined, warn: note, error: note },
    module: (node) => ({ imports: [node], providers: [...providers, warehouse] }),
  });
}
const listNamed = (text: string): string[] =>
  lines.filter((line) => line.includes(text)).map((line) => line.split(' ')[0]!);
const listSkipped = (): string[] => listNamed('has skipped').sort();

async function handOver(): Promise<void> {
  const { token } = cluster.leader!.leadership;
  cluster.leader!.leadership.stepDown();
  await cluster.eventually('a new term begins', () => (cluster.leader?.leadership.token ?? 0) > token);
}

@Injectable()
class Listeners {
  @OnStoreWritten('order:*')
  @OnStoreDeleted('order:*')
  @LeaderOnly()
  orders(): void {}

  @OnStoreWritten('order:*')
  @LeaderOnly('billing')
  bills(): void {}

  @OnStoreWritten('user:*')
  @LeaderOnly()
  users(): void {}

  @OnStoreWritten('order:*')
  everywhere(): void {}

  @OnGroupJoined('room')
  @LeaderOnly()
  joined(): void {}
}

describe.each(['mesh', 'engine'] as const)('on the %s', (backend) => {
  it('names the handlers that skipped events in a gap, which the listener of the guide makes up for', async () => {
    await start(backend, Listeners, Shipping);
    await cluster.advance(5_000);
    const leader = cluster.leader!;
    const others = cluster.nodes.filter((node) => node !== leader);
    const billing = cluster.nodes.find((node) => node.leadership.election('billing').isLeader());
    cluster.split(
      [leader.name],
      others.map(({ name }) => name),
    );
    await cluster.finish(others[0]!.store.set('order:1', 1));
    await cluster.finish(others[0]!.store.set('order:2', 2));
    await cluster.finish(others[0]!.store.delete('order:2'));
    others[0]!.get(ClusterBus).join('room');
    expect([shipped.size, listSkipped()]).toEqual([0, []]);
    await cluster.advance(15_000);
    expect(listSkipped()).toEqual([
      ...(billing === leader ? ['Listeners.bills()'] : []),
      'Listeners.joined()',
      'Listeners.orders()',
    ]);
    expect([...shipped]).toEqual(['order:1']);
    expect(
      others.flatMap((node) => node.cluster.warnings).filter(({ message }) => message.includes('Listeners')),
    ).toEqual([]);
  });

  it('logs once for a handler, and not for a skip that is older than 20 s', async () => {
    await start(backend, Listeners);
    await cluster.finish(cluster.leader!.store.set('order:1', 1));
    await cluster.advance(21_000);
    await handOver();
    expect(listNamed('orders()')).toEqual([]);
    const leaders = new Set<TestNode>();
    for (let term = 0; term < 5; term++) {
      await cluster.finish(cluster.leader!.store.set('order:1', term));
      await cluster.advance(3_000);
      await handOver();
      leaders.add(cluster.leader!);
    }
    expect(listNamed('orders()')).toHaveLength(leaders.size);
  });

  it('does not count the replay of any kind of entry at a start', async () => {
    await start(backend, Listeners);
    const { store } = cluster.leader!;
    await cluster.finish(store.set('order:plain', 1));
    await cluster.finish(store.set('order:conditional', 1, { if: 'absent' }));
    await cluster.finish(store.set('order:ephemeral', 1, { lifetime: 'node' }));
    await cluster.advance(21_000);
    const restarted = cluster.nodes.find((node) => node !== cluster.leader)!;
    await restarted.stop();
    await restarted.start();
    await cluster.advance(4_000);
    await cluster.leader!.stop();
    await cluster.eventually('the new node leads', () => cluster.leader === restarted, 5_000);
    expect(listSkipped()).toEqual([]);
  });
});

it('names a leader-only handler of nodeUp at a cold start', async () => {
  @Injectable()
  class Greeter {
    @OnNodeUp()
    @LeaderOnly()
    welcome(): void {}
  }
  await start('mesh', Greeter);
  expect(listSkipped()).toEqual(['Greeter.welcome()']);
});

it('names the handlers of a loss that still run when their node has closed', async () => {
  @Injectable()
  class Feed {
    @OnLeadershipLost()
    save(): Promise<void> {
      return new Promise(() => undefined);
    }

    @OnElectionLost('feed')
    saveFeed(): Promise<void> {
      return new Promise(() => undefined);
    }

    @OnLeadershipLost()
    @OnElectionLost()
    async endsAtOnce(): Promise<void> {}
  }
  await start('engine', Feed);
  const leader = cluster.leader!;
  await cluster.eventually('it leads the election', () => leader.leadership.election('feed').isLeader());
  const since = cluster.now;
  await leader.stop();
  expect(cluster.now - since).toBeLessThan(1_000);
  expect(listNamed('at the end of @OnLeadershipAcquired()')).toEqual(['Feed.save()', 'Feed.saveFeed()']);
});
