/** The option `retry` decides what follows a throw or a timeout. */
import {
  ClusterCron,
  ClusterCrons,
  ClusterEvents,
  OnClusterSchedule,
  PostponeError,
  RateLimitError,
  UnrecoverableError,
  type ClusterScheduleOptions,
  type ClusterTick,
  type CronFailedEvent,
} from '@nest-cluster/core';
import { aborted } from '../jobs/jobs.fixture.js';
import { BacklogStage } from './backlog.fixture.js';

let stage: BacklogStage;
const seconds = () => stage.ticks.map(({ at }) => Math.round((at - stage.ticks[0]!.at) / 1_000));
const status = () => stage.call((crons) => crons.getSchedule('mail', 'n0'));

/** Resolves with `isRepeated` of each failure. */
async function fail(
  options: ClusterScheduleOptions,
  ms = 20_000,
  error = new Error('down'),
): Promise<boolean[]> {
  const repeated: boolean[] = [];
  await stage.startWith(OnClusterSchedule('mail', options));
  const note = ({ isRepeated }: CronFailedEvent) => void repeated.push(isRepeated);
  stage.leader.get(ClusterEvents).subscribe('cronFailed', note, 'the test');
  stage.work = () => Promise.reject(error);
  await stage.add(1, { delay: 0, data: { waitMs: 3_000 } });
  await stage.cluster.advance(ms);
  return repeated;
}

it.each([true, () => '1s'])('refuses %s with atMostOnce', (retry) => {
  expect(() => OnClusterSchedule('mail', { guarantee: 'atMostOnce', retry })).toThrow(/must be false/);
  expect(() => ClusterCron('0 0 * * *', { guarantee: 'atMostOnce', retry: false })).not.toThrow();
});

describe.each(['the index', 'a mesh'] as const)('with %s', (setup) => {
  beforeEach(() => void (stage = new BacklogStage(setup)));
  afterEach(() => stage.cluster.close());

  it.each<[string, ClusterScheduleOptions, number[]]>([
    ['false', { retry: false }, [0]],
    ['true', { retry: true, attempts: 5 }, [0, 1, 3, 7, 15]],
    ['a fixed delay', { retry: () => '4s', attempts: 3 }, [0, 4, 8]],
    ['no delay', { retry: () => -5, attempts: 3 }, [0, 0, 0]],
    ['the backoff, then false', { retry: (_, { attempt }) => (attempt < 3 ? undefined : false) }, [0, 1, 3]],
    ['a delay that ends at the threshold', { retry: () => '4s', threshold: '10s' }, [0, 4, 8]],
    ['a first delay beyond the threshold', { retry: () => '4s', threshold: '3s', attempts: 3 }, [0, 4, 8]],
  ])('%s gives its runs, and the events and the history agree', async (_what, options, times) => {
    const repeated = await fail({ ...options, keepRunsMs: '1h' });
    const { runs } = await stage.call((crons) => crons.listRuns());
    expect(seconds()).toEqual(times);
    expect(repeated).toEqual(times.map((_, at) => at < times.length - 1));
    expect(runs.map(({ isGivenUp }) => !isGivenUp).reverse()).toEqual(repeated);
    expect((await status())?.state).toBe('failed');
  });

  it('a delay may exceed an hour, and replaces retryAfterMs', async () => {
    await fail(
      { retry: (_, { attempt }) => (attempt === 1 ? '2s' : '3d') },
      5_000,
      new RateLimitError('api', 60_000),
    );
    expect(seconds()).toEqual([0, 2]);
    expect(((await status())!.next! - stage.ticks[1]!.at) / 86_400_000).toBeCloseTo(3);
  });

  it('gets the error of a timeout, and the tick', async () => {
    const asked: unknown[] = [];
    const retry = (error: Error, { name, data }: ClusterTick<{ waitMs: number }>) =>
      asked.push([error.message, name]) < 2 && data.waitMs;
    await stage.startWith(OnClusterSchedule('mail', { retry, timeoutMs: '1s' }));
    stage.work = aborted;
    await stage.add(1, { delay: 0, data: { waitMs: 3_000 } });
    await stage.cluster.advance(20_000);
    expect([seconds(), asked[0]]).toEqual([
      [0, 4],
      [expect.stringContaining('timeoutMs'), 'n0'],
    ]);
  });

  it.each([
    ['down', () => JSON.parse('down') as number],
    ['without a unit', () => '120'],
    ['a promise', () => Promise.reject(new Error('late'))],
    ['true', () => true],
    ['NaN', () => NaN],
    ['Infinity', () => Infinity],
    ['1M', () => '1M'],
  ])('a function that fails with "%s" leaves the backoff, and is logged once', async (words, retry) => {
    await fail({ retry: retry as () => number, attempts: 3 }, 5_000);
    expect(seconds()).toEqual([0, 1, 3]);
    expect(stage.lines.filter((line) => line.includes('retry of'))).toEqual([expect.stringContaining(words)]);
  });

  it('is not asked after a lost node, a shutdown, a postponement or a final error', async () => {
    const retry = jest.fn(() => false as const);
    await stage.startWith(OnClusterSchedule('mail', { retry }));
    const ends = [aborted, () => new Promise(() => undefined), () => Promise.reject(new PostponeError('1s'))];
    stage.work = (tick) =>
      ends[stage.ticks.length - 1]?.(tick) ?? Promise.reject(new UnrecoverableError('no'));
    await stage.add(1);
    await stage.until(() => stage.ticks.length === 1);
    await stage.restart(stage.cluster.node(stage.ticks[0]!.node));
    await stage.until(() => stage.ticks.length === 2);
    const lost = stage.ticks[1]!.node;
    stage.cluster.split(
      [lost],
      stage.nodes.filter((name) => name !== lost),
    );
    await stage.cluster.eventually('the last run', () => stage.ticks.length === 4, 120_000);
    await stage.cluster.advance(5_000);
    expect([stage.ticks.length, retry.mock.calls]).toEqual([4, []]);
  });

  it('a first delay beyond the threshold applies after a lost node too', async () => {
    await stage.startWith(OnClusterSchedule('mail', { retry: () => '5m', threshold: '2m' }));
    stage.work = () =>
      stage.ticks.length === 1 ? new Promise(() => undefined) : Promise.reject(new Error('down'));
    await stage.add(1);
    await stage.until(() => stage.ticks.length === 1);
    const lost = stage.ticks[0]!.node;
    stage.cluster.split(
      [lost],
      stage.nodes.filter((name) => name !== lost),
    );
    await stage.cluster.eventually('the second run', () => stage.ticks.length === 2, 120_000);
    await stage.cluster.advance(1_000);
    const crons = stage.cluster.node(stage.ticks[1]!.node).get(ClusterCrons);
    expect((await stage.cluster.finish(crons.getSchedule('mail', 'n0')))?.state).toBe('retrying');
  });

  it.each([
    [undefined, 1],
    [true, 5],
    [() => undefined, 5],
  ])('a job with %s has %d runs', async (retry, runs) => {
    await stage.startWith(ClusterCron('0 0 1 1 *', { name: 'report', retry }));
    stage.work = () => Promise.reject(new Error('down'));
    await stage.call((crons) => crons.run('report'));
    await stage.cluster.advance(20_000);
    expect(stage.ticks).toHaveLength(runs);
  });

  it.each([false, () => false as const])(
    'a replica that gives up with %s is spared and named (C17)',
    async (retry) => {
      await stage.startWith(OnClusterSchedule('mail', { retry, runOn: 'any', concurrency: 2 }));
      const work = stage.lasting(200);
      stage.work = (tick) => (tick.node === 'shop@b' ? Promise.reject(new Error('broken')) : work(tick));
      await stage.add(300);
      await stage.until(() => stage.warnings('CLUSTER_JOB_FAILING')[0]?.includes('keep failing on shop@b'));
      await stage.until(() => stage.ticks.length === 300);
      expect(stage.ticks.filter(({ node }) => node === 'shop@b').length).toBeLessThan(20);
    },
  );
});
