import {
  ClusterCrons,
  ClusterLocks,
  OnClusterSchedule,
  type ClusterScheduleOptions,
} from '@nest-cluster/core';
import { aborted, JobStage } from './jobs.fixture.js';

const DAY_MS = 86_400_000;
let stage: JobStage;
beforeEach(() => (stage = new JobStage()));
afterEach(() => stage.cluster.close());

const start = (options?: ClusterScheduleOptions) =>
  stage.start(() => [[OnClusterSchedule('seat', options)], [OnClusterSchedule('other')]]);
const schedule = (name: string, inMs: number, data?: unknown, handler = 'seat') =>
  stage.call((crons) => crons.schedule(handler, { name, at: stage.cluster.now + inMs, data }));
const allGone = () => stage.until(() => stage.crons.list({}).length === 0);

describe('a schedule', () => {
  it('survives its leader, is replaced from any node, and runs once at its time (Q1, Q2, Q3)', async () => {
    await start();
    await schedule('7/a', 4_000, 'old');
    const [at, data] = [new Date(stage.cluster.now + 8_000), { since: new Date(5), text: 'żółć' }];
    await stage.cluster.finish(
      stage.cluster.node('c').get(ClusterCrons).schedule('seat', { name: '7/a', at, data }),
    );
    await stage.leader.stop();
    await allGone();
    expect(stage.ticks).toMatchObject([
      { id: `seat/7/a@${at.toISOString()}`, job: 'seat', name: '7/a', data },
    ]);
    expect(stage.ticks[0]?.at).toBeGreaterThanOrEqual(at.getTime());
  });

  it('runs however late it is, and may replace itself', async () => {
    await start({ missed: 'skip' });
    stage.work = ({ name, data, scheduledAt: at }) =>
      data === 1 && stage.crons.schedule('seat', { name, at, data: 2 });
    await schedule('a', -3 * DAY_MS, 1);
    await allGone();
    expect(stage.ticks.map(({ data }) => data)).toEqual([1, 2]);
  });

  it('is cancelled before its run, or asked to stop in it (Q4)', async () => {
    await start();
    stage.work = aborted;
    await schedule('later', 2_000);
    await schedule('now', 0);
    await stage.until(() => stage.ticks.length === 1);
    const results = await stage.call((crons) =>
      Promise.all(['later', 'now', 'none'].map((name) => crons.cancel('seat', name))),
    );
    expect(results).toEqual(['cancelled', 'running', 'absent']);
    await allGone();
    await stage.cluster.advance(4_000);
    expect(stage.ticks).toHaveLength(1);
  });

  it('is kept after its last attempt, and can run again (Q5)', async () => {
    await start({ attempts: 2 });
    stage.work = ({ isManual }) => isManual || Promise.reject(new Error('no'));
    await schedule('a', 0);
    await stage.until(() => stage.warnings('CLUSTER_JOB_FAILING').length === 3);
    expect(stage.crons.list({ failing: true })).toMatchObject([
      { id: 'seat/a', next: null, last: { error: 'no' } },
    ]);
    await stage.call((crons) => crons.run('seat', 'a'));
    await allGone();
    expect(stage.ticks.map(({ attempt }) => attempt)).toEqual([1, 2, 1]);
    expect(new Set(stage.ticks.map(({ id }) => id)).size).toBe(1);
  });

  it('is refused beyond the limit, while locks and the other schedules work (Q6)', async () => {
    await start();
    const [at, data] = [stage.cluster.now + DAY_MS, 'x'.repeat(16_000)];
    const results = await stage.call((crons) =>
      Promise.allSettled(
        Array.from({ length: 530 }, (_, name) => crons.schedule('seat', { name: `${name}`, at, data })),
      ),
    );
    expect(results.filter(({ status }) => status === 'rejected')).toMatchObject(
      Array(7).fill({ reason: { code: 'CLUSTER_BUSY' } }),
    );
    expect(await stage.cluster.finish(stage.leader.get(ClusterLocks).run('lock', () => 1))).toBe(1);
    await stage.call((crons) => crons.run('seat', '0'));
    await stage.until(() => stage.crons.handlers()[1]?.schedules === 522);
    await schedule('fits', DAY_MS, data);
  });

  it('waits with a warning until a node has its handler (Q7)', async () => {
    await stage.start(() => []);
    await schedule('a', 0);
    await stage.until(() => stage.warnings('CLUSTER_JOB_BLOCKED').length === 3);
    await stage.giveFollowers([[OnClusterSchedule('seat')]]);
    await stage.until(() => stage.warnings('CLUSTER_JOB_BLOCKED').length === 0);
    expect(stage.ticks).toHaveLength(1);
  });

  it('waits for a place at its own handler only, and is listed in pages', async () => {
    await start({ concurrency: 2 });
    stage.work = (tick) => tick.job === 'seat' && aborted(tick);
    for (const name of 'abcde') await schedule(name, 0);
    await schedule('z', 0, undefined, 'other');
    await stage.cluster.advance(2_000);
    expect(stage.ticks.map(({ name }) => name)).toEqual(['a', 'b', 'z']);
    expect(stage.crons.list({ after: 'seat/b', limit: 2 }).map(({ name }) => name)).toEqual(['c', 'd']);
    expect(stage.crons.list()).toEqual([]);
  });

  it('with an expression keeps its pause when it is made again', async () => {
    await start();
    const make = (data: number) =>
      stage.call((crons) => crons.schedule('seat', { name: 'a', cron: '* * * * * *', data }));
    await make(1);
    await stage.until(() => stage.ticks.length === 2);
    await stage.call((crons) => crons.pause('seat', 'a'));
    await make(2);
    await stage.cluster.advance(3_000);
    expect(stage.ticks).toHaveLength(2);
    await stage.call((crons) => crons.resume('seat', 'a'));
    await stage.until(() => stage.ticks.length === 3);
    expect(stage.ticks[2]).toMatchObject({ data: 2, missed: 0 });
  });
});
