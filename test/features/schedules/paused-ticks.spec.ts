/** The ticks that a pause drops are in the log and in the history, and in no event or count. */
import { ClusterCron, ClusterCrons, OnClusterSchedule, OnCronMissed } from '@nest-cluster/core';
import { JobStage } from '../jobs/jobs.fixture.js';

const HOUR_MS = 3_600_000;

describe.each([
  ['a mesh', 'mesh', {}],
  ['the index', 'engine', { schedules: 'indexed' }],
] as const)('with %s', (_setup, backend, options) => {
  let stage: JobStage;
  let lines: string[];

  beforeEach(async () => {
    lines = [];
    const warn = (line: string) => line.startsWith('a pause') && lines.push(line);
    stage = new JobStage({ backend, logger: { log: () => undefined, error: warn, warn } });
    const methods = [
      [OnClusterSchedule('charge', { missed: 'each' })],
      [ClusterCron('30 * * * *', { name: 'rates' })],
      [OnCronMissed()],
    ];
    await stage.start(() => methods, { ...options, keepRunsMs: 1_000 * HOUR_MS });
    await stage.call((crons) => crons.pause('rates'));
  });
  afterEach(() => stage.cluster.close());

  const add = (name: string, timing = {}) =>
    stage.call((crons) => crons.schedule('charge', { name, cron: '30 * * * *', ...timing }));

  async function pass(hours: number): Promise<void> {
    await stage.cluster.skip(hours * HOUR_MS);
    await stage.cluster.advance(15_000);
  }

  async function pauseAll(hours: number): Promise<void> {
    const all = await stage.call((crons) => crons.listSchedules());
    await stage.call((crons) => Promise.all(all.map(({ name }) => crons.pause('charge', name))));
    await pass(hours);
    await stage.call((crons) => Promise.all(all.map(({ name }) => crons.resume('charge', name))));
  }

  async function readReport(): Promise<{ rows: number[]; logged: unknown[] }> {
    await stage.cluster.advance(15_000);
    const { runs } = await stage.call((crons) => crons.listRuns({ result: 'missed' }));
    // The listener of missed ticks would show here too.
    expect(stage.ticks).toEqual([]);
    const schedules = await stage.call((crons) => crons.listSchedules({}));
    const counted = [...schedules, ...stage.crons.list(), ...stage.leader.get(ClusterCrons).counters()];
    expect(counted.filter(({ missed }) => missed > 0)).toEqual([]);
    return {
      rows: runs.map(({ missed }) => missed),
      logged: lines.map((line) => /dropped (.*) since/.exec(line)?.[1]),
    };
  }

  it('gathers the schedules of a handler, with one that has ended meanwhile', async () => {
    for (let at = 0; at < 19; at++) await add(`customer-${at}`);
    await add('last', { endAt: stage.cluster.now + HOUR_MS });
    await pauseAll(1);
    expect(await readReport()).toEqual({ rows: Array<number>(20).fill(1), logged: ['20 ticks of charge'] });
  });

  it('says nothing about a pause without a tick', async () => {
    await add('a');
    await pauseAll(0.01);
    await stage.call((crons) => crons.resume('rates'));
    expect(await readReport()).toEqual({ rows: [], logged: [] });
  });

  it('reports the long pause of a job, although its runner stops at once', async () => {
    await pass(200);
    await stage.call((crons) => crons.resume('rates'));
    await stage.cluster.advance(1_000);
    await stage.leader.stop();
    expect(lines).toHaveLength(1);
    expect(await readReport()).toEqual({ rows: [100], logged: ['100 or more ticks of rates'] });
  });

  it('counts each tick once if a schedule is paused three times, and replaced', async () => {
    await add('a');
    for (let round = 0; round < 2; round++) {
      await stage.call((crons) => crons.pause('charge', 'a'));
      await pass(1);
    }
    await add('a', { cron: '40 * * * *' });
    await pauseAll(1);
    await stage.call((crons) => crons.resume('charge', 'a'));
    expect(await readReport()).toEqual({ rows: [3], logged: ['3 ticks of charge'] });
  });
});
