/** A wait that the cluster imposes costs a tick no attempt, and does not count for the default threshold (C16). */
import {
  ClusterCron,
  ClusterCrons,
  ClusterLocks,
  ClusterRateLimiter,
  LeaderOnly,
  OnClusterSchedule,
  WithLock,
  WithRateLimit,
  type ClusterTick,
} from '@nest-cluster/core';
import { bindLocks } from '@nest-cluster/core/internal';
import { aborted } from '../jobs/jobs.fixture.js';
import { BacklogStage } from './backlog.fixture.js';

const DAY_MS = 86_400_000;
const ONCE = { runOn: 'any', attempts: 1 } as const;
const SLOW = { limit: 1, intervalMs: 4_000 };
let stage: BacklogStage;

const follower = () => stage.cluster.nodes.find((node) => !node.isLeader)!;
const schedules = () => stage.call((crons) => crons.listSchedules());
const pauseLimit = (key: string, ms: number) =>
  stage.cluster.finish(stage.leader.get(ClusterRateLimiter).pause(key, ms));

async function holdLock(): Promise<() => Promise<void>> {
  const lock = await stage.cluster.finish(follower().get(ClusterLocks).acquire('api'));
  return () => stage.cluster.finish(lock!.release());
}

describe.each(['the index', 'an engine', 'a mesh'] as const)('with %s', (setup) => {
  beforeEach(() => void (stage = new BacklogStage(setup)));
  afterEach(async () => {
    delete process.env['CLUSTER_HOLD_WORK'];
    await stage.cluster.close();
  });

  it.each([
    ['a rate limit', [WithRateLimit('api', SLOW)], 0],
    ['a rate limit whose key is a function', [WithRateLimit(() => 'api', SLOW)], 0],
    ['a lock', [WithLock('api')], 4_000],
    ['permits and a rate limit', [WithLock('api', { permits: 2 }), WithRateLimit('api', SLOW)], 3_000],
  ])('a backlog under %s needs one attempt each, and its wait is no timeout', async (_what, gates, runMs) => {
    await stage.startWith(OnClusterSchedule('mail', { ...ONCE, timeoutMs: 5_000 }), ...gates);
    stage.work = stage.lasting(runMs);
    await stage.add(14);
    await stage.awaitDone(14, 70_000);
    await stage.cluster.advance(1_000);
    expect(stage.ticks.map(({ attempt }) => attempt)).toEqual(Array(14).fill(1));
    expect(await schedules()).toEqual([]);
  });

  it('the timeout counts from the end of the wait', async () => {
    await stage.startWith(OnClusterSchedule('mail', { ...ONCE, timeoutMs: 5_000 }), WithLock('api'));
    stage.work = aborted;
    const release = await holdLock();
    await stage.add(1);
    await stage.cluster.advance(8_000);
    await release();
    await stage.until(() => stage.ticks[0]?.signal.aborted);
    expect(Math.round((stage.cluster.now - stage.ticks[0]!.at) / 1_000)).toBe(5);
  });

  it.each([
    [{}, 1_000, /was not free/],
    [{ timeoutMs: 1_000 }, 20_000, /timeoutMs/],
  ])('a run with %j and a waitMs of %d fails, and does not begin later', async (options, waitMs, error) => {
    await stage.startWith(OnClusterSchedule('mail', { ...ONCE, ...options }), WithLock('api', { waitMs }));
    const release = await holdLock();
    await stage.add(1);
    await stage.cluster.advance(4_000);
    await release();
    await stage.cluster.advance(2_000);
    expect(stage.ticks).toEqual([]);
    expect((await schedules())[0]?.last?.error).toMatch(error);
  });

  it('a run whose key is invalid fails', async () => {
    await stage.startWith(
      OnClusterSchedule('mail', ONCE),
      WithLock(() => ''),
    );
    await stage.add(1);
    await stage.cluster.advance(2_000);
    expect(await schedules()).toMatchObject([{ last: { result: 'failed' } }]);
  });

  it('a cancelled run leaves the queue of its lock, also if its name is used again at once', async () => {
    await stage.startWith(OnClusterSchedule('mail'), WithLock('api'));
    const release = await holdLock();
    await stage.add(2, { delay: 0, data: 'old' });
    await stage.cluster.advance(2_300);
    const crons = follower().get(ClusterCrons);
    for (const name of ['n0', 'n1']) await stage.cluster.finish(crons.cancel('mail', name));
    await stage.cluster.finish(crons.schedule('mail', { name: 'n1', delay: 0, data: 'new' }));
    await stage.cluster.advance(2_000);
    await release();
    await stage.cluster.advance(3_000);
    expect(stage.ticks.map(({ data }) => data)).toEqual(['new']);
  });

  it('a cancelled run can pass its tick to another method with a lock', async () => {
    class Cleaner {
      calls = 0;
      @WithLock('cleaning')
      async clean(_tick: ClusterTick) {
        this.calls += await Promise.resolve(1);
      }
    }
    const cleaner = new Cleaner();
    await stage.startWith(OnClusterSchedule('mail'), WithLock('api'));
    bindLocks(cleaner, stage.leader.get(ClusterLocks));
    stage.work = (tick) => aborted(tick).catch(() => cleaner.clean(tick));
    await stage.add(1);
    await stage.until(() => stage.ticks.length === 1);
    await stage.call((crons) => crons.cancel('mail', 'n0'));
    await stage.cluster.advance(2_000);
    expect(cleaner.calls).toBe(1);
  });

  it.each([
    ['wait for a rate limit', {}, [WithRateLimit('api', { limit: 2, intervalMs: 1_000 })]],
    ['have a threshold', { threshold: DAY_MS }, []],
  ])('a clean stop loses no atMostOnce runs that %s', async (_what, options, gates) => {
    await stage.startWith(OnClusterSchedule('mail', { guarantee: 'atMostOnce', ...options }), ...gates);
    const runs = [400, 900, 1_300].map((ms) => stage.lasting(ms));
    stage.work = (tick) => runs[stage.ticks.length % 3]!(tick);
    await stage.add(40);
    await stage.until(() => stage.done.length > 0);
    await stage.leader.stop();
    await stage.awaitDone(40, 40_000);
    expect(stage.ticks).toHaveLength(40);
  });

  it('a paused key holds up no other key, warns on all nodes, and asks rarely', async () => {
    let asked = 0;
    const keyOf = ({ data }: ClusterTick<string>) => (asked++, data);
    await stage.startWith(
      OnClusterSchedule('mail', { concurrency: 2 }),
      WithRateLimit(keyOf, { limit: 10, intervalMs: 1_000 }),
    );
    stage.work = stage.lasting(0);
    await pauseLimit('ada', 340_000);
    await stage.add(20, { delay: 0, data: 'ada' });
    await stage.add(1, { delay: 0, data: 'bob' }, 'other');
    await stage.awaitDone(1, 3_000);
    await stage.cluster.advance(310_000);
    expect(stage.warnings('CLUSTER_JOB_DELAYED')).toEqual(
      Array(3).fill(expect.stringContaining('rate limit')),
    );
    expect(stage.warnings('CLUSTER_JOB_BLOCKED')).toEqual([]);
    expect(asked).toBeLessThanOrEqual(20 * 4 + 1);
    await stage.awaitDone(21, 150_000);
    await stage.until(() => stage.warnings('CLUSTER_JOB_DELAYED').length === 0);
  });

  it('a pause of the only key leaves the backlog due, and untouched', async () => {
    let asked = 0;
    await stage.startWith(
      OnClusterSchedule('mail', { concurrency: 2 }),
      WithRateLimit('api', () => (asked++, SLOW)),
    );
    await pauseLimit('api', DAY_MS);
    await stage.add(50);
    await stage.cluster.advance(50_000);
    expect([asked, stage.crons.handlers()[0]?.due]).toEqual([4, 48]);
  });

  it.each([
    [{}, 1],
    [{ threshold: 60_000 }, 1],
    [{ threshold: 20_000 }, 0],
    [{ missed: 'skip' }, 0],
  ] as const)('a job with %j whose lock is 40 s late runs %d times', async (options, runs) => {
    await stage.startWith(ClusterCron('30 * * * *', { name: 'report', ...options }), WithLock('api'));
    await stage.cluster.skip(stage.crons.list()[0]!.next! - stage.cluster.now - 3_000);
    const release = await holdLock();
    await stage.cluster.advance(43_000);
    await release();
    await stage.cluster.advance(2_000);
    expect([stage.ticks.length, stage.crons.list()[0]?.missed]).toEqual([runs, 1 - runs]);
  });

  it.each([
    [{}, 1],
    [{ threshold: DAY_MS }, 0],
  ])('after a hold of three days, a weekly tick with %j runs %d times', async (options, runs) => {
    await stage.startWith(OnClusterSchedule('mail', options));
    await stage.add(1, { every: '1w', startAt: stage.cluster.now + 3_600_000 });
    for (const holds of [true, true, false]) {
      process.env['CLUSTER_HOLD_WORK'] = String(holds);
      for (const node of stage.cluster.nodes) await stage.restart(node);
      await stage.pass(holds ? 1.5 * DAY_MS : 0);
    }
    expect([stage.ticks.length, (await schedules())[0]?.missed]).toEqual([runs, 1 - runs]);
    expect(stage.crons.list()).toEqual([]);
  });

  it('a deploy drops no tick of a backlog that has lasted for two days', async () => {
    await stage.startWith(OnClusterSchedule('mail', { concurrency: 1, attempts: 20 }));
    stage.work = aborted;
    await stage.add(5, { every: '1w', startAt: stage.cluster.now + 1_000 });
    await stage.cluster.advance(10_000);
    // A jump suspends all nodes, so one of more than a day would be an outage that drops the ticks.
    for (let step = 0; step < 3; step++) await stage.pass(0.7 * DAY_MS);
    stage.work = stage.lasting(0);
    await stage.leader.stop();
    await stage.cluster.advance(15_000);
    expect(stage.done).toHaveLength(5);
  });
});

it('a run has succeeded even if the release of its lock outlasts its timeout', async () => {
  stage = new BacklogStage('the index');
  await stage.startWith(OnClusterSchedule('mail', { timeoutMs: 1_000 }), WithLock('api'));
  try {
    stage.work = stage.lasting(900);
    await stage.add(1);
    await stage.until(() => stage.ticks.length === 1);
    stage.cluster.engine.fault = () => ({ delayMs: 400 });
    await stage.cluster.advance(10_000);
    expect([stage.ticks.length, await schedules()]).toEqual([1, []]);
  } finally {
    await stage.cluster.close();
  }
});

it.each([
  ['once if it returns before', 900, 1],
  ['again if it returns on', 20_000, 2],
])('a method with a lock runs %s the abort of an outage (C20)', async (_, ms, runs) => {
  stage = new BacklogStage('the index');
  await stage.startWith(OnClusterSchedule('mail'), LeaderOnly(), WithLock('api'));
  try {
    stage.work = stage.lasting(ms);
    await stage.add(1);
    await stage.until(() => stage.ticks.length === 1);
    stage.cluster.engine.fault = () => ({ loses: 'request' });
    await stage.cluster.advance(8_000);
    expect(stage.ticks[0]!.signal.aborted).toBe(true);
    stage.cluster.engine.fault = undefined;
    await stage.cluster.advance(60_000);
    expect([stage.ticks.length, await schedules()]).toEqual([runs, []]);
  } finally {
    await stage.cluster.close();
  }
});
