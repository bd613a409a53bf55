/** The calls that the application makes of a leader-only method with a timer (L14). */
import { AsyncResource } from 'node:async_hooks';
import { Inject, Injectable, type OnApplicationBootstrap, type Provider } from '@nestjs/common';
import { EventEmitter2, EventEmitterModule, OnEvent } from '@nestjs/event-emitter';
import { Cron, Interval, SchedulerRegistry, Timeout } from '@nestjs/schedule';
import {
  ClusterBus,
  ClusterEvents,
  ClusterLocks,
  LeaderOnly,
  OnClusterMessage,
  OnEveryNode,
  OnNodeDown,
  OnStoreWritten,
  type HandlerFailedEvent,
} from '@nest-cluster/core';
import { ClusterTestingModule, type TestNode } from '@nest-cluster/testing';
import { CronJob } from 'cron';
import { filter, take } from 'rxjs';
import { checkRule, outcomeOf, replaceMethod } from '../store/rules.fixture.js';
import { BACKENDS, stage, VIRTUAL_TIMERS } from './leader-work.fixture.js';
import { unwrapLeadership } from '@nest-cluster/core/internal';

let runs: number;
let work: () => unknown;
const reset = (): void => void ([runs, work] = [0, () => undefined]);

@Injectable()
class Reports {
  @Cron('0 0 29 2 *', { name: 'report' })
  @LeaderOnly()
  async send(): Promise<void> {
    runs++;
    await work();
  }
}

@Injectable()
class Caller {
  constructor(@Inject(Reports) readonly reports: Reports) {}
}

class Refresher extends Caller {
  @OnClusterMessage('refresh')
  refresh(): Promise<void> {
    return this.reports.send();
  }
}

/** Each hears what `notify` does, and returns a function that ends its subscription. */
const SUBSCRIBERS: Record<string, (node: TestNode, listener: () => unknown) => () => void> = {
  'a handler of a published message': (node, listener) => node.get(ClusterBus).handle('order', listener),
  'a subscriber of the store': (node, listener) => node.store.subscribe('order', listener),
  'a subscriber of events': (node, listener) => node.get(ClusterEvents).subscribe('storeWritten', listener),
  'a subscriber of events$ that takes one event': (node, listener) => {
    const written = node.get(ClusterEvents).events$.pipe(filter(({ type }) => type === 'storeWritten'));
    const subscription = written.pipe(take(1)).subscribe(listener);
    return () => subscription.unsubscribe();
  },
};

async function notify(node: TestNode): Promise<void> {
  await node.store.set('order', 1);
  node.get(ClusterBus).publish('order');
}

function listFailures(nodes: readonly TestNode[]): HandlerFailedEvent[] {
  const failures: HandlerFailedEvent[] = [];
  for (const node of nodes)
    node.get(ClusterEvents).subscribe('handlerFailed', (event) => void failures.push(event));
  return failures;
}

const runsEachCall = replaceMethod('RunRequests', 'findCause', () => undefined);

describe.each(BACKENDS)('L14 on the %s', (backend) => {
  async function start(...providers: Provider[]) {
    reset();
    const cluster = await stage.start([VIRTUAL_TIMERS, Reports, ...providers], { backend });
    return { cluster, leader: cluster.leader!, follower: stage.followers[0]! };
  }

  it('a caller gets the end of a long run, or its error, and the run is not repeated', async () => {
    const { cluster, follower } = await start();
    const [failures, since] = [listFailures(cluster.nodes), cluster.now];
    work = () => stage.sleep(40_000).then(() => Promise.reject(new RangeError('no ledger')));
    await expect(cluster.finish(follower.get(Reports).send())).rejects.toMatchObject({
      name: 'RangeError',
      message: 'no ledger',
    });
    expect(cluster.now - since).toBeGreaterThanOrEqual(40_000);
    await cluster.advance(1_000);
    expect([runs, failures, stage.lines]).toEqual([1, [], []]);
  });

  it('a caller gets an error when the leader is lost, and the next leader does not repeat the run', async () => {
    const { cluster, leader, follower } = await start();
    work = () => stage.sleep(60_000);
    const outcome = outcomeOf(follower.get(Reports).send());
    await cluster.advance(1_000);
    stage.cutOff(leader);
    expect(await cluster.finish(outcome)).toBe('CLUSTER_NODE_DOWN');
    await cluster.advance(20_000);
    expect(runs).toBe(1);
  });

  it.each(['nothing awaits', 'has lost its caller'])(
    'the error of a call that %s is reported once',
    async (how) => {
      const { cluster, follower } = await start();
      const failures = listFailures(cluster.nodes);
      work = () => stage.sleep(20_000).then(() => Promise.reject(new Error('no ledger')));
      const call = follower.get(Reports).send();
      if (how === 'has lost its caller')
        await Promise.all([outcomeOf(call), cluster.advance(100).then(() => follower.stop())]);
      await cluster.advance(25_000);
      await new Promise((resolve) => setImmediate(resolve));
      expect(failures).toMatchObject([{ error: { message: 'no ledger' }, handler: 'Reports.send()' }]);
    },
  );

  checkRule(
    'a timer of the registry gives one run for each tick, however late a follower is',
    async () => {
      const { cluster } = await start();
      for (const node of [cluster.leader!, ...stage.followers]) {
        const send = (): void => void node.get(Reports).send();
        node.get(SchedulerRegistry).addInterval('more', setInterval(send, 10_000));
        await cluster.advance(3_000);
      }
      await cluster.advance(29_000);
      expect(runs).toBe(3);
    },
    { 'the leader runs each call': runsEachCall },
  );

  it('a timer that only a follower has runs at each tick, and a bare one on each replica', async () => {
    const { cluster, follower } = await start();
    const job = CronJob.from({
      cronTime: '*/10 * * * * *',
      onTick: () => follower.get(Reports).send(),
      start: true,
    });
    follower.get(SchedulerRegistry).addCronJob('own', job);
    await cluster.advance(31_000);
    expect(runs).toBe(3);
    void job.stop();
    for (const node of cluster.nodes) setTimeout(() => void node.get(Reports).send(), 1_000);
    await cluster.advance(2_000);
    expect(runs).toBe(6);
  });

  checkRule(
    'the ticks of a timer between two leaders give one run',
    async () => {
      class Timer extends Caller {
        @Interval(20_000)
        tick(): Promise<void> {
          return this.reports.send();
        }
      }
      const { cluster } = await start(Timer);
      for (const node of cluster.nodes) unwrapLeadership(node.leadership).standBack(true);
      await cluster.advance(31_000);
      for (const node of cluster.nodes) unwrapLeadership(node.leadership).standBack(false);
      await cluster.advance(15_000);
      expect(runs).toBe(1);
    },
    { 'the leader runs each call': runsEachCall },
  );

  it('a listener gives one run, also for the end of the leader', async () => {
    class Listener extends Caller {
      @OnNodeDown()
      async repair(): Promise<void> {
        await this.reports.send();
      }
    }
    const { cluster, leader } = await start(Listener);
    await leader.stop();
    await cluster.advance(10_000);
    expect(runs).toBe(1);
  });

  it('a listener gives one run for the end of the leader, however slow it is on the next one', async () => {
    let slow: Reports | undefined;
    class Listener extends Caller {
      @OnNodeDown()
      async repair(): Promise<void> {
        if (this.reports === slow) await stage.sleep(20_000);
        await this.reports.send();
      }
    }
    const { cluster, leader, follower } = await start(Listener);
    const other = stage.followers[1]!;
    slow = follower.get(Reports);
    for (const node of cluster.nodes) unwrapLeadership(node.leadership).standBack(true);
    await cluster.advance(1_000);
    await leader.stop();
    await cluster.advance(1_000);
    unwrapLeadership(follower.leadership).standBack(false);
    await cluster.advance(30_000);
    expect(runs).toBe(1);
    await leader.start();
    await cluster.advance(5_000);
    await other.stop();
    await cluster.advance(30_000);
    expect(runs).toBe(2);
  });

  it.each([
    ['intervals', Interval(20_000), Interval(15_000)],
    ['cron jobs', Cron('20 * * * * *'), Cron('15 * * * * *')],
  ])('of two %s, one does not take the place of the other on a new leader', async (_kind, often, nightly) => {
    let [polling, importing]: (Reports | undefined)[] = [];
    let isImported = false;
    class Timers extends Caller {
      @often
      async poll(): Promise<void> {
        if (this.reports !== polling) return;
        polling = undefined;
        await this.reports.send();
      }

      @nightly
      async import(): Promise<void> {
        if (this.reports !== importing) return;
        importing = undefined;
        await stage.sleep(120_000);
        isImported = true;
        await this.reports.send();
      }
    }
    const { cluster, leader, follower } = await start(Timers);
    const reported: boolean[] = [];
    work = () => reported.push(isImported);
    for (const node of cluster.nodes) unwrapLeadership(node.leadership).standBack(true);
    await cluster.advance(3_000);
    [polling, importing] = [leader.get(Reports), follower.get(Reports)];
    await cluster.advance(60_000);
    unwrapLeadership(follower.leadership).standBack(false);
    await cluster.advance(125_000);
    expect(reported).toEqual([false, true]);
  });

  describe('a consumer', () => {
    class Consumer extends Caller {
      /** Like the callback of a socket, it keeps the context in which it was opened. */
      consume: (() => Promise<void>) | undefined;

      protected connect(): void {
        this.consume ??= AsyncResource.bind(() => this.reports.send());
      }
    }
    class Plain extends Consumer {
      @Timeout(1_000)
      async begin(): Promise<void> {
        await stage.sleep(100);
        this.connect();
      }
    }
    class OfLeader extends Consumer {
      @Timeout(1_000)
      @LeaderOnly()
      begin(): void {
        this.connect();
      }
    }
    class Guarded extends Consumer {
      @Interval(1_000)
      check(): void {
        this.begin();
      }

      @LeaderOnly({ otherwise: 'skip' })
      begin(): void {
        this.connect();
      }
    }

    it.each([
      ['a @Timeout()', Plain],
      ['a leader-only @Timeout()', OfLeader],
      ['the leader work of an @Interval()', Guarded],
    ])('that %s has started gets a run for each call on a follower, and waits for it', async (_by, type) => {
      const { cluster, leader } = await start(type);
      await cluster.advance(2_000);
      unwrapLeadership(leader.leadership).standBack(true);
      await cluster.eventually('another node leads', () => (cluster.leader ?? leader) !== leader);
      await cluster.advance(1_000);
      let ended = 0;
      work = () => stage.sleep(1_000).then(() => ended++);
      for (const expected of [1, 2]) {
        await cluster.finish(leader.get<Consumer>(type).consume!());
        expect([runs, ended]).toEqual([expected, expected]);
      }
    });
  });

  it.each([0, 30_000])('a timer under a lock with a waitMs of %i gives one run', async (waitMs) => {
    const { cluster, leader } = await start();
    for (const node of [...stage.followers, leader]) {
      const send = (): Promise<void> =>
        node
          .get(Reports)
          .send()
          .then(() => stage.sleep(2_000));
      const tick = (): void => void outcomeOf(node.get(ClusterLocks).run('report', send, { waitMs }));
      node.get(SchedulerRegistry).addTimeout('locked', setTimeout(tick, 1_000));
      await cluster.advance(300);
    }
    await cluster.advance(10_000);
    expect(runs).toBe(1);
  });

  it('a timer that gets a lock from acquire() on a follower gives one run, and one more after the release', async () => {
    const { cluster, leader } = await start();
    for (const node of [...stage.followers, leader]) {
      const tick = async (): Promise<void> => {
        const lock = await node.get(ClusterLocks).acquire('report', { waitMs: 0 });
        if (lock) await node.get(Reports).send();
        await stage.sleep(2_000);
        await lock?.release();
        await node.get(Reports).send();
      };
      node.get(SchedulerRegistry).addTimeout(
        'locked',
        setTimeout(() => void tick(), 1_000),
      );
      await cluster.advance(300);
    }
    await cluster.advance(10_000);
    expect(runs).toBe(2);
  });

  it('a timer that holds a lock from acquire() gives its run after it has released a second lock', async () => {
    const { cluster, leader } = await start();
    for (const node of [...stage.followers, leader]) {
      const tick = async (): Promise<void> => {
        const lock = await node.get(ClusterLocks).acquire('report', { waitMs: 0 });
        if (!lock) return;
        await (await node.get(ClusterLocks).acquire('ledger', { waitMs: 0 }))?.release();
        await node.get(Reports).send();
        await stage.sleep(2_000);
        await lock.release();
      };
      node.get(SchedulerRegistry).addInterval(
        'locked',
        setInterval(() => void tick(), 10_000),
      );
      await cluster.advance(300);
    }
    await cluster.advance(15_000);
    expect(runs).toBe(1);
  });

  it('a listener whose call passes the leader of another election gives one run', async () => {
    class Listener extends Caller {
      @OnStoreWritten('order')
      hear(): Promise<void> {
        return this.bill();
      }

      @LeaderOnly('billing', { otherwise: 'skip' })
      async bill(): Promise<void> {
        await this.reports.send();
      }
    }
    const { cluster, leader } = await start(Listener);
    unwrapLeadership(leader.leadership.election('billing')).standBack(true);
    await cluster.eventually('a follower leads billing', () =>
      stage.followers.some(({ leadership }) => leadership.election('billing').isLeader()),
    );
    await cluster.finish(leader.store.set('order', 1));
    await cluster.advance(5_000);
    expect(runs).toBe(1);
  });

  it('each of several equal messages gives one run, whether it is published or sent to one node', async () => {
    const { cluster, leader, follower } = await start(Refresher);
    const bus = stage.followers[1]!.get(ClusterBus);
    const senders = [
      () => bus.publish('refresh'),
      () => bus.send(leader.name, 'refresh'),
      () => bus.send(follower.name, 'refresh'),
      () => follower.get(ClusterBus).send(follower.name, 'refresh'),
      () => void bus.request(follower.name, 'refresh'),
      () => bus.publish('refresh', undefined, { self: false }),
    ];
    for (const [index, send] of senders.entries()) {
      send();
      await cluster.advance(1_000);
      expect(runs).toBe(index + 1);
    }
    for (const send of [...senders, ...senders]) send();
    await cluster.advance(1_000);
    expect(runs).toBe(3 * senders.length);
  });

  it('a message that waits for the write before it keeps its audience', async () => {
    const { cluster, leader, follower } = await start(Refresher);
    await cluster.finish(leader.store.set('order', 1).then(() => leader.get(ClusterBus).publish('refresh')));
    await cluster.finish(
      leader.store.set('order', 2).then(() => leader.get(ClusterBus).send(follower.name, 'refresh')),
    );
    await cluster.advance(5_000);
    expect(runs).toBe(2);
  });

  it('the calls from a published message run if the leader does not get it', async () => {
    const { cluster, leader } = await start(Refresher);
    leader.get(ClusterBus).publish('refresh');
    leader.get(ClusterBus).publish('refresh', undefined, { self: false });
    await cluster.advance(5_000);
    expect(runs).toBe(1 + stage.followers.length);
  });

  it('a handler that the leader has removed counts for just the messages that it has got', async () => {
    const { cluster, leader, follower } = await start();
    const remove = leader.get(ClusterBus).handle('refresh', async ({ body }) => {
      if (body !== 'last') return;
      remove();
      await stage.sleep(10_000);
      await leader.get(Reports).send();
    });
    follower.get(ClusterBus).handle('refresh', ({ body }) => body === 'last' && follower.get(Reports).send());
    await cluster.advance(1_000);
    for (const expected of [1, 2]) {
      for (const body of ['first', 'second', 'last']) follower.get(ClusterBus).publish('refresh', body);
      await cluster.advance(12_000);
      expect(runs).toBe(expected);
    }
  });

  it.each(Object.entries(SUBSCRIBERS))(
    '%s gives one run, however slow the leader is',
    async (_name, subscribe) => {
      const { cluster, leader, follower } = await start();
      for (const node of cluster.nodes)
        subscribe(node, async () => {
          if (node === leader) await stage.sleep(40_000);
          await node.get(Reports).send();
        });
      await cluster.advance(1_000);
      await cluster.finish(notify(follower));
      await cluster.advance(45_000);
      expect(runs).toBe(1);
    },
  );

  it.each(Object.entries(SUBSCRIBERS))(
    '%s runs at once if only a follower has it',
    async (_name, subscribe) => {
      const { cluster, leader, follower } = await start();
      subscribe(leader, () => undefined)();
      subscribe(follower, () => follower.get(Reports).send());
      await cluster.advance(1_000);
      await cluster.finish(notify(follower));
      await cluster.advance(1_000);
      expect(runs).toBe(1);
    },
  );

  it('an anonymous listener of the leader does not stand in for another one of a follower', async () => {
    const { cluster, leader, follower } = await start();
    leader.get(ClusterEvents).subscribe('storeWritten', () => undefined);
    follower.get(ClusterEvents).subscribe('storeWritten', () => follower.get(Reports).send());
    await cluster.finish(notify(follower));
    await cluster.advance(1_000);
    expect(runs).toBe(1);
  });

  describe('a timer that deletes itself', () => {
    function addOnce(registry: SchedulerRegistry, reports: Reports, ms = 10): void {
      const fire = async (): Promise<void> => {
        registry.deleteTimeout('once');
        await stage.sleep(100);
        await reports.send();
      };
      registry.addTimeout(
        'once',
        setTimeout(() => void fire(), ms),
      );
    }
    const addOn = (node: TestNode, ms?: number): void =>
      addOnce(node.get(SchedulerRegistry), node.get(Reports), ms);

    it.each([20, 60_000])(
      'gives one run if all replicas have it, and a follower is %i ms late',
      async (lateMs) => {
        const { cluster, leader } = await start();
        for (const node of cluster.nodes) addOn(node, node === leader ? 1_000 : 1_000 + lateMs);
        await cluster.advance(70_000);
        expect(runs).toBe(1);
      },
    );

    it.each([20, 60_000])(
      'gives one run if a message adds it, and a follower is %i ms late',
      async (lateMs) => {
        const { cluster, leader } = await start();
        for (const node of cluster.nodes)
          node.get(ClusterBus).handle('order', async () => {
            if (node !== leader) await stage.sleep(lateMs);
            addOn(node);
          });
        await cluster.advance(1_000);
        await cluster.finish(notify(leader));
        await cluster.advance(70_000);
        expect(runs).toBe(1);
      },
    );

    it.each([200, 60_000])('runs again if a follower adds it %i ms after the leader', async (laterMs) => {
      const { cluster, leader, follower } = await start();
      addOn(leader);
      await cluster.advance(laterMs);
      addOn(follower);
      await cluster.advance(1_000);
      expect(runs).toBe(2);
    });
  });

  it('a timer that its run has deleted on the leader makes no further run', async () => {
    const { cluster, leader } = await start();
    work = () => leader.get(SchedulerRegistry).deleteInterval('poll');
    for (const node of cluster.nodes) {
      const poll = setInterval(() => void node.get(Reports).send(), 10_000);
      node.get(SchedulerRegistry).addInterval('poll', poll);
    }
    await cluster.advance(120_000);
    expect(runs).toBe(1);
  });

  it('a listener that a follower subscribes runs, although that of the leader has just ended', async () => {
    const { cluster, leader, follower } = await start();
    for (const node of [leader, follower]) {
      SUBSCRIBERS['a subscriber of events$ that takes one event']!(node, () => node.get(Reports).send());
      await cluster.finish(notify(follower));
      await cluster.advance(1_000);
    }
    expect(runs).toBe(2);
  });

  it('the messages of a node that does not say who gets them give one run each', async () => {
    await replaceMethod('FrameAudience', 'writeMark', () => undefined)();
    const { cluster, leader, follower } = await start(Refresher);
    stage.followers[1]!.get(ClusterBus).publish('refresh', undefined, { self: false });
    await cluster.advance(1_000);
    leader.get(ClusterBus).send(follower.name, 'refresh');
    await cluster.advance(1_000);
    expect(runs).toBe(2);
  });

  checkRule(
    'replicas that start together make the calls of their hooks once, and a later one makes them again',
    async () => {
      class Starter extends Caller implements OnApplicationBootstrap {
        async onApplicationBootstrap(): Promise<void> {
          await this.reports.send();
          await this.reports.send();
        }
      }
      const { cluster, follower } = await start(Starter);
      expect(runs).toBe(2);
      await stage.replace(follower);
      await cluster.advance(5_000);
      expect(runs).toBe(4);
    },
    { 'each start runs': replaceMethod('StartRuns', 'admitRun', () => 0) },
  );

  it('a call of an overridden method is one run of that method', async () => {
    let endings = 0;
    class Longer extends Reports {
      override async send(): Promise<void> {
        await super.send();
        endings++;
      }
    }
    const { cluster, follower } = await start(Longer);
    await cluster.finish(follower.get(Longer).send());
    expect([runs, endings]).toEqual([1, 1]);
  });

  it('a shutdown hook does not wait for its run', async () => {
    class Closer extends Caller {
      onModuleDestroy(): Promise<void> {
        return this.reports.send();
      }
    }
    const { cluster, follower } = await start(Closer);
    const since = cluster.now;
    work = () => stage.sleep(60_000);
    await follower.stop();
    expect([runs, cluster.now - since < 5_000]).toEqual([1, true]);
  });
});

it('L14: an event for @OnEveryNode() that a follower emits gives one run, and so does a call of its listener', async () => {
  class Listener extends Caller {
    @OnEvent('changed')
    @OnEveryNode()
    refresh(): Promise<void> {
      return this.reports.send();
    }
  }
  reset();
  const cluster = (stage.cluster = await ClusterTestingModule.start({
    seed: 1,
    module: (node) => ({ imports: [node, EventEmitterModule.forRoot()], providers: [Reports, Listener] }),
  }));
  stage.followers[0]!.get(EventEmitter2).emit('changed');
  await cluster.advance(5_000);
  expect(runs).toBe(1);
  await cluster.finish(stage.followers[0]!.get(Listener).refresh());
  expect(runs).toBe(2);
});
