/** Mistakes that change nothing of what runs get one line in the log, with their remedy. */
import { ClusterCron, OnClusterSchedule, PostponeError } from '@nest-cluster/core';
import { JobStage } from '../jobs/jobs.fixture.js';

let stage: JobStage;
let lines: string[];
const linesWith = (text: string) => lines.filter((line) => line.includes(text));
const add = (count: number) =>
  stage.call((crons) =>
    crons.scheduleMany(
      'mail',
      Array.from({ length: count }, (_, at) => ({ name: `n${at}`, delay: 0 })),
    ),
  );

async function start(decorator: MethodDecorator, work: JobStage['work']): Promise<void> {
  lines = [];
  const note = (line: unknown): void => void lines.push(String(line));
  stage = new JobStage({ backend: 'engine', logger: { log: () => undefined, warn: note, error: note } });
  stage.nodes = ['shop@a'];
  stage.work = work;
  await stage.start(() => [[decorator]], { schedules: 'indexed' });
}

function postpone(until: ConstructorParameters<typeof PostponeError>[0]): never {
  throw new PostponeError(until);
}

afterEach(() => stage.cluster.close());

describe('a postponement into the past', () => {
  it.each([
    ['a duration', () => -1],
    ['a duration that was raised to 0', () => 0],
    ['a Date', (now: number) => new Date(now - 1)],
  ])('by %s is logged once if it is repeated', async (_, until) => {
    await start(OnClusterSchedule('mail'), ({ at }) => postpone(until(at)));
    await add(3);
    await stage.cluster.advance(3_000);
    expect(linesWith('in the past')).toEqual([expect.stringMatching(/Jobs.run.* mail\/n\d.*'60s'/)]);
  });

  it('is not logged if many ticks have one each', async () => {
    const seen = new Set<string>();
    await start(OnClusterSchedule('mail'), ({ name }) => seen.size < seen.add(name).size && postpone(-1));
    await add(20);
    await stage.until(() => stage.ticks.length === 40);
    expect(linesWith('in the past')).toEqual([]);
  });
});

it.each([
  [-1, 1],
  [-2, 0],
  [0, 0],
])('a retry function that returns %d repeats at once, and gets %d lines', async (delay, count) => {
  await start(OnClusterSchedule('mail', { retry: () => delay, attempts: 5 }), () =>
    Promise.reject(new Error('no')),
  );
  await add(2);
  await stage.cluster.advance(900);
  expect(stage.ticks).toHaveLength(10);
  expect(linesWith('To give up, return false')).toHaveLength(count);
});

describe('a job that keeps postponing its tick', () => {
  it('is delayed by the wait of the first later tick, also during its runs', async () => {
    const problems: unknown[] = [];
    await start(ClusterCron('* * * * *', { name: 'prices' }), () => {
      problems.push(stage.crons.list()[0]?.problem);
      postpone('61s');
    });
    await stage.cluster.advance(460_000);
    const waitingSince = stage.ticks[0]!.scheduledAt + 60_000;
    expect(stage.crons.list()).toMatchObject([{ problem: 'delayed', waitingSince }]);
    expect(problems).toEqual([...Array<null>(6).fill(null), 'delayed', 'delayed']);
    expect(stage.warnings('CLUSTER_JOB_DELAYED')).toEqual([expect.stringContaining('PostponeError')]);
  });

  it('is not delayed while no later tick is due', async () => {
    await start(ClusterCron('1 0 * * *', { name: 'prices' }), () => postpone('60s'));
    await stage.cluster.advance(460_000);
    expect(stage.ticks.length).toBeGreaterThan(6);
    expect(stage.crons.list()).toMatchObject([{ problem: null, waitingSince: null }]);
  });
});
