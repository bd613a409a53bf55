/** What code can find out about one piece of work, while it waits and after its end. */
import {
  ClusterCron,
  ClusterCrons,
  ClusterEvents,
  OnClusterSchedule,
  UnrecoverableError,
  WithRateLimit,
  type ClusterOptions,
  type ClusterRun,
  type ClusterScheduleOptions,
  type RunQuery,
} from '@nest-cluster/core';
import { fakeCrons } from '@nest-cluster/testing';
import { RunCatalog, RunKeeper } from '@nest-cluster/core/internal';
import { aborted, JobStage } from '../jobs/jobs.fixture.js';

const INDEX = ['the index', 'engine', { schedules: 'indexed' }] as const;
const SETUPS = [['a mesh', 'mesh', {}], ['an engine', 'engine', {}], INDEX] as const;

let stage: JobStage;
let crons: ClusterCrons;
let warnings: string[];
afterEach(() => stage?.cluster.close());

const remind = (options?: ClusterScheduleOptions) => [OnClusterSchedule('remind', options)];
const finish = <Result>(work: Promise<Result>) => stage.cluster.finish(work);
const advance = (ms: number) => stage.cluster.advance(ms);
const schedule = (name: string, delay = 0) => finish(crons.schedule('remind', { name, delay }));
const list = (query?: RunQuery) => finish(crons.listRuns(query));
const tell = async (query?: RunQuery) =>
  (await list(query)).runs.map(
    ({ name, attempt, result, isGivenUp }) => `${name} ${attempt} ${result} ${isGivenUp}`,
  );
const fail = (): never => {
  throw new Error('busy');
};

/** The calls come from a node that does not run the work. */
async function start(
  [, backend, options]: readonly [string, 'mesh' | 'engine', ClusterOptions],
  methods = [remind()],
  more: ClusterOptions = {},
): Promise<void> {
  warnings = [];
  stage = new JobStage({
    backend,
    logger: { log() {}, error() {}, warn: (line: string) => warnings.push(line) },
  });
  await stage.start(() => methods, { keepRunsMs: 86_400_000, ...options, ...more });
  await advance(2_000);
  crons = stage.cluster.nodes.find((node) => node !== stage.leader)!.get(ClusterCrons);
}

async function beginRun(work: JobStage['work'] = aborted): Promise<void> {
  stage.work = work;
  await schedule('ada');
  await stage.until(() => stage.ticks.length > 0);
}

function cutOffLeader(): void {
  const { name } = stage.leader;
  stage.cluster.split(
    stage.nodes.filter((other) => other !== name),
    [name],
  );
}

async function heal(): Promise<void> {
  stage.cluster.heal();
  await advance(20_000);
}

/** Rows of the last seconds, the latest first, without the time that their runs would take. */
async function addRows(rows: readonly Partial<ClusterRun>[]): Promise<void> {
  const keeper = stage.leader.get(RunKeeper);
  await advance(rows.length + 1);
  const now = Math.floor(stage.cluster.now);
  for (const [at, { name = 'other', ...row }] of rows.entries()) {
    const times = { scheduledAt: now - at, startedAt: now - at, durationMs: 1 };
    const rest = { node: 'shop@a', attempt: 1, missed: 0, error: null, stack: null, traceId: null };
    keeper.keepRuns(`schedule:remind/${name}`, [
      { result: 'failed', isGivenUp: false, ...times, ...rest, ...row },
    ]);
    if ((rows.length - 1 - at) % 5_000 === 0) await finish(keeper.flush());
  }
}

describe.each(SETUPS)('one piece of work on %s', (...setup) => {
  it('is found by its name in each state', async () => {
    await start(setup, [remind({ attempts: 2, backoffMs: 5_000, timeoutMs: 1_000 })]);
    const states: unknown[] = [];
    const look = async () => states.push((await finish(crons.getSchedule('remind', 'ada')))?.state);
    stage.work = aborted;
    await schedule('ada-2', 600_000);
    await look();
    await schedule('ada', 1_000);
    for (const ms of [0, 1_500, 2_000, 10_000]) await advance(ms).then(look);
    expect(await finish(crons.listSchedules())).toMatchObject([{ state: 'failed' }, { state: 'scheduled' }]);
    await finish(crons.pause('remind', 'ada')).then(look);
    await finish(crons.cancel('remind', 'ada')).then(look);
    expect(states).toEqual([undefined, 'scheduled', 'running', 'retrying', 'failed', 'paused', undefined]);
    await expect(finish(crons.getSchedule('remind', undefined as never))).rejects.toMatchObject({
      code: 'CLUSTER_KEY_INVALID',
    });
  });

  it('is given up by its last attempt, or by an error that is final', async () => {
    await start(setup, [remind({ attempts: 2 })]);
    const flags: unknown[] = [];
    stage.leader.get(ClusterEvents).subscribe('cronEnded', ({ run }) => flags.unshift(run.isGivenUp));
    const begun = stage.cluster.now;
    stage.work = ({ name, attempt }) =>
      name === 'final'
        ? Promise.reject(new UnrecoverableError('no'))
        : (name === 'bad' || attempt === 1) && fail();
    for (const name of ['flaky', 'bad', 'final']) await schedule(name).then(() => advance(5_000));
    const all = [
      'final 1 failed true',
      'bad 2 failed true',
      'bad 1 failed false',
      'flaky 2 done false',
      'flaky 1 failed false',
    ];
    expect([await tell(), await tell({ givenUp: true })]).toEqual([all, all.slice(0, 2)]);
    expect(flags).toEqual([true, true, false, false, false]);
    expect(await tell({ search: 'ND/FL' })).toEqual(all.slice(3));
    const { next, keptSince } = await list({ givenUp: true, limit: 1 });
    expect(keptSince).toBeLessThanOrEqual(begun);
    expect(await tell({ givenUp: true, after: next })).toEqual([all[1]]);
  });

  it.each([
    [{ attempts: 1 }, ['ada 1 interrupted true']],
    [{ attempts: 1, keepFailedMs: 1_000 }, ['ada 1 interrupted true']],
    [{ attempts: 2 }, ['ada 2 done false', 'ada 1 interrupted false']],
  ])('with %j keeps its end when its lost node returns', async (options, rows) => {
    await start(setup, [remind(options)]);
    await beginRun((tick) => tick.attempt === 1 && aborted(tick));
    cutOffLeader();
    await advance(90_000);
    expect(await tell()).toEqual(rows);
    await heal();
    expect(await tell()).toEqual(rows);
    expect((await list()).runs.at(-1)?.durationMs).toBeGreaterThan(0);
  });

  it('is given up by a shutdown if it must not run twice', async () => {
    await start(setup, [remind({ guarantee: 'atMostOnce' })]);
    await beginRun();
    await stage.restart(stage.leader);
    await advance(10_000);
    expect(await tell()).toEqual(['ada 1 interrupted true']);
  });

  it.each([
    ['a failure', fail, ['ada 0 missed true', 'ada 1 failed false']],
    ['a shutdown', aborted, ['ada 0 interrupted true', 'ada 1 interrupted false']],
  ])('is given up if its attempt after %s comes too late', async (_, work, rows) => {
    await start(setup, [remind({ backoffMs: 5_000, threshold: 20_000 })]);
    await beginRun(work);
    await finish(crons.pause('remind', 'ada'));
    await stage.restart(stage.leader);
    await advance(60_000);
    await finish(crons.resume('remind', 'ada'));
    await advance(5_000);
    expect([(await tell()).sort(), await tell({ givenUp: true })]).toEqual([rows, rows.slice(0, 1)]);
  });

  it('may have been given up unseen until the latest row without a flag (H2)', async () => {
    await start(setup);
    await addRows([{ isGivenUp: true }, { isGivenUp: true }, { isGivenUp: undefined }]);
    await advance(1_000);
    const { runs, keptSince } = await list();
    expect(runs[2]).not.toHaveProperty('isGivenUp');
    expect(keptSince).toBeLessThan(runs[2]!.startedAt);
    expect((await list({ givenUp: true, limit: 1 })).keptSince).toBe(runs[2]!.startedAt + 1);
  });

  it.each([
    [5_000, undefined],
    [5_000, 10_000],
    [100_000, undefined],
  ])('shows its wait of %d ms for a limit with waitMs %s', async (intervalMs, waitMs) => {
    await start(setup, [
      [...remind(), WithRateLimit('mail', { limit: 1, intervalMs, waitMs }) as MethodDecorator],
    ]);
    for (const name of ['ada', 'bob']) await schedule(name).then(() => advance(50));
    await advance(intervalMs + 40_000);
    const lateMs = stage.ticks[1]!.at - stage.ticks[1]!.scheduledAt;
    expect(lateMs).toBeGreaterThan(intervalMs - 500);
    expect((await list()).runs).toMatchObject([
      { waitedMs: expect.closeTo(lateMs, -3) },
      { waitedMs: expect.closeTo(0, -3) },
    ]);
  });

  it.each(['cancelled', 'erased'])('stays %s when its lost node returns', async (end) => {
    await start(setup);
    await beginRun();
    cutOffLeader();
    // A mesh needs a new leader for this call.
    if (setup[1] === 'mesh') await advance(15_000);
    await finish(crons.cancel('remind', 'ada'));
    await advance(90_000);
    const rows = await tell();
    expect(rows[0]).toContain('cancelled');
    if (end === 'erased') await finish(crons.deleteRuns('remind', 'ada'));
    await heal();
    expect(await tell()).toEqual(end === 'erased' ? [] : rows);
  });

  it.each([0, 100, 60_000])(
    'leaves no row if it ends %d ms after its cancellation, and its name is erased',
    async (ms) => {
      await start(setup);
      let end = (): void => undefined;
      // This run makes the next row wait for a second.
      await beginRun(({ name }) => name === 'ada' && new Promise<void>((resolve) => (end = resolve)));
      await schedule('bob').then(() => advance(200));
      await finish(crons.cancel('remind', 'ada'));
      if (ms === 0) end();
      await advance(100);
      await finish(crons.deleteRuns('remind', 'ada'));
      if (ms > 100)
        await finish(
          Promise.all(Array.from({ length: 250 }, (_, at) => crons.deleteRuns('remind', `n${at}`))),
        );
      await advance(ms).then(end);
      await advance(3_000);
      expect(await tell()).toEqual(['bob 1 done false']);
      stage.work = () => undefined;
      await schedule('ada').then(() => advance(3_000));
      expect(await tell({ name: 'ada' })).toEqual(['ada 1 done false']);
    },
  );

  it.each([
    [true, []],
    [false, ['ada 1 done false']],
  ])('erases its own name; after a cancellation: %s', async (cancels, rows) => {
    await start(setup);
    let count: number | undefined;
    await beginRun(async () => {
      const own = stage.leader.get(ClusterCrons);
      if (cancels) await own.cancel('remind', 'ada');
      count = await own.deleteRuns('remind', 'ada');
    });
    await advance(3_000);
    expect([count, await tell()]).toEqual([0, rows]);
  });

  it('is erased while all nodes erase many other names', async () => {
    await start(setup);
    await schedule('ada').then(() => advance(3_000));
    const others = stage.cluster.nodes.flatMap((node) =>
      Array.from({ length: 80 }, (_, at) => node.get(ClusterCrons).deleteRuns('remind', `n${at}`)),
    );
    const [count] = await finish(Promise.all([crons.deleteRuns('remind', 'ada'), ...others]));
    expect([count, await tell()]).toEqual([1, []]);
  });

  it('shares its write with the names that are erased at the same time', async () => {
    await start(setup);
    await schedule('n7').then(() => advance(3_000));
    const change = jest.spyOn(RunCatalog.prototype, 'change');
    const counts = await finish(
      Promise.all(Array.from({ length: 100 }, (_, at) => crons.deleteRuns('remind', `n${at}`))),
    );
    expect(change.mock.calls.length).toBeLessThan(20);
    change.mockRestore();
    expect([counts[7], counts.filter(Boolean).length, await tell()]).toEqual([1, 1, []]);
  });

  it('shows the ticks of a pause during which its name was erased', async () => {
    await start(setup);
    await finish(crons.schedule('remind', { name: 'ada', cron: '* * * * * *' }));
    await finish(crons.pause('remind', 'ada')).then(() => advance(3_000));
    await finish(crons.deleteRuns('remind', 'ada')).then(() => advance(3_000));
    await finish(crons.resume('remind', 'ada')).then(() => advance(3_000));
    expect(await tell({ result: 'missed' })).toEqual(['ada 0 missed false']);
  });

  it('is made and cancelled in the order of the calls while another call asks for it', async () => {
    await start(setup);
    const [, , result] = await finish(
      Promise.all([
        crons.getSchedule('remind', 'ada'),
        crons.schedule('remind', { name: 'ada', delay: 60_000 }),
        crons.cancel('remind', 'ada'),
      ]),
    );
    expect([result, await finish(crons.getSchedule('remind', 'ada'))]).toEqual(['cancelled', undefined]);
  });

  it('is not erased without its handler, and the call says so', async () => {
    await start(setup);
    await schedule('ada').then(() => advance(3_000));
    for (const name of ['ada', 'remind/ada'])
      await expect(finish(crons.deleteRuns(name))).rejects.toThrow(
        'pass the handler remind and the name ada',
      );
    expect(await finish(crons.deleteRuns('removed-job'))).toBe(0);
  });
});

describe('a search in the log', () => {
  const job = (name: string) => [ClusterCron('* * * * * *', { name })];

  it('says how far it has looked, and goes on from there', async () => {
    await start(INDEX);
    for (const { schedules } of stage.cluster.engine.connections)
      Object.assign(schedules!.runs!, { rowsMax: 20_000 });
    await addRows([...Array.from({ length: 10_001 }, () => ({})), { name: 'a-Bad-coin', isGivenUp: true }]);
    for (const query of [{ search: 'bad-c' }, { givenUp: true }]) {
      const first = await list(query);
      const second = await list({ ...query, after: first.next });
      expect(second).toMatchObject({ runs: [{ name: 'a-Bad-coin' }], next: null });
      expect(first).toMatchObject({ runs: [], searchedSince: second.runs[0]!.startedAt + 3 });
      expect(first.keptSince === first.searchedSince).toBe('givenUp' in query);
    }
  });

  it('finds the failures of a job and of a schedule with its name by their lanes', async () => {
    await start(INDEX, [job('sync'), remind()]);
    const failing = stage.ticks.length + 1;
    stage.work = () => stage.ticks.length === failing && fail();
    await advance(3_000);
    await addRows([{ name: 'sync' }, {}]);
    const pages = [...stage.cluster.engine.connections].map(({ schedules }) =>
      jest.spyOn(schedules!.runs!, 'page'),
    );
    expect(await tell({ name: 'sync', result: 'failed' })).toEqual([
      'sync 1 failed false',
      'sync 1 failed true',
    ]);
    expect(new Set(pages.flatMap(({ mock }) => mock.calls.map(([{ name }]) => name)))).toEqual(
      new Set([undefined, '.origin']),
    );
  });

  it('answers while runs end faster than the engine stores them, and has a deadline', async () => {
    await start(INDEX, ['a', 'b', 'c', 'd', 'e', 'f'].map(job));
    crons = stage.leader.get(ClusterCrons);
    stage.cluster.engine.fault = () => ({ delayMs: 100 });
    await advance(3_000);
    const begun = stage.cluster.now;
    await list({ result: 'failed' });
    expect(stage.cluster.now - begun).toBeLessThan(3_000);
    jest.spyOn(stage.leader.get(RunKeeper), 'flush').mockReturnValueOnce(new Promise(() => undefined));
    const failure = crons.listRuns().catch(String);
    await advance(25_001);
    expect(await failure).toContain('did not answer within 25000 ms');
  });
});

it.each([
  [30, 'milliseconds'],
  ['7', 'milliseconds'],
  ['30s', undefined],
  [0, undefined],
])('says that keepRunsMs: %j means %s', async (keepRunsMs, unit) => {
  await start(INDEX, [[OnClusterSchedule(`of${keepRunsMs}`, () => ({ keepRunsMs }))]], {
    keepRunsMs: keepRunsMs as number,
  });
  const lines = [...new Set(warnings.filter((line) => line.includes('keepRunsMs')))];
  expect(lines.map((line) => /read as (\w+)/.exec(line)?.[1])).toEqual(unit ? [unit, unit] : []);
});

it('finds a schedule of fakeCrons()', async () => {
  const fake = fakeCrons();
  expect(await fake.getSchedule('remind', 'ada')).toBeUndefined();
  await fake.schedule('remind', { name: 'ada', delay: 1, data: 7 });
  expect(await fake.getSchedule('remind', 'ada')).toMatchObject({ state: 'scheduled', data: 7 });
  await fake.pauseHandler('remind');
  expect(await fake.listSchedules()).toMatchObject([{ state: 'paused' }]);
});
