/** A method says when its tick is to run again: by `PostponeError`, or by the `retryAfterMs` of a `RateLimitError`. */
import {
  ClusterEvents,
  OnClusterSchedule,
  PostponeError,
  RateLimitError,
  WithLock,
} from '@nest-cluster/core';
import { aborted } from '../jobs/jobs.fixture.js';
import { BacklogStage } from './backlog.fixture.js';

let stage: BacklogStage;
const schedules = () => stage.call((crons) => crons.listSchedules());
const seconds = (time: 'at' | 'scheduledAt' = 'at') =>
  stage.ticks.map((tick) => Math.round((tick[time] - stage.ticks[0]![time]) / 1_000));

function throwFirst(count: number, make: () => Error): void {
  stage.work = () => stage.ticks.length <= count && Promise.reject(make());
}

it.each([undefined, 'soon', '120', -1.8e12, NaN, '1M', 1.8e12, new Date(NaN)])(
  'a PostponeError refuses %s',
  (until) => {
    expect(() => new PostponeError(until as number)).toThrow(/of a PostponeError/);
  },
);

describe.each(['the index', 'an engine', 'a mesh'] as const)('with %s', (setup) => {
  beforeEach(() => void (stage = new BacklogStage(setup)));
  afterEach(() => stage.cluster.close());

  it.each([
    ['a duration', () => new PostponeError('4s')],
    ['a date', () => new PostponeError(new Date(stage.cluster.now + 4_000))],
  ])('a tick that is postponed by %s uses no attempt, and is no failure', async (_what, make) => {
    await stage.startWith(OnClusterSchedule('mail', { attempts: 1 }), WithLock('api'));
    const failed = jest.fn();
    stage.leader.get(ClusterEvents).subscribe('cronFailed', failed, 'the test');
    throwFirst(3, make);
    await stage.add(1);
    await stage.cluster.advance(15_000);
    expect([seconds(), seconds('scheduledAt')]).toEqual([
      [0, 4, 8, 12],
      [0, 0, 0, 0],
    ]);
    expect([
      stage.ticks.at(-1)?.attempt,
      failed.mock.calls,
      stage.lines.filter((line) => line.includes('mail')),
      await schedules(),
    ]).toEqual([1, [], [], []]);
  });

  it('a postponement holds if a shutdown has aborted its run', async () => {
    await stage.startWith(OnClusterSchedule('mail'));
    stage.work = async (tick) => {
      if (stage.ticks.length > 1) return;
      await aborted(tick).catch(() => undefined);
      throw new PostponeError('60s');
    };
    await stage.add(1);
    await stage.until(() => stage.ticks.length > 0);
    await stage.cluster.finish(stage.leader.stop());
    await stage.cluster.advance(50_000);
    expect(stage.ticks).toHaveLength(1);
    await stage.cluster.advance(15_000);
    expect(stage.ticks.map(({ attempt }) => attempt)).toEqual([1, 1]);
  });

  it('later ticks wait behind a long postponement, and no node warns', async () => {
    await stage.startWith(OnClusterSchedule('mail', { runOn: 'any' }));
    throwFirst(1, () => new PostponeError('10m'));
    await stage.add(1, { every: '5s' });
    await stage.until(() => stage.ticks.length === 1);
    await stage.cluster.advance(10_000);
    stage.work = stage.lasting(60_000);
    await stage.pass(560_000);
    await stage.cluster.advance(50_000);
    expect(seconds('scheduledAt')).toEqual([0, 0]);
    expect(stage.lines.filter((line) => line.includes('CLUSTER_JOB_DELAYED'))).toEqual([]);
  });

  it.each([
    [{ threshold: 20_000 }, 2],
    [{ threshold: 5_000 }, 1],
    [{ missed: 'skip' }, 2],
  ] as const)('a recurring tick with %j that is postponed by 10 s has %d runs', async (options, runs) => {
    await stage.startWith(OnClusterSchedule('mail', options));
    throwFirst(1, () => new PostponeError('10s'));
    await stage.add(1, { every: '1h', startAt: stage.cluster.now + 1_000 });
    await stage.cluster.advance(15_000);
    expect([stage.ticks.length, (await schedules())[0]?.missed]).toEqual([runs, 2 - runs]);
  });

  it('a postponement fails a run with atMostOnce', async () => {
    await stage.startWith(OnClusterSchedule('mail', { guarantee: 'atMostOnce' }));
    throwFirst(1, () => new PostponeError('1s'));
    await stage.add(1);
    await stage.cluster.advance(4_000);
    expect([stage.ticks.length, (await schedules())[0]?.last?.error]).toEqual([
      1,
      expect.stringContaining('atMostOnce'),
    ]);
  });

  it.each([new PostponeError('1h'), new RateLimitError('api', 600_000)])(
    'run() ends the wait after $name',
    async (error) => {
      await stage.startWith(OnClusterSchedule('mail'));
      throwFirst(1, () => error);
      await stage.add(1);
      await stage.cluster.advance(5_000);
      await stage.call((crons) => crons.run('mail', 'n0'));
      await stage.cluster.advance(2_000);
      expect([seconds(), await schedules()]).toEqual([[0, 5], []]);
    },
  );

  it.each([
    [20_000, {}, '1d', 20],
    [10, {}, '1d', 1],
    [86_400_000, {}, '1d', 3_600],
    [20_000, { threshold: 15_000 }, '1d', 1],
    [20_000, {}, '15s', 1],
  ] as const)(
    'a retryAfterMs of %d with %j every %s delays the retry by %d s',
    async (ms, options, every, delay) => {
      await stage.startWith(OnClusterSchedule('mail', options));
      throwFirst(1, () => new RateLimitError('api', ms));
      await stage.add(1, { every, startAt: stage.cluster.now + 1_000 });
      await stage.cluster.advance(3_000);
      if (delay > 60) await stage.pass(delay * 1_000 - 30_000);
      await stage.until(() => stage.ticks.length === 2);
      expect([seconds()[1], stage.ticks[1]?.attempt]).toEqual([delay, 2]);
    },
  );
});
