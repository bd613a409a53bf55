/** Groups and entries with `lifetime: 'node'` between complete applications (B6). */
import { Injectable, Module, type INestApplicationContext } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { Board } from '../module/board.fixture.js';
import { Cluster } from '../membership/cluster.js';
import { ClusterModule } from '../module/cluster.module.js';
import { OnStoreDeleted, OnStoreWritten } from '../node/events/handler.decorators.js';
import { ClusterStore } from '../store/cluster-store.js';
import { StoreDeletedEvent, StoreWrittenEvent } from '../store/store-event.js';
import { ClusterBus } from './cluster-bus.js';
import { GroupJoinedEvent, GroupLeftEvent } from './group-event.js';
import { OnGroupJoined, OnGroupLeft } from './message.decorators.js';
import { time, until, VIRTUAL } from '../module/virtual-nodes.fixture.js';

@Injectable()
class Diary {
  readonly received: string[] = [];

  constructor(bus: ClusterBus) {
    // Before the application has started.
    bus.join('early');
  }

  @OnGroupJoined('room:*')
  joined({ group, node, metadata }: GroupJoinedEvent<{ user: string }>): void {
    this.received.push(`${metadata.user} of ${node} joined ${group}`);
  }

  @OnGroupLeft('room:*')
  left({ group, node, metadata }: GroupLeftEvent<{ user: string }>): void {
    this.received.push(`${metadata.user} of ${node} left ${group}`);
  }

  @OnStoreWritten('worker:*')
  written({ key, value }: StoreWrittenEvent): void {
    this.received.push(`${key} is ${JSON.stringify(value)}`);
  }

  @OnStoreDeleted('worker:*')
  deleted({ key }: StoreDeletedEvent): void {
    this.received.push(`${key} is gone`);
  }
}

describe('two applications', () => {
  const running: INestApplicationContext[] = [];
  let one: INestApplicationContext;
  let two: INestApplicationContext;

  async function start(name: string, board: Set<string>): Promise<INestApplicationContext> {
    const cluster = { name, size: 2, ...VIRTUAL } as const;
    @Module({ imports: [ClusterModule.forRoot(new Board(board), cluster)], providers: [Diary] })
    class App {}
    const app = await NestFactory.createApplicationContext(App, { logger: false, abortOnError: false });
    running.push(app);
    return app;
  }

  beforeEach(async () => {
    const board = new Set<string>();
    [one, two] = await Promise.all([start('one', board), start('two', board)]);
    await until(() => running.every((app) => app.get(Cluster).state === 'green'), 'green');
  });

  afterEach(() => Promise.all(running.splice(0).map((app) => time.finish(app.close()))));

  const heard = (app: INestApplicationContext): readonly string[] => app.get(Diary).received;

  it('see the same members of a group, each once, and which ones leave', async () => {
    await until(() => one.get(ClusterBus).members('early').length === 2, 'both are in it');
    const bus = two.get(ClusterBus);
    const leave = bus.join('room:7', { user: 'ada' });
    bus.join('room:7', { user: 'eve' });
    await until(() => one.get(ClusterBus).members('room:7').length === 2, 'both are seen');
    expect(one.get(ClusterBus).members('room:7')).toEqual(bus.members('room:7'));
    expect([...one.get(ClusterBus).groups()].sort()).toEqual(['early', 'room:7']);
    leave();
    leave();
    await until(() => one.get(ClusterBus).members('room:7').length === 1, 'one has left');
    await time.finish(two.close());
    await until(() => one.get(ClusterBus).members('room:7').length === 0, 'the node is gone');
    expect(heard(one)).toEqual([
      'ada of two joined room:7',
      'eve of two joined room:7',
      'ada of two left room:7',
      'eve of two left room:7',
    ]);
  });

  it("read entries of the other node's lifetime, and cannot change them", async () => {
    const [store, other] = [one.get(ClusterStore), two.get(ClusterStore)];
    await other.set('worker:2', { port: 1 }, { lifetime: 'node' });
    expect(await other.get('worker:2')).toEqual({ port: 1 });
    await until(() => store.has('worker:2'), 'it is read elsewhere');
    expect([store.peek('worker:2'), [...store.keys()], store.size]).toEqual([{ port: 1 }, ['worker:2'], 1]);
    await expect(store.set('worker:2', 1)).rejects.toMatchObject({ code: 'CLUSTER_KEY_TAKEN' });
    await expect(store.delete('worker:2')).rejects.toMatchObject({ code: 'CLUSTER_KEY_TAKEN' });
    await store.set('plain', 1);
    await expect(store.set('plain', 1, { lifetime: 'node' })).rejects.toMatchObject({
      code: 'CLUSTER_KEY_TAKEN',
    });
    await time.finish(two.close());
    await until(() => !store.has('worker:2'), 'it is gone');
    expect(heard(one)).toEqual(['worker:2 is {"port":1}', 'worker:2 is gone']);
    await expect(store.set('worker:2', 1, { ack: 'local' })).resolves.toBeUndefined();
  });

  it('explain what is wrong with an invalid member', () => {
    const bus = one.get(ClusterBus);
    expect(() => bus.join('')).toThrow('a group is well-formed text');
    expect(() => bus.join('room', 'x'.repeat(5_000))).toThrow(
      expect.objectContaining({
        code: 'CLUSTER_VALUE_TOO_LARGE',
        message: expect.stringContaining('this is the limit for members of groups') as string,
      }) as Error,
    );
  });

  it('receive left and joined events for the members of a node that was gone for a while', async () => {
    two.get(ClusterBus).join('room:7', { user: 'ada' });
    await until(() => heard(one).length === 1, 'she is seen');
    await time.finish(two.get(Cluster).leave());
    await until(() => heard(one).length === 2, 'she is gone');
    expect(two.get(ClusterBus).members('room:7')).toEqual([]);
    await two.get(Cluster).rejoin();
    await until(() => heard(one).length === 3 && heard(two).length === 3, 'she is back');
    expect(heard(two)).toEqual(heard(one));
  });
});
