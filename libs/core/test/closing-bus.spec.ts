/** Messages and requests between complete applications on loopback, while one of them closes. */
import { Injectable, Logger, Module, type INestApplicationContext } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { Board } from '../src/module/board.fixture.js';
import { Cluster } from '../src/membership/cluster.js';
import { ClusterModule } from '../src/module/cluster.module.js';
import { ClusterBus } from '../src/messages/cluster-bus.js';
import { ClusterMessage } from '../src/messages/cluster-message.js';
import { OnClusterMessage } from '../src/messages/message.decorators.js';
import { keyOf, LEADER } from '../src/messages/targets.js';
import { until } from '../src/support/until.fixture.js';

/** More than a link takes at once. */
const COUNT = 3_000;
const TEXT = 'x'.repeat(1_000);

@Injectable()
class Handlers {
  readonly received: number[] = [];
  runs = 0;

  @OnClusterMessage('news')
  news({ body }: ClusterMessage<{ number: number }>): void {
    this.received.push(body.number);
  }

  @OnClusterMessage('work', { concurrency: 100 })
  work(): number {
    return ++this.runs;
  }
}

jest.setTimeout(90_000);
beforeAll(() => Logger.overrideLogger(false));

describe('an application that closes', () => {
  let apps: INestApplicationContext[] = [];

  async function start(name: string, board: Set<string>): Promise<INestApplicationContext> {
    @Module({
      imports: [
        ClusterModule.forRoot(new Board(board), {
          name,
          thread: 'main',
          size: 3,
          shutdownTimeoutMs: 4_000,
          secret: 'of the test',
          bind: '127.0.0.1',
        }),
      ],
      providers: [Handlers],
    })
    class App {}
    return NestFactory.createApplicationContext(App, { logger: false, abortOnError: false });
  }

  beforeEach(async () => {
    const board = new Set<string>();
    apps = await Promise.all(['a', 'b', 'c'].map((name) => start(name, board)));
    await until(
      () =>
        apps.every(
          (app) => app.get(ClusterBus).handlersOf('work').length === 3 && app.get(Cluster).leader !== null,
        ),
      'all know the handlers and the leader',
    );
  });

  afterEach(() => Promise.all(apps.map((app) => app.close())));

  function split(isFirst: (app: INestApplicationContext) => boolean) {
    const first = apps.find(isFirst);
    if (first === undefined) throw new Error('no such application');
    return { first, others: apps.filter((app) => app !== first) };
  }

  it.each([
    ['close()', (app: INestApplicationContext) => app.close()],
    ['leave()', (app: INestApplicationContext) => app.get(Cluster).leave()],
  ])('B1: delivers what it has published before %s', async (_, end) => {
    const { first, others } = split((app) => app.get(Cluster).self.name === 'a');
    for (let number = 0; number < COUNT; number++)
      first.get(ClusterBus).publish('news', { number, text: TEXT });
    await end(first);
    const all = Array.from({ length: COUNT }, (_, number) => number);
    await until(
      () => others.every((app) => app.get(Handlers).received.length >= COUNT),
      'all messages have arrived',
    );
    expect(others.map((app) => app.get(Handlers).received)).toEqual([all, all]);
  });

  it('B2: rejects its own pending requests with a reason', async () => {
    const { first, others } = split((app) => app.get(Cluster).self.name === 'a');
    const [other] = others;
    const end = other?.get(ClusterBus).handle('stuck', () => new Promise<never>(() => undefined));
    const asked = first.get(ClusterBus).request('b', 'stuck', undefined, { timeoutMs: 60_000 });
    const outcome = asked.catch((error: { code: string }) => error.code);
    await first.close();
    expect(await outcome).toBe('CLUSTER_STOPPED');
    end?.();
  });

  it('N6: rejects a request that waits for a leader, with a reason', async () => {
    const leader = apps[0]?.get(Cluster).leader?.name;
    const [first, other] = apps.filter((app) => app.get(Cluster).self.name !== leader);
    const bus = first?.get(ClusterBus);
    // The request waits until a node leads that handles the topic.
    const end = other?.get(ClusterBus).handle('rare', () => 1);
    await until(() => bus?.handlersOf('rare').length === 1, 'the topic is known');
    const asked = bus?.request(LEADER, 'rare', undefined, { timeoutMs: 60_000 });
    const outcome = asked?.catch((error: { code: string }) => error.code);
    await first?.close();
    expect(await outcome).toBe('CLUSTER_STOPPED');
    end?.();
  });

  it('B3, B4: other nodes answer requests to the leader and to keys', async () => {
    const leader = apps[0]?.get(Cluster).leader?.name;
    const { first, others } = split((app) => app.get(Cluster).self.name === leader);
    const bus = others[0]?.get(ClusterBus);
    if (bus === undefined) throw new Error('no other application');
    const answers: Promise<unknown>[] = [];
    const timer = setInterval(() => {
      const options = { timeoutMs: 20_000 };
      answers.push(bus.request(LEADER, 'work', undefined, options));
      answers.push(bus.request(keyOf(`key ${answers.length}`), 'work', undefined, options));
    }, 1);
    try {
      await until(() => first.get(Handlers).runs > 10, 'requests run');
      await first.close();
      await until(
        () => others.every((app) => ![undefined, leader].includes(app.get(Cluster).leader?.name)),
        'there is another leader',
      );
    } finally {
      clearInterval(timer);
    }
    const errors = (await Promise.allSettled(answers)).filter(({ status }) => status === 'rejected');
    expect(errors).toEqual([]);
    const runs = apps.reduce((sum, app) => sum + app.get(Handlers).runs, 0);
    expect(runs).toBe(answers.length);
  });
});
