/** Delays, past starts and thresholds of schedules, and calls that mistake them for jobs. */
import {
  ClusterEvents,
  OnClusterSchedule,
  type ClusterSchedule,
  type CronMissedEvent,
} from '@nest-cluster/core';
import { JobStage } from '../jobs/jobs.fixture.js';

const DAY_MS = 86_400_000;
let stage: JobStage;
let missed: CronMissedEvent[];
const schedule = (times: Omit<ClusterSchedule, 'name'>): Promise<void> =>
  stage.call((crons) => crons.schedule('mail', { name: 'a', ...times }));

beforeEach(async () => {
  stage = new JobStage({ backend: 'engine' });
  stage.nodes = ['shop@a'];
  const options = ({ configured }: { configured: string }): object => ({ threshold: configured && '1w' });
  await stage.start(() => [[OnClusterSchedule('mail', options)]]);
  missed = [];
  stage.leader.get(ClusterEvents).subscribe('cronMissed', (event) => missed.push(event));
});
afterEach(async () => {
  jest.restoreAllMocks();
  await stage.cluster.close();
});

it('a delay counts from the clock of the cluster', async () => {
  const { now } = stage.cluster;
  await schedule({ delay: '3s' });
  await stage.cluster.advance(4_000);
  expect(stage.ticks).toMatchObject([{ scheduledAt: now + 3_000 }]);
});

it.each([
  [3, 1],
  [8, 0],
])('a tick that is %d days late has %d runs with a threshold of a week', async (days, runs) => {
  await schedule({ every: '30d' });
  await stage.cluster.skip((30 + days) * DAY_MS);
  await stage.cluster.advance(5_000);
  expect([stage.ticks.length, missed.length]).toEqual([runs, 1 - runs]);
});

it.each([
  [6_000, 1],
  [2 * DAY_MS, 3],
])('a start of %d ms ago reports %d ticks, however often it is declared', async (ago, count) => {
  const startAt = stage.cluster.now - ago;
  for (const change of [{}, {}, { endAt: startAt + 9 * DAY_MS }, { every: '1h' }]) {
    await schedule({ every: '1d', startAt, ...change });
    await stage.cluster.advance(1_000);
  }
  expect(missed).toMatchObject([{ job: 'mail/a', missed: count, since: startAt }]);
  expect(stage.ticks).toEqual([]);
});

it('a schedule that gets a new start in the past reports that tick', async () => {
  await schedule({ every: '30d' });
  const startAt = stage.cluster.now - 6_000;
  await schedule({ every: '30d', startAt });
  await stage.cluster.advance(1_000);
  expect(missed).toMatchObject([{ missed: 1, since: startAt }]);
});

it.each(['pause', 'resume', 'run'] as const)(
  '%s() refuses a handler without the name of a schedule',
  async (action) => {
    await schedule({ every: '1d' });
    await expect(stage.call((crons) => crons[action]('mail', undefined))).rejects.toMatchObject({
      code: 'CLUSTER_KEY_INVALID',
      message: expect.stringContaining('pauseHandler()'),
    });
    expect(await stage.crons.listSchedules()).toMatchObject([{ isPaused: false }]);
  },
);
