/** A wait that the application has asked for raises no alarm, and its traps are logged (C13). */
import {
  ClusterCron,
  ClusterCrons,
  ClusterLeadership,
  ClusterLocks,
  ClusterRateLimiter,
  LeaderOnly,
  OnClusterSchedule,
  PostponeError,
  WithLock,
  WithRateLimit,
} from '@nest-cluster/core';
import { BacklogStage } from './backlog.fixture.js';

let stage: BacklogStage;
const logged = (text: string) => stage.lines.filter((line) => line.includes(text));
const ownCrons = () => stage.leader.get(ClusterCrons);
const tenantOf = ({ data }: { data: string }) => data;

beforeEach(() => void (stage = new BacklogStage('the index')));
afterEach(() => stage.cluster.close());

it('a resting key blocks nothing, until no node runs the handler', async () => {
  const limited = [
    OnClusterSchedule('mail', { concurrencyKey: tenantOf, concurrencyPerKey: 2 }),
    WithRateLimit(tenantOf, { limit: 10, intervalMs: 1_000 }),
    LeaderOnly(),
  ];
  stage.nodes = ['shop@a', 'shop@b'];
  await stage.startWith(...limited);
  // With a method of its own, the other node does not yield the lead again.
  await stage.giveFollowers([[], [LeaderOnly()]]);
  const other = stage.cluster.nodes.find((node) => node !== stage.leader)!;
  await stage.cluster.finish(other.get(ClusterRateLimiter).pause('ada', 3_600_000));
  await stage.add(40, { delay: 0, data: 'ada' });
  await stage.cluster.advance(150_000);
  expect(logged('CLUSTER_JOB_BLOCKED')).toEqual([]);
  stage.leader.get(ClusterLeadership).stepDown();
  await stage.until(() => stage.leader === other && stage.warnings('CLUSTER_JOB_BLOCKED').length === 2);
});

it('a postponed job is not delayed until its time, and then is if its lock stays taken', async () => {
  stage.nodes = ['shop@a'];
  await stage.startWith(ClusterCron('0 0 1 1 *', { name: 'import' }), WithLock('api'));
  stage.work = () => Promise.reject(new PostponeError('6m'));
  await stage.call((crons) => crons.run('import'));
  await stage.until(() => stage.ticks.length === 1);
  await stage.cluster.finish(stage.leader.get(ClusterLocks).acquire('api'));
  await stage.cluster.advance(350_000);
  expect(stage.crons.list()).toMatchObject([{ state: 'retrying', waitingSince: null, problem: null }]);
  await stage.cluster.advance(280_000);
  expect(logged('CLUSTER_JOB_DELAYED')).toEqual([]);
  await stage.until(() => stage.warnings('CLUSTER_JOB_DELAYED')[0]?.includes('waiting for the lock'));
});

it.each([-200, '-5s'] as const)(
  'a postponement by %s lasts as long as one for a past date',
  async (until) => {
    await stage.startWith(OnClusterSchedule('mail', { attempts: 1 }));
    stage.work = () => stage.ticks.length === 1 && Promise.reject(new PostponeError(until));
    await stage.add(1);
    await stage.until(() => stage.ticks.length === 2);
    expect([stage.ticks[1]!.at - stage.ticks[0]!.at >= 100, stage.ticks[1]!.attempt]).toEqual([true, 1]);
  },
);

it.each([
  ['2000', 'failed'],
  ['2s', 'postponed'],
  [2_000, 'postponed'],
])('a run that asks to be postponed by %j is %s', async (until, result) => {
  await stage.startWith(OnClusterSchedule('mail', { attempts: 1 }));
  stage.work = () => Promise.reject(new PostponeError(until));
  await stage.add(2);
  await stage.cluster.advance(5_000);
  expect(stage.ticks).toHaveLength(result === 'failed' ? 2 : 6);
});

it('a run that has lost only its lock can cancel its schedule and make the next one', async () => {
  await stage.startWith(OnClusterSchedule('mail'), WithLock('feed', { holdMaxMs: '3s' }));
  stage.work = async ({ name }) => {
    await new Promise<void>((wake) => stage.leader.cluster.internals.runtime.after(5_000, wake));
    await ownCrons().cancel('mail', name);
    await ownCrons().schedule('mail', { name, delay: '1s' });
  };
  await stage.add(1);
  await stage.until(() => stage.ticks.length === 3);
  expect(logged('was not scheduled again')).toEqual([]);
});

it('one busy lock holds up no later tick for a backoff', async () => {
  stage.nodes = ['shop@a'];
  await stage.startWith(ClusterCron('* * * * *', { backoffMs: '10m', threshold: '30s' }), WithLock('api'));
  await stage.cluster.advance(59_000 - (stage.cluster.now % 60_000));
  const lock = await stage.cluster.finish(stage.leader.get(ClusterLocks).acquire('api'));
  const before = stage.ticks.length;
  await stage.cluster.advance(46_000);
  await stage.cluster.finish(lock!.release());
  await stage.cluster.advance(200_000);
  expect(stage.ticks.length - before).toBe(5);
});

it('a tick outlasts a lock that is busy beyond the last tick of its day', async () => {
  stage.nodes = ['shop@a'];
  await stage.startWith(ClusterCron('1-5 0 * * *', { backoffMs: '10m', threshold: '30s' }), WithLock('api'));
  const lock = await stage.cluster.finish(stage.leader.get(ClusterLocks).acquire('api'));
  await stage.cluster.advance(480_000);
  await stage.cluster.finish(lock!.release());
  await stage.cluster.advance(600_000);
  expect(stage.ticks).toHaveLength(1);
});

it.each([
  ['its own postponement', true],
  ['its lock', false],
])('a tick that is stuck by %s is dropped after about the sum of its backoffs', async (_what, isOwn) => {
  stage.nodes = ['shop@a'];
  const options = { attempts: 3, backoffMs: '2m', threshold: '30s' };
  await stage.startWith(ClusterCron('* * * * *', options), WithLock('api'));
  stage.work = () => Promise.reject(new PostponeError('45s'));
  if (!isOwn) await stage.cluster.finish(stage.leader.get(ClusterLocks).acquire('api'));
  await stage.cluster.advance(360_000);
  expect([stage.crons.list()[0]?.missed, stage.ticks.length]).toEqual([0, isOwn ? 2 : 0]);
  await stage.cluster.eventually('it is dropped', () => stage.crons.list()[0]?.missed, 300_000);
});

it('the backoffs of a tick begin after its own postponement', async () => {
  stage.nodes = ['shop@a'];
  const options = { attempts: 3, backoffMs: '2m', threshold: '30s' };
  await stage.startWith(ClusterCron('* * * * *', options), WithLock('api'));
  stage.work = () => stage.ticks.length === 1 && Promise.reject(new PostponeError('7m'));
  await stage.cluster.eventually('it has run', () => stage.ticks.length === 1, 70_000);
  await stage.cluster.advance(415_000);
  const lock = await stage.cluster.finish(stage.leader.get(ClusterLocks).acquire('api'));
  await stage.cluster.advance(120_000);
  await stage.cluster.finish(lock!.release());
  await stage.cluster.eventually('it has run again', () => stage.ticks.length > 1, 240_000);
  expect(stage.ticks[1]?.scheduledAt).toEqual(stage.ticks[0]?.scheduledAt);
});

it('the backoffs of a tick begin after its threshold', async () => {
  stage.nodes = ['shop@a'];
  const options = { attempts: 2, backoffMs: '6m', threshold: '5m', missed: 'each' as const };
  await stage.startWith(ClusterCron('* * * * *', options), WithLock('api'));
  const first = stage.cluster.now + 60_000 - (stage.cluster.now % 60_000);
  const lock = await stage.cluster.finish(stage.leader.get(ClusterLocks).acquire('api'));
  await stage.cluster.advance(first - stage.cluster.now + 540_000);
  await stage.cluster.finish(lock!.release());
  await stage.cluster.eventually('it has run', () => stage.ticks.length > 0, 180_000);
  expect(Number(stage.ticks[0]?.scheduledAt)).toBe(first);
});
