import {
  ClusterCrons,
  ClusterLocks,
  OnClusterSchedule,
  type ClusterScheduleOptions,
  ClusterEvents,
  UnrecoverableError,
  type CronFailedEvent,
  type ScheduleQuery,
} from '@nest-cluster/core';
import { aborted, JobStage } from '../features/jobs/jobs.fixture.js';

const DAY_MS = 86_400_000;
let stage: JobStage;
beforeEach(() => (stage = new JobStage()));
afterEach(() => stage.cluster.close());

const start = (options?: ClusterScheduleOptions) =>
  stage.start(() => [[OnClusterSchedule('seat', options)], [OnClusterSchedule('other')]]);
const schedule = (name: string, inMs: number, data?: unknown, handler = 'seat') =>
  stage.call((crons) => crons.schedule(handler, { name, at: stage.cluster.now + inMs, data }));
const list = (query?: ScheduleQuery) => stage.crons.listSchedules(query);
const allGone = () => stage.until(async () => (await list()).length === 0);

describe('a schedule', () => {
  it('survives its leader, is replaced from any node, and runs once at its time (Q1, Q2, Q3)', async () => {
    await start();
    await schedule('7/a', 4_000, 'old');
    const [at, data] = [new Date(stage.cluster.now + 8_000), { since: new Date(5), text: 'żółć' }];
    await stage.cluster.finish(
      stage.cluster.node('shop@c').get(ClusterCrons).schedule('seat', { name: '7/a', at, data }),
    );
    await stage.leader.stop();
    await allGone();
    expect(stage.ticks).toMatchObject([
      { id: `seat/7/a@${at.toISOString()}`, job: 'seat', name: '7/a', data },
    ]);
    expect(stage.ticks[0]?.at).toBeGreaterThanOrEqual(at.getTime());
  });

  it('is made once by all nodes at once, and is not deleted by an earlier cancel that nothing awaits (Q2)', async () => {
    await start();
    const at = stage.cluster.now + 2_000;
    const calls = stage.cluster.nodes.map((node) =>
      node.get(ClusterCrons).schedule('seat', { name: 'a', at }),
    );
    await stage.cluster.finish(Promise.all(calls));
    await stage.call((crons) =>
      Promise.all([crons.cancel('seat', 'b'), crons.schedule('seat', { name: 'b', at })]),
    );
    await stage.cluster.advance(4_000);
    expect(stage.ticks.map(({ name }) => name).sort()).toEqual(['a', 'b']);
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
    expect(await list({ failing: true })).toMatchObject([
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
    const page = await stage.call((crons) => crons.listSchedules({ after: 'seat/b', limit: 2 }));
    expect(page.map(({ name }) => name)).toEqual(['c', 'd']);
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

describe('a run that renews its schedule', () => {
  const renew = ({ node, name }: { node: string; name: string }) =>
    stage.cluster
      .node(node)
      .get(ClusterCrons)
      .schedule('seat', { name, at: stage.cluster.now + DAY_MS, data: 'next' });

  it('is repeated with its own data after a shutdown and after a throw (Q8)', async () => {
    await start();
    stage.work = async (tick) => {
      await renew(tick);
      if (tick.attempt === 1) await aborted(tick);
      if (tick.attempt === 2) throw new Error('declined');
    };
    await schedule('ada', 0, 'first');
    await stage.until(async () => (await list())[0]?.data === 'next');
    await stage.leader.stop();
    await stage.until(async () => (await list())[0]?.last?.result === 'done');
    expect(stage.ticks.map(({ data }) => data)).toEqual(['first', 'first', 'first']);
    expect(await list()).toMatchObject([{ data: 'next', running: null, next: expect.any(Number) }]);
  });

  it.each([[[]], [['again']]])(
    'cannot undo a cancellation, which the schedules %j follow (Q4)',
    async (later) => {
      await start();
      let proceed = (): void => undefined;
      let refusal: unknown;
      stage.work = async (tick) => {
        await new Promise<void>((resolve) => (proceed = resolve));
        await renew(tick).catch((error: unknown) => (refusal = error));
      };
      await schedule('ada', 0);
      await stage.until(() => stage.ticks.length === 1);
      const crons = stage.leader.get(ClusterCrons);
      await stage.cluster.finish(crons.cancel('seat', 'ada'));
      for (const data of later)
        await stage.cluster.finish(
          crons.schedule('seat', { name: 'ada', at: stage.cluster.now + DAY_MS, data }),
        );
      proceed();
      await stage.cluster.advance(1_000);
      expect(refusal).toEqual(
        later.length > 0 ? undefined : expect.objectContaining({ code: 'CLUSTER_STOPPED' }),
      );
      expect((await list()).map(({ data }) => data)).toEqual(later);
    },
  );
});

describe('a schedule that fails', () => {
  it('reports each error, stops at an UnrecoverableError, and is deleted after keepFailedMs', async () => {
    await start({ keepFailedMs: '10s' });
    const events: CronFailedEvent[] = [];
    stage.leader.get(ClusterEvents).subscribe('cronFailed', (event) => events.push(event));
    const errors = [{ message: 'busy' }, new UnrecoverableError('declined', { cause: new Error('stolen') })];
    stage.work = ({ attempt }) => Promise.reject(errors[attempt - 1]);
    await schedule('ada', 0, 7);
    await stage.cluster.advance(9_000);
    expect(events).toMatchObject([
      { job: 'seat/ada', error: errors[0], attempt: 1, isRepeated: true, data: 7 },
      { error: errors[1], attempt: 2, isRepeated: false },
    ]);
    expect((await list())[0]?.history).toMatchObject([
      {
        error: 'declined; caused by: stolen',
        stack: expect.stringContaining('schedules.spec'),
      },
      { error: 'busy' },
    ]);
    await stage.cluster.advance(3_000);
    expect(await list()).toEqual([]);
  });

  it('takes no room from new ones, and gives them none (Q6)', async () => {
    await start({ attempts: 1 });
    stage.work = () => Promise.reject(new Error('declined'));
    const data = 'x'.repeat(16_000);
    for (const name of ['z', 'y', 'x']) {
      await schedule(name, 0, data);
      await stage.cluster.advance(500);
    }
    const at = stage.cluster.now + DAY_MS;
    await stage.call((crons) =>
      Promise.all(
        Array.from({ length: 522 }, (_, index) => crons.schedule('other', { name: `${index}`, at, data })),
      ),
    );
    await stage.cluster.advance(500);
    expect((await list({ handler: 'seat' })).map(({ name }) => name)).toEqual(['x', 'y', 'z']);
    expect((await list({ handler: 'other', after: 'other/97' })).map(({ name }) => name)).toEqual([
      '98',
      '99',
    ]);
  });
});
