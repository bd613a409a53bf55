import {
  ClusterCron,
  ClusterCrons,
  ClusterEvents,
  ClusterLeadership,
  OnClusterSchedule,
  type ClusterOptions,
  type ClusterRun,
  type ClusterScheduleOptions,
  type RunQuery,
} from '@nest-cluster/core';
import { ClusterTestingModule, MemoryTransaction } from '@nest-cluster/testing';
import { aborted, JobStage } from '../jobs/jobs.fixture.js';
import { unwrapLeadership } from '@nest-cluster/core/internal';

const SETUPS = [
  ['a mesh', 'mesh', {}],
  ['an engine', 'engine', {}],
  ['the index', 'engine', { schedules: 'indexed' }],
] as const;

let stage: JobStage;
afterEach(() => stage.cluster.close());

const handlerWith =
  (options: ClusterScheduleOptions = { keepRunsMs: '1d' }) =>
  () => [[OnClusterSchedule('remind', options)]];
const schedule = (name: string, delay = 0) =>
  stage.call((crons) => crons.schedule('remind', { name, delay, data: 'a secret' }));
const scheduleMany = (count: number) =>
  stage.call((crons) =>
    Promise.all(
      Array.from({ length: count }, (_, at) => crons.schedule('remind', { name: `n${at}`, delay: 0 })),
    ),
  );
const list = (query?: RunQuery) => stage.call((crons) => crons.listRuns(query));
const tell = async (query?: RunQuery) =>
  (await list(query)).runs.map(({ name, attempt, result }) => `${name} ${attempt} ${result}`);
const failFirst: JobStage['work'] = ({ name, attempt }) => {
  if (name === 'flaky' && attempt === 1) throw new Error('busy');
};

async function deploy(methods = stage.methods): Promise<void> {
  stage.methods = methods;
  for (const node of stage.cluster.nodes) await stage.restart(node);
  await stage.cluster.advance(2_000);
}

describe.each(SETUPS)('the history of runs on %s', (setup, backend, options) => {
  async function start(
    methods: JobStage['methods'] = handlerWith(),
    more: ClusterOptions = {},
  ): Promise<void> {
    stage = new JobStage({ backend });
    await stage.start(methods, { ...options, ...more });
    await stage.cluster.advance(2_000);
  }

  it('is off unless it is set, and only listeners of cronEnded get each attempt', async () => {
    await start(handlerWith({}));
    const ended: ClusterRun[] = [];
    const types: string[] = [];
    const events = stage.leader.get(ClusterEvents);
    events.subscribe('cronEnded', ({ run }) => ended.push(run));
    events.subscribe('*', ({ type }) => types.push(type));
    events.events$.subscribe(({ type }) => types.push(type));
    stage.work = failFirst;
    await schedule('flaky');
    await stage.until(() => ended.length === 2);
    expect(ended).toMatchObject([
      { handler: 'remind', name: 'flaky', result: 'failed', error: 'busy', durationMs: 0 },
      { result: 'done', attempt: 2, node: stage.leader.cluster.self.name },
    ]);
    expect(types).not.toContain('cronEnded');
    expect(await list()).toEqual({ runs: [], next: null, keptSince: null, notKept: ['remind'] });
  });

  it('has each attempt and each cancellation after a deploy, and finds and deletes them (H2)', async () => {
    await start(handlerWith({ timeoutMs: 1_500 }), { keepRunsMs: 86_400_000 });
    const begun = stage.cluster.now;
    stage.work = (tick) =>
      tick.name === 'stopped' ? aborted(tick).catch(() => undefined) : tick.attempt === 1 && aborted(tick);
    await schedule('flaky');
    await stage.cluster.advance(4_000);
    const middle = stage.cluster.now;
    for (const name of ['stopped', 'later']) {
      await schedule(name, name === 'later' ? 60_000 : 0);
      await stage.cluster.advance(500);
      await stage.call((crons) => crons.cancel('remind', name));
    }
    await deploy();
    const all = ['later 0 cancelled', 'stopped 1 cancelled', 'flaky 2 done', 'flaky 1 failed'];
    expect(await tell()).toEqual(all);
    const { runs, next, keptSince } = await list({ limit: 3 });
    expect(keptSince ?? Infinity).toBeLessThanOrEqual(begun);
    expect(JSON.stringify(runs)).not.toContain('secret');
    expect(await list({ after: next })).toMatchObject({
      runs: [{ durationMs: 1_500, error: expect.stringContaining('timeoutMs') }],
      next: null,
    });
    for (const query of [{ name: 'flaky' }, { until: new Date(middle) }])
      expect(await tell(query)).toEqual(all.slice(2));
    for (const query of [{ result: 'cancelled' }, { since: middle }] as const)
      expect(await tell(query)).toEqual(all.slice(0, 2));
    expect(await list({ handler: 'other' })).toMatchObject({ runs: [], keptSince: null });
    expect(await stage.call((crons) => crons.deleteRuns('remind', 'flaky'))).toBe(2);
    expect(await tell()).toEqual(all.slice(0, 2));
  });

  it('shows the attempt of a node that is cut off, until its late success corrects that', async () => {
    await start();
    let finish = (): void => undefined;
    stage.work = ({ attempt }) => attempt === 1 && new Promise<void>((resolve) => (finish = resolve));
    const begun = stage.cluster.now;
    await schedule('slow');
    await stage.until(() => stage.ticks.length === 1);
    const { name } = stage.leader;
    stage.cluster.split(
      stage.nodes.filter((other) => other !== name),
      [name],
    );
    await stage.cluster.eventually('a second attempt', () => stage.ticks.length === 2, 600_000);
    await stage.cluster.advance(20_000);
    const { runs, keptSince } = await stage.cluster.finish(stage.leader.get(ClusterCrons).listRuns());
    expect(runs).toMatchObject([{ result: 'done' }, { result: 'interrupted', durationMs: null }]);
    // Without the index, the node may have had runs that it had not stored.
    expect(keptSince! <= begun).toBe(setup === 'the index');
    stage.cluster.heal();
    await stage.cluster.settled();
    finish();
    await stage.cluster.advance(5_000);
    expect(await tell()).toEqual(['slow 2 done', 'slow 1 done']);
  });

  it('has the runs and the missed ticks of a job', async () => {
    await start(() => [[ClusterCron('* * * * * *', { name: 'sync', keepRunsMs: '1h', timeoutMs: 3_500 })]]);
    const slow = stage.ticks.length + 1;
    stage.work = (tick) => stage.ticks.length === slow && aborted(tick);
    await stage.cluster.advance(30_000);
    await stage.call((crons) => crons.pause('sync'));
    await stage.cluster.advance(2_000);
    expect(await tell({ name: 'sync', result: 'done' })).toHaveLength(stage.ticks.length - 1);
    const { runs } = await list({ handler: 'sync', result: 'missed' });
    // The first run has replaced the ticks before the first leader.
    expect(runs.filter(({ scheduledAt }) => scheduledAt > stage.ticks[0]!.scheduledAt)).toMatchObject([
      { handler: null, node: null, missed: 2, scheduledAt: stage.ticks[slow - 1]!.scheduledAt + 1_000 },
    ]);
  });

  it.each(['has the former name', 'lacks the job', 'has dropped formerNames'])(
    'has each run of a renamed job once after a crash, if the leader %s (H2)',
    async (leader) => {
      const declare = (name: string, more = {}) => [[ClusterCron('*/10 * * * * *', { name, ...more })]];
      const renamed = declare('report', { formerNames: ['summary'] });
      await start(() => declare('summary'), { keepRunsMs: 86_400_000 });
      const old = stage.leader;
      await stage.giveFollowers(renamed);
      await stage.cluster.advance(20_000);
      old.get(ClusterLeadership).stepDown();
      await stage.cluster.advance(40_000);
      for (const node of stage.cluster.nodes)
        if (node !== old) unwrapLeadership(node.get(ClusterLeadership)).standBack(true);
      await stage.cluster.advance(20_000);
      expect(stage.leader.name).toBe(old.name);
      expect(new Set((await list()).runs.map(({ name }) => name))).toEqual(new Set(['summary', 'report']));
      if (leader !== 'has the former name') await deploy(() => renamed);
      if (leader === 'has dropped formerNames') await deploy(() => declare('report'));
      if (leader === 'lacks the job') {
        await deploy(() => []);
        await stage.giveFollowers(renamed);
      }
      await stage.cluster.advance(3_000);
      const lost = stage.cluster.nodes.find((node) => node !== stage.leader)!;
      stage.cluster.split(
        stage.nodes.filter((name) => name !== lost.name),
        [lost.name],
      );
      await lost.stop();
      await stage.cluster.advance(40_000);
      const { runs } = await list({ result: 'done' });
      expect(runs.map(({ scheduledAt }) => scheduledAt).reverse()).toEqual(
        stage.ticks.map(({ scheduledAt }) => Number(scheduledAt)),
      );
    },
  );

  it('drops the oldest successes beyond its limit, and no failure for them (H3)', async () => {
    await start();
    if (backend === 'engine')
      for (const { schedules } of stage.cluster.engine.connections)
        Object.assign(schedules!.runs!, { rowsMax: 100 });
    stage.work = failFirst;
    const begun = stage.cluster.now;
    await schedule('flaky');
    await stage.cluster.advance(3_000);
    await scheduleMany(100);
    await stage.cluster.advance(62_000);
    const { runs, keptSince } = await list({ result: 'done', limit: 1_000 });
    expect([runs.length, await tell({ name: 'flaky' })]).toEqual([100, ['flaky 1 failed']]);
    expect(keptSince).toBeGreaterThan(begun + 1_000);
    expect((await list({ result: 'failed' })).keptSince).toBeLessThanOrEqual(begun);
  });

  it('is not complete for the time in which it was off, and prunes a removed handler (H2, H3)', async () => {
    await start(handlerWith({ keepRunsMs: '2m' }));
    await schedule('kept');
    await stage.cluster.advance(1_000);
    await deploy(handlerWith({}));
    await schedule('unkept');
    await stage.cluster.advance(1_000);
    expect(await list()).toMatchObject({ runs: [{ name: 'kept' }], keptSince: null, notKept: ['remind'] });
    await deploy(handlerWith({ keepRunsMs: '2m' }));
    expect((await list()).keptSince).toBeGreaterThan(stage.ticks[1]!.at);
    await deploy(() => []);
    await stage.cluster.advance(180_000);
    expect(await list()).toEqual({ runs: [], next: null, keptSince: null, notKept: [] });
  });
});

describe('the history beside indexed schedules', () => {
  async function start(methods: JobStage['methods']): Promise<void> {
    stage = new JobStage({ backend: 'engine' });
    await stage.start(methods, { schedules: 'indexed' });
    await stage.cluster.advance(2_000);
  }

  it('counts a full lane again only after it has grown (H3)', async () => {
    await start(handlerWith());
    const searches = [...stage.cluster.engine.connections].map(({ schedules }) =>
      jest.spyOn(Object.assign(schedules!.runs!, { rowsMax: 100 }), 'findExcess'),
    );
    const countWholeReads = () =>
      searches.flatMap(({ mock }) => mock.calls).filter(([, max]) => max === 100).length;
    const seen = [];
    for (const added of [1, 1, 1, 100, 1, 1, 1]) {
      await scheduleMany(added);
      await stage.cluster.advance(62_000);
      seen.push(countWholeReads());
    }
    expect(seen).toEqual([0, 0, 1, 2, 2, 2, 3]);
    expect((await tell({ limit: 1_000 })).length).toBeLessThanOrEqual(100);
  });

  it('adds no request to a run, and does not change when it starts (H1)', async () => {
    const measure = async (keepRunsMs: number) => {
      await start(handlerWith({ keepRunsMs }));
      const { engine, now } = stage.cluster;
      let writes = 0;
      engine.fault = ({ part, type }) =>
        void (writes += Number(type === 'write' && ['schedules', 'store'].includes(part)));
      await scheduleMany(200);
      await stage.cluster.advance(5_000);
      return { writes, starts: stage.ticks.map(({ at }) => at - now) };
    };
    const without = await measure(0);
    await stage.cluster.close();
    expect(await measure(60_000)).toEqual(without);
    expect(await tell({ limit: 1_000 })).toHaveLength(200);
  });

  it('has a cancellation by a node without the handler only after its transaction has committed', async () => {
    await start((node) => (node === 'shop@a' ? [] : handlerWith()()));
    await schedule('later', 60_000);
    for (const end of ['rollback', 'commit'] as const) {
      const transaction = new MemoryTransaction();
      await stage.call((crons) => crons.cancel('remind', 'later', { transaction }));
      expect(await tell()).toEqual([]);
      transaction[end]();
    }
    expect(await tell()).toEqual(['later 0 cancelled']);
  });

  it('is not complete for the time that a fail-over has lost (H2)', async () => {
    await start(handlerWith());
    const failOver = stage.cluster.engine.cutReplica();
    await schedule('lost');
    await stage.cluster.advance(2_000);
    failOver();
    await stage.cluster.advance(20_000);
    const { runs, keptSince } = await list();
    expect([runs, keptSince! > stage.ticks[0]!.at]).toEqual([[], true]);
  });

  it.each(['start', 'end'])(
    'warns of a fail-over that loses a run from its %s on, and no call (Q11, H2)',
    async (lost) => {
      await start(handlerWith());
      const { cluster } = stage;
      let finish = (): void => undefined;
      stage.work = () => stage.ticks.length > 1 || new Promise<void>((resolve) => (finish = resolve));
      await schedule('kept', 15_000);
      await cluster.advance(lost === 'start' ? 12_000 : 18_000);
      const failOver = cluster.engine.cutReplica();
      await stage.until(() => stage.ticks.length > 0);
      finish();
      await cluster.advance(100);
      failOver();
      await cluster.advance(15_000);
      expect(stage.warnings('CLUSTER_STORE_INCOMPLETE')).not.toEqual([]);
      expect((await list()).keptSince).toBeGreaterThan(stage.ticks[0]!.at);
    },
  );

  it('is not complete after a fail-over that keeps the record of a job, and loses its run (H2)', async () => {
    await start(() => [[ClusterCron('0 0 1 6 *', { name: 'report', keepRunsMs: '1d' })]]);
    // The second run waits for a second before it is stored.
    for (let runs = 0; runs < 2; runs++) {
      await stage.call((crons) => crons.run('report'));
      await stage.cluster.advance(200);
    }
    const failOver = stage.cluster.engine.cutReplica();
    await stage.cluster.advance(2_000);
    failOver();
    await stage.cluster.advance(15_000);
    const { runs, keptSince } = await list();
    expect([runs.length, keptSince! > stage.ticks[1]!.at]).toEqual([1, true]);
  });

  it('takes the run of a job from its record if its node has crashed before it was stored (H2)', async () => {
    await start(() => [[ClusterCron('0 0 1 6 *', { name: 'report', keepRunsMs: '1d' })]]);
    const { engine, now } = stage.cluster;
    engine.fault = ({ key }) => (key === 'runs' ? { delayMs: 3_600_000 } : undefined);
    await stage.call((crons) => crons.run('report'));
    await stage.cluster.advance(500);
    const { leader, nodes } = stage;
    stage.cluster.split(
      nodes.filter((name) => name !== leader.name),
      [leader.name],
    );
    await leader.stop();
    engine.fault = undefined;
    await stage.cluster.advance(40_000);
    const { runs, keptSince } = await list();
    expect([runs, keptSince! <= now]).toMatchObject([[{ result: 'done', durationMs: null }], true]);
  });

  it('names what is wrong with a query', async () => {
    await start(handlerWith());
    for (const [field, value] of Object.entries({
      result: 'ok',
      since: '7d',
      until: 1_700_000_000,
      after: 'x',
      limit: 0,
    }))
      await expect(list({ [field]: value })).rejects.toThrow(`${field} of crons.listRuns()`);
    await expect(stage.call((crons) => crons.deleteRuns('remind'))).rejects.toThrow(
      'pass the name of its schedule',
    );
  });
});

describe.each(SETUPS.slice(1))(
  'the history on %s after a crash of all nodes (H2)',
  (setup, backend, options) => {
    async function startBoth(): Promise<void> {
      stage = new JobStage({ backend });
      const report = ClusterCron('0 0 1 6 *', { name: 'report', keepRunsMs: '1d' });
      await stage.start(() => [...handlerWith()(), [report]], options);
      await stage.cluster.advance(5_000);
    }
    const runBoth = async () => {
      await schedule('lost');
      await stage.call((crons) => crons.run('report'));
      await stage.cluster.advance(2_000);
    };
    async function crashAll(meanwhile = (): void => undefined): Promise<void> {
      const { cluster } = stage;
      cluster.engine.isAvailable = false;
      await Promise.all(cluster.nodes.map((node) => node.stop()));
      meanwhile();
      cluster.engine.isAvailable = true;
      await Promise.all(cluster.nodes.map((node) => node.start()));
      await cluster.advance(40_000);
    }

    it('is not complete for the time that a fail-over has lost meanwhile', async () => {
      await startBoth();
      const failOver = stage.cluster.engine.cutReplica();
      await runBoth();
      await crashAll(failOver);
      expect(stage.ticks).toHaveLength(2);
      for (const query of [{ handler: 'remind' }, { handler: 'report' }]) {
        const { runs, keptSince } = await list(query);
        expect([runs, keptSince! > stage.ticks[1]!.at]).toEqual([[], true]);
      }
    });

    it.each([
      ['has not restarted', (): void => undefined],
      ['has restarted two minutes earlier', (): void => stage.cluster.engine.restart()],
    ])('stays complete if the engine %s', async (_name, disturb) => {
      await startBoth();
      await runBoth();
      await stage.cluster.advance(30_000);
      disturb();
      await stage.cluster.advance(120_000);
      await crashAll();
      const queries = [{ handler: 'report' }, ...(setup === 'the index' ? [{ handler: 'remind' }] : [])];
      for (const query of queries) {
        const { runs, keptSince } = await list(query);
        expect([runs.length, keptSince! <= stage.ticks[0]!.at]).toEqual([1, true]);
      }
    });
  },
);

it.each(SETUPS)(
  'a lone node on %s stops at once, and has its last runs after the restart',
  async (_, backend, options) => {
    class Reminders {
      @OnClusterSchedule('remind', { keepRunsMs: '1d' })
      send(): void {}
    }
    stage = new JobStage();
    const cluster = await ClusterTestingModule.start({
      seed: 1,
      nodes: 1,
      backend,
      disks: backend === 'mesh',
      options,
      module: (node) => ({ imports: [node], providers: [Reminders] }),
    });
    stage.cluster = cluster;
    const { leader } = stage;
    const begun = cluster.now;
    for (const name of ['a', 'b']) {
      await schedule(name);
      await cluster.advance(100);
    }
    const stoppedAt = cluster.now;
    await leader.stop();
    expect(cluster.now - stoppedAt).toBeLessThan(500);
    await leader.start();
    await cluster.advance(20_000);
    expect([await tell(), (await list()).keptSince! <= begun]).toEqual([['b 1 done', 'a 1 done'], true]);
  },
);
