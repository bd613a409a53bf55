/** What each kind of wait does to a recurring tick (C12, C16). A cell has the calls of the method, and `+` if the last one succeeded. */
import {
  ClusterCron,
  ClusterLocks,
  ClusterRateLimiter,
  OnClusterSchedule,
  WithLock,
  WithRateLimit,
} from '@nest-cluster/core';
import { aborted, JobStage, type SeenTick } from './jobs.fixture.js';

const WAITS = [
  'outage',
  'slot',
  'lock 45 s',
  'lock 150 s',
  'lock 200 s',
  'rate limit',
  'retries',
  'move',
] as const;
// prettier-ignore
const TABLE = [
  [{},                                                    '1+ 1+ 1+ 1+ 1+ 1+ 1  2+'],
  [{ attempts: 5 },                                       '1+ 1+ 1+ 1+ 1+ 1+ 5  2+'],
  [{ threshold: 10_000 },                                 '0  1+ 0  0  0  0  1  2+'],
  [{ threshold: 10_000, attempts: 1 },                    '0  1+ 0  0  0  0  1  2+'],
  [{ threshold: 10_000, attempts: 2 },                    '0  1+ 1+ 0  0  0  2  2+'],
  [{ threshold: 10_000, attempts: 5 },                    '0  1+ 1+ 1+ 0  0  4  2+'],
  [{ threshold: 500, attempts: 5 },                       '0  1+ 1+ 1+ 0  1+ 5  2+'],
  [{ threshold: 10_000, attempts: 3, backoffMs: 60_000 }, '0  1+ 1+ 1+ 1+ 1+ 3  2+'],
  [{ threshold: 50_000, attempts: 3, backoffMs: 60_000 }, '1+ 1+ 1+ 1+ 1+ 1+ 3  2+'],
  [{ threshold: 70_000 },                                 '1+ 1+ 1+ 0  0  1+ 1  2+'],
  [{ threshold: 70_000, attempts: 5 },                    '1+ 1+ 1+ 0  0  1+ 5  2+'],
  [{ missed: 'skip' },                                    '0  1+ 0  0  0  0  1  2+'],
  [{ missed: 'skip', attempts: 5 },                       '0  1+ 1+ 1+ 1+ 1+ 5  2+'],
  [{ missed: 'skip', threshold: 10_000, attempts: 5 },    '0  1+ 1+ 1+ 0  0  4  2+'],
  [{ missed: 'each', threshold: 10_000, attempts: 5 },    '0  1+ 1+ 1+ 0  0  4  2+'],
  [{ guarantee: 'atMostOnce' },                           '1+ 1+ 1+ 1+ 1+ 1+ 1  1'],
  [{ guarantee: 'atMostOnce', threshold: 10_000 },        '0  1+ 0  0  0  0  1  1'],
] as const;
const HOURLY = '30 * * * *';
const NAMES = TABLE.map((_, row) => `row${row}`);

let stage: JobStage;
afterEach(() => stage.cluster.close());

it.each(WAITS)('ticks that wait for: %s', async (wait) => {
  stage = new JobStage({ backend: 'engine' });
  stage.nodes = ['shop@a'];
  await stage.start(() =>
    TABLE.map(([options], row) => {
      const name = NAMES[row]!;
      if (wait === 'slot') return [OnClusterSchedule(name, { ...options, concurrency: 1 })];
      const job = ClusterCron(HOURLY, { name, ...options });
      if (wait === 'rate limit') return [job, WithRateLimit(name, { limit: 1, intervalMs: 1_000 })];
      return wait.startsWith('lock') ? [job, WithLock(name)] : [job];
    }),
  );
  const { cluster } = stage;
  const node = cluster.nodes[0]!;
  const each = <Result>(call: (name: string) => Promise<Result>) =>
    cluster.finish(Promise.all(NAMES.map(call)));
  const dueAt = new Date(cluster.now).setUTCMinutes(30, 0, 0);
  const reach = (seconds: number) => cluster.advance(dueAt + seconds * 1_000 - cluster.now);
  const done = new Set<string>();
  stage.work = async (tick: SeenTick) => {
    if (tick.name === 'blocker')
      return new Promise<void>((end) => node.cluster.internals.runtime.after(50_000, end));
    if (wait === 'retries') throw new Error('the bank is down');
    if (wait === 'move' && tick.attempt === 1) await aborted(tick);
    done.add(tick.job);
  };
  await cluster.advance(2_000);
  await cluster.skip(dueAt - cluster.now - 30_000);
  await reach(-5);

  if (wait === 'slot') {
    await each((name) => stage.crons.schedule(name, { name: 'blocker', at: cluster.now }));
    await each((name) => stage.crons.schedule(name, { name: 'hourly', cron: HOURLY }));
  } else if (wait === 'rate limit') await each((name) => node.get(ClusterRateLimiter).pause(name, 55_000));
  else if (wait.startsWith('lock')) {
    const locks = await each((name) => node.get(ClusterLocks).acquire(name));
    await reach(Number(wait.split(' ')[1]));
    await cluster.finish(Promise.all(locks.map((lock) => lock!.release())));
  } else if (wait !== 'retries') {
    if (wait === 'move') await reach(38);
    await node.stop();
    await reach(45);
    await node.start();
  }
  await reach(280);

  const calls = stage.ticks.filter(({ scheduledAt }) => scheduledAt === dueAt);
  const cells = NAMES.map(
    (name) => `${calls.filter(({ job }) => job === name).length}${done.has(name) ? '+' : ''}`,
  );
  expect(TABLE.map(([options], row) => [options, cells[row]])).toEqual(
    TABLE.map(([options, line]) => [options, line.split(/ +/)[WAITS.indexOf(wait)]]),
  );
  const unreported = stage.crons
    .list()
    .filter(({ name, missed }) => cells[NAMES.indexOf(name)] === '0' && missed !== 1);
  expect(unreported).toEqual([]);
});
