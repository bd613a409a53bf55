/** A run that obeys its signal is safe, and gets its work done (C18, C19). */
import { once } from 'node:events';
import {
  ClusterCrons,
  ClusterLocks,
  LeaderOnly,
  OnClusterSchedule,
  UnrecoverableError,
  WithLock,
  WithRateLimit,
  ClusterRateLimiter,
} from '@nest-cluster/core';
import { bindLocks } from '@nest-cluster/core/internal';
import { aborted, type SeenTick } from '../jobs/jobs.fixture.js';
import { BacklogStage } from './backlog.fixture.js';

let stage: BacklogStage;
const schedules = () => stage.call((crons) => crons.listSchedules());
const logged = (text: string) => stage.lines.filter((line) => line.includes(text));
const sleep = (ms: number) =>
  new Promise<void>((wake) => stage.cluster.nodes[0]!.cluster.internals.runtime.after(ms, wake));
const otherNode = () =>
  stage.cluster.nodes.find(({ name }) => name !== (stage.ticks[0]?.node ?? stage.leader.name))!;

async function begin(work: (tick: SeenTick) => unknown, count = 1): Promise<void> {
  stage.work = work;
  await stage.add(count);
  await stage.until(() => stage.ticks.length === count);
}

afterEach(() => stage.cluster.close());

describe.each(['the index', 'an engine'] as const)('an outage of %s', (setup) => {
  it.each([
    [{ attempts: 1 }, 5_000, 5],
    [{ attempts: 1 }, 30_000, 5],
    [{ attempts: 1, runOn: 'any' }, 8_000, 5],
    [{ attempts: 1, runOn: 'any' }, 30_000, 5],
    [{ guarantee: 'atMostOnce' }, 8_000, 0],
  ] as const)('with %j for %d ms leaves %d of 5 runs done', async (options, ms, done) => {
    stage = new BacklogStage(setup);
    await stage.startWith(
      OnClusterSchedule('mail', options),
      WithLock(({ id }: SeenTick) => id),
    );
    await begin(stage.lasting(15_000), 5);
    stage.cluster.engine.isAvailable = false;
    await stage.cluster.advance(ms);
    stage.cluster.engine.isAvailable = true;
    await stage.cluster.advance(50_000);
    expect([stage.done.length, stage.ticks.length]).toEqual([done, 5 + done]);
  });
});

describe.each(['the index', 'an engine', 'a mesh'] as const)('with %s', (setup) => {
  beforeEach(() => void (stage = new BacklogStage(setup)));

  it('a backlog that computes succeeds with one attempt, in two runs each', async () => {
    stage.nodes = ['shop@a'];
    await stage.startWith(OnClusterSchedule('mail', { attempts: 1 }));
    await stage.add(40, { delay: 1_000 });
    await stage.compute(700, () => stage.done.length === 40);
    expect(stage.done).toHaveLength(40);
    expect(stage.ticks.length).toBeLessThanOrEqual(80);
  });

  it('a run that blocks its node while alone uses its attempts, and the log names the settings', async () => {
    stage.nodes = ['shop@a'];
    await stage.startWith(OnClusterSchedule('mail', { attempts: 2 }));
    await stage.add(1, { delay: 1_000 });
    await stage.compute(7_000, () => logged('is given up').length > 0);
    expect([stage.ticks.length, logged('CLUSTER_LEASE_MS').length]).toEqual([3, 2]);
  });

  it('one pause keeps runs that only wait apart for the short wait, and no longer', async () => {
    stage.nodes = ['shop@a'];
    await stage.startWith(OnClusterSchedule('mail', { attempts: 1 }));
    await begin(aborted, 8);
    await stage.add(2, { delay: 3_000 }, 'later');
    await stage.cluster.skip(7_000);
    // Other code has hiccups.
    for (let round = 0; round < 5; round++)
      await stage.cluster.advance(4_000).then(() => stage.cluster.skip(350));
    expect(stage.ticks[17]!.at - stage.ticks[8]!.at).toBeLessThanOrEqual(7_500);
  });

  it.each([{}, { permits: 2 }])(
    'a run that outlasts holdMaxMs with %j is aborted, and has failed',
    async (options) => {
      await stage.startWith(
        OnClusterSchedule('mail', { attempts: 1 }),
        WithLock('api', { holdMaxMs: 3_000, ...options }),
      );
      await begin(aborted);
      await stage.cluster.advance(3_100);
      expect(await schedules()).toMatchObject([
        { last: { result: 'failed', error: expect.stringContaining('holdMaxMs') } },
      ]);
      expect(logged('Jobs.run() was still working when the lock on api was lost')).toHaveLength(1);
    },
  );

  it('a run whose lock an operator releases has failed', async () => {
    await stage.startWith(OnClusterSchedule('mail', { attempts: 1 }), WithLock('api'));
    await begin(aborted);
    const locks = otherNode().get(ClusterLocks);
    await stage.cluster.finish(locks.listAll().then(([lock]) => locks.forceRelease('api', lock!.token)));
    await stage.cluster.advance(1_000);
    expect(await schedules()).toMatchObject([{ last: { result: 'failed' } }]);
  });

  it('a run whose lock is not renewed is interrupted, and repeated', async () => {
    await stage.startWith(
      OnClusterSchedule('mail', { attempts: 1, runOn: 'any' }),
      WithLock('api', { ttlMs: 1_000 }),
    );
    await begin(aborted);
    await stage.cluster.skip(1_000);
    await stage.cluster.advance(3_000);
    expect(await schedules()).toMatchObject([{ history: [{ result: 'interrupted' }] }]);
    expect(stage.ticks).toHaveLength(2);
  });

  it('a run that loses its lock while it waits for its rate limit is postponed', async () => {
    await stage.startWith(
      OnClusterSchedule('mail', { attempts: 1 }),
      WithLock('api', { holdMaxMs: 4_000 }),
      WithRateLimit('api', { limit: 1, intervalMs: 10_000 }),
    );
    await stage.add(3);
    await stage.cluster.advance(50_000);
    expect([stage.ticks.length, await schedules()]).toEqual([3, []]);
  });

  it('after the loss of a lock, a return stays done and a final error stays final', async () => {
    await stage.startWith(
      OnClusterSchedule('mail'),
      WithLock(({ id }: SeenTick) => id, { holdMaxMs: 1_000 }),
    );
    await begin(
      ({ name }) =>
        sleep(2_000).then(() => name === 'n1' && Promise.reject(new UnrecoverableError('declined'))),
      2,
    );
    await stage.cluster.advance(6_000);
    expect(await schedules()).toMatchObject([{ name: 'n1', last: { error: 'declined' } }]);
    expect([stage.ticks.length, logged('has returned')]).toEqual([2, []]);
  });

  it('a shutdown after the loss of a lock stays a move', async () => {
    await stage.startWith(OnClusterSchedule('mail', { attempts: 1 }), WithLock('api', { holdMaxMs: 1_000 }));
    await begin(({ signal, attempt }) => attempt === 1 && sleep(9_000).then(() => signal.throwIfAborted()));
    await stage.cluster.advance(2_000);
    await stage.leader.stop();
    await stage.cluster.advance(10_000);
    expect([stage.ticks.length, await schedules()]).toEqual([2, []]);
  });

  describe.each([{}, { permits: 2 }])('a run that waits for a lock with %j', (options) => {
    it.each([
      ['cancel()', (crons: ClusterCrons) => crons.cancel('mail', 'n0')],
      ['pause()', (crons: ClusterCrons) => crons.pause('mail', 'n0')],
      ['pauseHandler()', (crons: ClusterCrons) => crons.pauseHandler('mail')],
      ['a new time', (crons: ClusterCrons) => crons.schedule('mail', { name: 'n0', delay: '1h' })],
    ])('does not begin after %s under that lock', async (_what, change) => {
      await stage.startWith(OnClusterSchedule('mail'), WithLock('api', options));
      const node = otherNode();
      const take = () => stage.cluster.finish(node.get(ClusterLocks).acquire('api', options));
      const lock = await take();
      if (options.permits) await take();
      await stage.add(1);
      await stage.cluster.advance(150);
      await stage.cluster.finish(change(node.get(ClusterCrons)).then(() => lock!.release()));
      await stage.cluster.advance(4_000);
      expect(stage.ticks).toEqual([]);
    });
  });
});

it('a run whose lock the engine loses in a failover is repeated', async () => {
  stage = new BacklogStage('the index');
  await stage.start(() => [[OnClusterSchedule('mail', { attempts: 1 }), WithLock('api')]], {
    schedules: 'indexed',
    locks: 'best-effort',
  });
  const lock = await stage.cluster.finish(otherNode().get(ClusterLocks).acquire('api'));
  stage.work = stage.lasting(10_000);
  await stage.add(1);
  await stage.cluster.advance(100);
  const failOver = stage.cluster.engine.cutReplica();
  await stage.cluster.finish(lock!.release());
  await stage.until(() => stage.ticks.length === 1);
  failOver();
  await stage.awaitDone(1, 90_000);
  expect(stage.ticks).toHaveLength(2);
});

describe('a lone node', () => {
  beforeEach(() => {
    stage = new BacklogStage('the index');
    stage.nodes = ['shop@a'];
  });

  it('gives up a run that stalls the engine each time, and says what to check', async () => {
    await stage.startWith(OnClusterSchedule('mail', { attempts: 2 }));
    stage.work = async ({ signal }) => {
      await sleep(1_000);
      stage.cluster.engine.isAvailable = false;
      await sleep(8_000);
      stage.cluster.engine.isAvailable = true;
      signal.throwIfAborted();
    };
    await stage.add(1);
    await stage.cluster.advance(150_000);
    expect([stage.ticks.length, logged('overloads the engine').length, logged('is given up').length]).toEqual(
      [7, 2, 1],
    );
  });

  it('repeats runs that only wait within a minute after each of four pauses', async () => {
    await stage.startWith(OnClusterSchedule('mail'));
    await begin(aborted, 4);
    for (let pauses = 1; pauses <= 4; pauses++) {
      await stage.cluster.skip(7_000);
      await stage.cluster.advance(75_000);
      expect(stage.ticks).toHaveLength(4 + 4 * pauses);
    }
  });

  it.each([
    [7_000, 2],
    [3_600_000, 1],
  ])('counts a pause of %d ms for the threshold', async (ms, runs) => {
    await stage.startWith(OnClusterSchedule('mail', { threshold: 60_000 }));
    await begin(aborted);
    await stage.cluster.advance(70_000);
    await stage.cluster.skip(ms);
    await stage.cluster.advance(20_000);
    expect(stage.ticks).toHaveLength(runs);
  });

  it('repeats waiting runs together after an outage, although other code has hiccups', async () => {
    await stage.startWith(OnClusterSchedule('mail'), LeaderOnly());
    await begin(stage.lasting(5_000), 10);
    for (let round = 0; round < 12; round++) {
      stage.cluster.engine.isAvailable = round >= 4;
      await stage.cluster.skip(350).then(() => stage.cluster.advance(1_650));
    }
    expect([stage.ticks.length, stage.done.length]).toEqual([20, 10]);
  });

  it('does not add up short blocks for the threshold', async () => {
    await stage.startWith(OnClusterSchedule('mail', { threshold: 30_000 }));
    await begin(aborted);
    for (let round = 0; round < 120; round++) {
      stage.cluster.engine.isAvailable = round < 100 || round >= 108;
      await stage.cluster.skip(600).then(() => stage.cluster.advance(400));
    }
    expect(stage.ticks).toHaveLength(2);
  });

  it('repeats a method whose client turns a combined signal into an error of its own', async () => {
    await stage.startWith(
      OnClusterSchedule('mail', { attempts: 1, runOn: 'any' }),
      WithLock('api', { ttlMs: 1_000 }),
    );
    await begin(({ signal }) =>
      once(AbortSignal.any([signal]), 'abort').then(() => Promise.reject(new Error('canceled'))),
    );
    await stage.cluster.skip(1_000);
    await stage.cluster.advance(10_000);
    expect([stage.ticks.length, logged('before it threw: canceled').length]).toEqual([2, 1]);
  });

  it.each([{ attempts: 1 }, { guarantee: 'atMostOnce' }] as const)(
    'reports the error of a method with %j that ignores its late lock',
    async (options) => {
      await stage.startWith(
        OnClusterSchedule('mail', { ...options, runOn: 'any' }),
        WithLock('api', { ttlMs: 1_000 }),
      );
      await begin(async (tick) => {
        if ('guarantee' in options) tick.signal.throwIfAborted();
        await sleep(3_000);
        throw new Error('bad address');
      });
      await stage.cluster.skip(1_000);
      await stage.cluster.advance(10_000);
      expect(await schedules()).toMatchObject([{ history: [{ result: 'failed', error: 'bad address' }] }]);
    },
  );
});

describe('the log', () => {
  beforeEach(() => void (stage = new BacklogStage('the index')));
  const listens = (tick: SeenTick) => aborted(tick).catch(() => undefined);

  it('says nothing of a cancelled run that returns', async () => {
    await stage.startWith(OnClusterSchedule('mail'));
    await begin(listens);
    await stage.call((crons) => crons.cancel('mail', 'n0'));
    await stage.cluster.advance(3_000);
    expect([stage.ticks[0]?.signal.aborted, logged('has returned')]).toEqual([true, []]);
  });

  it('names the lost lock of a service', async () => {
    class Ledger {
      @WithLock('ledger', { holdMaxMs: 1_000 })
      book(ms: number) {
        return sleep(ms);
      }
    }
    await stage.startWith();
    const ledger = new Ledger();
    bindLocks(ledger, stage.leader.get(ClusterLocks));
    for (const ms of [500, 2_000]) await stage.cluster.finish(ledger.book(ms));
    expect(logged('Ledger.book()')).toEqual([expect.stringContaining('Raise holdMaxMs')]);
  });

  it('names waitMs once if a decorator catches the refusal of a limit', async () => {
    const fallback: MethodDecorator = (_target, _name, descriptor) => {
      const method = descriptor.value as (tick: SeenTick) => Promise<void>;
      const value = function (this: object, tick: SeenTick) {
        return method.call(this, tick).catch(() => undefined);
      };
      Object.assign(descriptor, { value });
    };
    await stage.startWith(
      OnClusterSchedule('mail'),
      fallback,
      WithRateLimit('api', { limit: 1, intervalMs: 1_000 }),
    );
    await stage.cluster.finish(stage.leader.get(ClusterRateLimiter).pause('api', '1h'));
    await stage.add(3);
    await stage.cluster.advance(2_000);
    expect(logged('set waitMs')).toHaveLength(1);
  });
});
