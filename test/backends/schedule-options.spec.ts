/** Conditions, intervals and dates of schedules, the pause of a handler, and schedules that wait for a place. */
import { OnClusterSchedule, type ClusterSchedule, type ClusterScheduleOptions } from '@nest-cluster/core';
import { JobStage } from '../features/jobs/jobs.fixture.js';

let stage: JobStage;
beforeEach(() => (stage = new JobStage()));
afterEach(() => stage.cluster.close());

function start(options: ClusterScheduleOptions = {}, nodes = ['shop@a']): Promise<void> {
  stage.nodes = nodes;
  return stage.start(() => [[OnClusterSchedule('mail', options)]]);
}
const schedule = (made: ClusterSchedule) => stage.call((crons) => crons.schedule('mail', made));
const handler = () => stage.crons.handlers()[0];
const instants = (name: string) =>
  stage.ticks.filter((tick) => tick.name === name).map((tick) => tick.scheduledAt);

it("if: 'absent' keeps the first schedule, but replaces one that has failed for good", async () => {
  await start({ attempts: 1 }, ['shop@a', 'shop@b', 'shop@c']);
  stage.work = ({ data }) => data === 'first' && Promise.reject(new Error('no'));
  const offer = (data: string) =>
    stage.call((crons) =>
      crons.schedule('mail', { name: 'x', at: stage.cluster.now + 2_000, data }, { if: 'absent' }),
    );
  expect([await offer('first'), await offer('second')]).toEqual([true, false]);
  await stage.until(() => handler()?.failing === 1);
  expect(await offer('third')).toBe(true);
  await stage.until(() => handler()?.schedules === 0);
  expect(stage.ticks.map(({ data }) => data)).toEqual(['first', 'third']);
});

it('every keeps its times when it is declared again, and dates bound the ticks', async () => {
  await start();
  const began = stage.cluster.now;
  const second = Math.ceil(began / 1_000) * 1_000;
  await schedule({ name: 'open', every: '7s' });
  await schedule({ name: 'now', every: 4_500, startAt: began, endAt: began + 9_000 });
  await schedule({ name: 'cron', cron: '* * * * * *', startAt: second + 3_000, endAt: second + 5_000 });
  await stage.cluster.advance(10_000);
  await schedule({ name: 'open', every: 7_000 });
  await stage.cluster.advance(12_000);
  expect(instants('open')).toEqual([7_000, 14_000, 21_000].map((ms) => began + ms));
  expect(instants('now')).toEqual([0, 4_500, 9_000].map((ms) => began + ms));
  expect(instants('cron')).toEqual([3_000, 4_000, 5_000].map((ms) => second + ms));
  expect(handler()).toMatchObject({ schedules: 1, failing: 0 });
});

it('every keeps its times when its end date moves on', async () => {
  await start();
  const began = stage.cluster.now;
  for (let call = 0; call < 5; call++) {
    await schedule({ name: 'sliding', every: '7s', endAt: stage.cluster.now + 60_000 });
    await stage.cluster.advance(3_000);
  }
  expect(instants('sliding')).toEqual([7_000, 14_000].map((ms) => began + ms));
});

it('the tick at startAt runs once, although the interval changes right after it', async () => {
  await start();
  const startAt = stage.cluster.now;
  for (const every of ['1m', '3s']) {
    await schedule({ name: 'adjusted', every, startAt });
    await stage.cluster.advance(2_000);
  }
  expect(instants('adjusted')).toEqual([startAt, startAt + 3_000]);
});

it('a paused handler runs its timers and recurring ticks afterwards, and reports no problem', async () => {
  await start({ missed: 'each' }, ['shop@a', 'shop@b', 'shop@c']);
  await schedule({ name: 'often', every: '5s' });
  await stage.call((crons) => crons.pauseHandler('mail'));
  await schedule({ name: 'once', at: stage.cluster.now });
  await stage.restart(stage.leader);
  await stage.cluster.advance(35_000);
  expect(stage.ticks).toEqual([]);
  expect(handler()).toMatchObject({ isPaused: true, isBlocked: false, waitingSince: null });
  expect(stage.crons.list()).toEqual([]);
  const resumedAt = stage.cluster.now;
  await stage.call((crons) => crons.resumeHandler('mail'));
  await stage.until(() => instants('often').length > 0 && instants('once').length > 0);
  expect(instants('often')[0]).toBeLessThan(resumedAt - 25_000);
  await expect(stage.call((crons) => crons.pauseHandler('post'))).rejects.toMatchObject({
    code: 'CLUSTER_NO_HANDLER',
  });
});

it('schedules that wait for a place are not missed, and a long wait is warned of (C12, C13)', async () => {
  await start({ missed: 'skip', concurrency: 1 });
  let finish = (): void => undefined;
  stage.work = () => stage.ticks.length === 1 && new Promise<void>((resolve) => (finish = resolve));
  const startAt = stage.cluster.now + 2_000;
  for (const name of ['x', 'y', 'z']) await schedule({ name, every: '1h', startAt });
  await stage.cluster.advance(310_000);
  expect(handler()).toMatchObject({ running: 1, waitingSince: startAt });
  expect(stage.warnings('CLUSTER_JOB_DELAYED')).toEqual([expect.stringContaining('handler mail')]);
  finish();
  await stage.until(() => stage.warnings('CLUSTER_JOB_DELAYED').length === 0);
  expect(stage.ticks.map(({ scheduledAt }) => scheduledAt)).toEqual([startAt, startAt, startAt]);
});

it('a due tick is reported if its schedule gets other times (C4)', async () => {
  await start({ concurrency: 1 });
  let finish = (): void => undefined;
  stage.work = () => new Promise<void>((resolve) => (finish = resolve));
  await schedule({ name: 'busy', at: stage.cluster.now });
  await schedule({ name: 'x', every: '2s' });
  await stage.cluster.advance(5_000);
  await schedule({ name: 'x', every: '1h' });
  finish();
  await stage.cluster.advance(1_000);
  expect(await stage.call((crons) => crons.listSchedules())).toMatchObject([{ name: 'x', missed: 2 }]);
});
