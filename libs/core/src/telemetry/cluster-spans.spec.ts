/** Spans of two nodes, which share one SDK because they run in one process. */
import { Injectable, Logger, Module, type INestApplicationContext } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { time, until, VIRTUAL } from '../module/virtual-nodes.fixture.js';
import { Board } from '../module/board.fixture.js';
import { ClusterBus } from '../messages/cluster-bus.js';
import { OnClusterMessage } from '../messages/message.decorators.js';
import { LEADER } from '../messages/targets.js';
import { Cluster } from '../membership/cluster.js';
import { ClusterModule } from '../module/cluster.module.js';
import { ClusterCrons } from '../jobs/cluster-crons.js';
import { ClusterCron } from '../jobs/declaring/cron.decorators.js';
import { ClusterEvents } from '../node/events/cluster-events.js';
import { ClusterLeadership } from '../leadership/cluster-leadership.js';
import { LeaderOnly } from '../leadership/leader-only.decorator.js';
import { ClusterLocks } from '../locks/cluster-locks.js';
import { ClusterStore } from '../store/cluster-store.js';
import { registerSdk, removeSdk, spans, type RecordedSpan } from './recorded-spans.fixture.js';
import { traced } from './traced.js';

@Injectable()
class Orders {
  constructor(private readonly bus: ClusterBus) {}

  @OnClusterMessage('count')
  count(): number {
    this.bus.publish('counted', null);
    return 3;
  }

  @OnClusterMessage('counted')
  counted(): void {}

  @OnClusterMessage('fail')
  fail(): never {
    throw Object.assign(new Error('basket:7 is empty'), { code: 'BASKET_EMPTY' });
  }

  @LeaderOnly()
  charge(): void {}

  @ClusterCron('0 0 1 1 *', { name: 'invoices' })
  invoices(): void {}
}

let apps: readonly INestApplicationContext[];

async function start(name: string, board: Set<string>): Promise<INestApplicationContext> {
  const options = { name, size: 2, ...VIRTUAL } as const;
  @Module({ imports: [ClusterModule.forRoot(new Board(board), options)], providers: [Orders] })
  class App {}
  return NestFactory.createApplicationContext(App, { logger: false, abortOnError: false });
}

beforeAll(async () => {
  Logger.overrideLogger(false);
  const board = new Set<string>();
  apps = await Promise.all([start('a', board), start('b', board)]);
  await until(() => apps.every((app) => app.get(Cluster).state === 'green'), 'both are green');
}, 60_000);
beforeEach(registerSdk);
afterEach(removeSdk);
afterAll(() => Promise.all(apps.map((app) => time.finish(app.close()))));

async function ended(name: string, count = 1): Promise<readonly RecordedSpan[]> {
  const found = () => spans.filter((span) => span.name === name);
  await until(() => found().length >= count, `${count} spans with the name ${name}`);
  return found();
}

async function endedOnce(name: string): Promise<RecordedSpan> {
  const [span, ...more] = await ended(name);
  if (span === undefined || more.length > 0)
    throw new Error(`${more.length + 1} spans have the name ${name}`);
  return span;
}

const bus = () => apps[0]?.get(ClusterBus) ?? fail();
const leader = () => apps.find((app) => app.get(ClusterLeadership).isLeader()) ?? fail();
const fail = (): never => {
  throw new Error('there is no such node');
};

describe('messages', () => {
  it('a handler on another node is a child of the request, and the parent of what it sends', async () => {
    await traced('GET /orders', {}, () => bus().request('b', 'count'));
    const request = await endedOnce('request count');
    const handler = await endedOnce('process count');
    const publish = await endedOnce('publish counted');
    const handlers = await ended('process counted', 2);
    expect(request).toMatchObject({ kind: 'PRODUCER', parent: (await endedOnce('GET /orders')).id });
    expect(handler).toMatchObject({ kind: 'CONSUMER', parent: request.id, isParentRemote: true });
    expect(handler.attributes).toEqual({
      'messaging.system': 'nest_cluster',
      'messaging.operation.type': 'process',
      'messaging.operation.name': 'process',
      'messaging.destination.name': 'count',
    });
    expect(publish).toMatchObject({ parent: handler.id, isParentRemote: false });
    expect(handlers.map(({ parent }) => parent)).toEqual([publish.id, publish.id]);
  });

  it('`send`, `ask` and requests to the leader also pass their span on', async () => {
    bus().send('b', 'counted', null);
    expect(await endedOnce('process counted')).toMatchObject({
      parent: (await endedOnce('send counted')).id,
    });
    await bus().ask('count');
    const { id } = await endedOnce('ask count');
    expect((await ended('process count', 2)).map(({ parent }) => parent)).toEqual([id, id]);
    await bus().request(LEADER, 'count');
    const [, , handler] = await ended('process count', 3);
    expect(handler).toMatchObject({ parent: (await endedOnce('request count')).id });
  });

  it('both sides record the code of an error, and not its message', async () => {
    await expect(bus().request('b', 'fail')).rejects.toThrow('basket:7 is empty');
    const codes = spans.map(({ name, attributes }) => [name, attributes['error.type']]);
    expect(codes).toEqual([
      ['process fail', 'BASKET_EMPTY'],
      ['request fail', 'CLUSTER_HANDLER_FAILED'],
    ]);
    expect(JSON.stringify(spans)).not.toContain('basket:7');
  });
});

describe('work that the leader does or decides', () => {
  it('has spans without keys', async () => {
    const app = leader();
    app.get(Orders).charge();
    await app.get(ClusterLeadership).runAsLeader(() => undefined);
    const store = app.get(ClusterStore);
    await store.update<number>('basket:7', (count = 0) => count + 1);
    await expect(store.set('basket:7', 2, { if: 'absent' })).rejects.toThrow('basket:7');
    const { revision } = await store.read('basket:7');
    await store.delete('basket:7', { if: Number(revision) });
    await app.get(ClusterLocks).run('basket:7', () => undefined);
    expect(spans.map(({ name }) => name)).toEqual([
      'leader work Orders.charge',
      'leader work',
      'store update',
      'store set',
      'store delete',
      'lock wait',
      'lock hold',
    ]);
    expect(spans[3]?.attributes).toEqual({ 'error.type': 'CLUSTER_CONDITION_FAILED' });
    expect(JSON.stringify(spans)).not.toContain('basket:7');
  });

  it('a tick of a job has no parent, even if a traced call asked for it', async () => {
    await traced('POST /run', {}, () => leader().get(ClusterCrons).run('invoices'));
    const tick = await endedOnce('cron invoices');
    expect(tick.parent).toBeUndefined();
    expect(tick.attributes['nest_cluster.tick']).toMatch(/^invoices@\d{4}-/u);
  });

  it('an attempt that has ended names its trace', async () => {
    const ended = jest.fn();
    leader()
      .get(ClusterEvents)
      .subscribe('cronEnded', ({ run }) => ended(run.traceId));
    await leader().get(ClusterCrons).run('invoices');
    await until(() => ended.mock.calls.length > 0, 'an attempt has ended');
    expect(ended).toHaveBeenLastCalledWith(expect.stringMatching(/^(?!0+$)[\da-f]{32}$/u));
  });
});
