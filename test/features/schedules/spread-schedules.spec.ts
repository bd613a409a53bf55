/** Handlers with `runOn: 'any'` (Q13), and what a backlog costs (Q9), in whole applications with virtual time. */
import {
  ClusterCrons,
  OnClusterSchedule,
  type ClusterSchedule,
  type ClusterScheduleOptions,
  type ScheduleIndex,
} from '@nest-cluster/core';
import { aborted, JobStage, type SeenTick } from '../jobs/jobs.fixture.js';

type Setup = 'a mesh' | 'an engine' | 'the index' | 'an index without the optional parts';
const ANY = { runOn: 'any', concurrency: 2 } as const;
let stage: JobStage;
afterEach(() => stage.cluster.close());

const indexes = (): ScheduleIndex[] => stage.cluster.engine.connections.map(({ schedules }) => schedules!);
const names = (): string[] => stage.ticks.map(({ name }) => name);
const runsOn = (name: string): SeenTick[] => stage.ticks.filter(({ node }) => node === name);
const lasting =
  (ms: number) =>
  ({ node }: SeenTick): Promise<void> =>
    new Promise((resolve) => stage.cluster.node(node).cluster.internals.runtime.after(ms, resolve));

async function start(setup: Setup, options: ClusterScheduleOptions, handlers = ['mail']): Promise<void> {
  stage = new JobStage({ backend: setup === 'a mesh' ? 'mesh' : 'engine' });
  await stage.start(
    () => handlers.map((name) => [OnClusterSchedule(name, options)]),
    setup.includes('index') ? { schedules: 'indexed' } : {},
  );
  if (setup === 'an index without the optional parts')
    for (const index of indexes()) {
      const original = index.due.bind(index);
      const due: ScheduleIndex['due'] = (queries, signal) =>
        original(
          queries.map(({ known: _known, ...query }) => query),
          signal,
        );
      Object.assign(index, { due, reserve: undefined, countDue: undefined });
    }
  await stage.cluster.advance(5_000);
}

function make(
  count: number,
  timing: Omit<ClusterSchedule, 'name'> = { delay: 0 },
  handler = 'mail',
): Promise<unknown> {
  return stage.call((crons) =>
    Promise.all(
      Array.from({ length: count }, (_, at) => crons.schedule(handler, { name: `n${at}`, ...timing })),
    ),
  );
}

/** Counts what the indexes answer from now on. */
function watchIndexes(): { rows: number; bytes: number; refused: number } {
  const seen = { rows: 0, bytes: 0, refused: 0 };
  const count = async (answers: ReturnType<ScheduleIndex['due']>): ReturnType<ScheduleIndex['due']> => {
    for (const { bytes } of (await answers).flat())
      [seen.rows, seen.bytes] = [seen.rows + 1, seen.bytes + bytes.length];
    return answers;
  };
  for (const index of indexes()) {
    const original = { ...index };
    index.due = (...args) => count(original.due(...args));
    if (original.reserve) index.reserve = (...args) => count(original.reserve!(...args));
    index.write = async (...args) => {
      const written = await original.write(...args);
      seen.refused += written.results.filter((result) => result === false).length;
      return written;
    };
  }
  return seen;
}

for (const setup of ['a mesh', 'an engine', 'the index', 'an index without the optional parts'] as const)
  describe(`runOn: 'any' with ${setup} (Q13)`, () => {
    it('runs each schedule once, and fills the places of all nodes', async () => {
      await start(setup, ANY);
      stage.work = lasting(200);
      await make(90, { delay: 2_000 });
      await stage.cluster.advance(6_500);
      expect([names().length, new Set(names()).size]).toEqual([90, 90]);
      for (const runs of stage.nodes.map(runsOn)) {
        expect(runs.length).toBeGreaterThan(20);
        expect(runs.filter(({ at }, place) => at - (runs[place - 2]?.at ?? 0) < 199)).toEqual([]);
      }
    });

    it('leaves nothing to nodes that hang after quick runs, and cancels a run there', async () => {
      await start(setup, ANY);
      stage.work = (tick) =>
        tick.node !== 'shop@c' && runsOn(tick.node).length > 10 ? aborted(tick) : lasting(20)(tick);
      await make(120, { delay: 2_000 });
      await stage.cluster.advance(7_000);
      expect(stage.nodes.map((node) => runsOn(node).length)).toEqual([12, 12, 96]);
      const { name, signal } = runsOn('shop@b').at(-1)!;
      expect(await stage.call((crons) => crons.cancel('mail', name))).toBe('running');
      await stage.cluster.advance(200);
      expect(signal.aborted).toBe(true);
    });

    it('repeats the runs of a lost node on the only one with room, with a greater token', async () => {
      await start(setup, ANY);
      const [dead, free] = stage.cluster.nodes.filter((node) => !node.isLeader);
      stage.work = (tick) => (tick.node === free!.name ? lasting(500)(tick) : new Promise(() => undefined));
      await make(20);
      await stage.until(() => names().length === 20);
      stage.cluster.split([dead!.name], [free!.name, stage.leader.name]);
      await stage.until(() => names().length === 22);
      await stage.cluster.advance(5_000);
      expect(runsOn(dead!.name)).toHaveLength(2);
      for (const first of runsOn(dead!.name)) {
        const later = stage.ticks.slice(20).filter(({ id }) => id === first.id);
        expect(later).toMatchObject([{ node: free!.name, attempt: 2 }]);
        expect(later[0]!.token).toBeGreaterThan(first.token);
      }
    });

    it('shows the backlog and its nodes, and follows a pause', async () => {
      await start(setup, ANY);
      stage.work = lasting(8_000);
      await make(30);
      await stage.cluster.advance(6_000);
      for (const node of stage.cluster.nodes)
        expect(node.get(ClusterCrons).handlers()).toMatchObject([
          { due: 24, running: 6, runners: stage.nodes },
        ]);
      await stage.call((crons) => crons.pauseHandler('mail'));
      await stage.cluster.advance(6_000);
      expect([names().length, stage.crons.handlers()[0]?.due]).toEqual([6, 0]);
      stage.work = () => undefined;
      await stage.call((crons) => crons.resumeHandler('mail'));
      await stage.cluster.advance(3_000);
      expect(names()).toHaveLength(30);
    });

    it('starts recurring ticks on time', async () => {
      await start(setup, ANY);
      await make(15, { every: 1_000 });
      await stage.cluster.advance(5_500);
      expect(new Set(stage.ticks.map(({ id }) => id)).size).toBe(75);
      expect(stage.ticks.filter(({ at, scheduledAt }) => at > scheduledAt + 200)).toEqual([]);
    });

    it('skips no tick that has only waited for a place, also on a node that joins', async () => {
      await start(setup, { ...ANY, missed: 'skip' });
      await stage.cluster.node('shop@c').stop();
      stage.work = lasting(2_000);
      await make(50, { every: '1h', startAt: stage.cluster.now + 2_000 });
      await stage.cluster.advance(5_000);
      await stage.cluster.node('shop@c').start();
      await stage.until(() => names().length === 50);
      expect(runsOn('shop@c').length).toBeGreaterThan(0);
    });
  });

describe('reservations (Q13)', () => {
  it.each([
    ['end', 0, true],
    ['never end', 60_000, false],
  ])('that %s decide whether the stock of a hung node runs', async (_, earlier, runs) => {
    await start('the index', ANY);
    for (const index of indexes()) {
      const reserve = index.reserve!.bind(index);
      index.reserve = (queries, range, signal) =>
        reserve(queries, { ...range, after: range.after - earlier }, signal);
    }
    stage.work = (tick) =>
      tick.node !== 'shop@c' && runsOn(tick.node).length > 10 ? aborted(tick) : lasting(20)(tick);
    await make(90, { delay: 2_000 });
    await stage.cluster.advance(7_000);
    expect(names().length === 90).toBe(runs);
  });

  it('do not strand a claim whose answer was lost', async () => {
    await start('the index', ANY);
    const { engine } = stage.cluster;
    await make(1, { delay: 2_000 });
    engine.fault = ({ part, type, key }) => {
      if (part !== 'schedules' || type !== 'write' || key !== 'mail/n0') return undefined;
      engine.fault = () => undefined;
      return { loses: 'answer' };
    };
    await stage.until(() => names().length > 0);
    expect(stage.ticks).toMatchObject([{ attempt: 1 }]);
    expect(Object.assign({}, stage.ticks[0]).signal).toBeInstanceOf(AbortSignal);
  });
});

describe('idle runners (Q13)', () => {
  const makeOne = (name: string, delay = 0): Promise<void> =>
    stage.call((crons) => crons.schedule('mail', { name, delay }));

  it.each([
    ['that is due later', 9, 5_000, () => make(9, { delay: 5_000 })],
    ['that is due now', 9, 0, () => make(9)],
    ['with one for each', 3, 0, () => make(3)],
    ['with one for each, which is due later', 3, 5_000, () => make(3, { delay: 5_000 })],
    [
      'that is made one by one',
      6,
      0,
      async () => {
        for (const name of 'uvwxyz') await makeOne(name).then(() => stage.cluster.advance(30));
      },
    ],
  ])('share a small batch %s', async (_, count, delay, makeAll) => {
    await start('the index', { runOn: 'any' });
    stage.work = aborted;
    await makeAll();
    await stage.cluster.advance(delay + 300);
    expect(names()).toHaveLength(count);
    expect(stage.nodes.filter((node) => runsOn(node).length === 0)).toEqual([]);
  });

  it.each([
    [0, 0],
    [100, 1],
  ])('are not all woken by a lone schedule with a delay of %i ms', async (delay, reads) => {
    await start('the index', ANY);
    let requests = 0;
    stage.cluster.engine.fault = ({ part, type }) =>
      void (requests += Number(part === 'schedules' && type === 'list'));
    const countRequests = async (act: (name: string) => unknown): Promise<number> => {
      const [before, end] = [requests, stage.cluster.now + 6_000];
      for (const name of 'qrstuvwxyz') {
        await act(name);
        await stage.cluster.advance(470);
      }
      await stage.cluster.advance(end - stage.cluster.now);
      return requests - before;
    };
    await stage.call((crons) => crons.schedule('mail', { name: 'later', delay: '1d' }));
    const idle = await countRequests(() => undefined);
    // A read counts the schedules and reserves them.
    expect((await countRequests((name) => makeOne(name, delay))) - idle).toBeLessThanOrEqual(20 * reads + 3);
    expect(names()).toHaveLength(10);
  });

  it('get a lone schedule at once if it was offered to a full one', async () => {
    await start('the index', { runOn: 'any', concurrency: 1 });
    stage.work = aborted;
    await make(2);
    await stage.until(() => names().length === 2);
    stage.work = lasting(1);
    for (const name of 'uvwxyz') {
      await makeOne(name);
      await stage.cluster.advance(200);
      expect(names()).toContain(name);
    }
  });
});

describe('a backlog in the index (Q9)', () => {
  it.each([
    ['the index', false],
    ['an index without the optional parts', true],
  ] as const)('makes nodes contend with %s: %s', async (setup, contends) => {
    await start(setup, ANY);
    stage.cluster.engine.fault = ({ part }) =>
      part === 'schedules' ? { delayMs: 2, answerMs: 2 } : undefined;
    const seen = watchIndexes();
    await make(150, { delay: 2_000 });
    await stage.until(() => names().length === 150);
    expect(seen.refused > 0).toBe(contends);
  });

  it.each(['leader', 'any'] as const)(
    'is not downloaded again while it waits, with runOn: %s',
    async (runOn) => {
      await start('the index', { runOn, concurrency: 2 });
      stage.work = aborted;
      await make(40);
      await stage.cluster.advance(20_000);
      const seen = watchIndexes();
      await stage.cluster.advance(20_000);
      expect(seen.bytes).toBe(0);
      expect(stage.crons.handlers()[0]?.runners).toEqual(runOn === 'any' ? stage.nodes : [stage.leader.name]);
    },
  );

  for (const [count, runOn] of [
    [5, 'leader'],
    [100, 'leader'],
    [100, 'any'],
  ] as const)
    it(`of ${count} handlers with runOn: ${runOn} costs at most three rows for a run, and delays no other handler`, async () => {
      const handlers = Array.from({ length: count }, (_, at) => `h${at}`);
      await start('the index', { runOn, concurrency: runOn === 'any' ? 1 : 3 }, [...handlers, 'urgent']);
      stage.work = lasting(1_000);
      for (const handler of handlers) await make(50, { delay: 3_000 }, handler);
      const seen = watchIndexes();
      await stage.cluster.advance(12_300);
      await make(1, { delay: 0 }, 'urgent');
      await stage.cluster.advance(300);
      expect(stage.ticks.filter(({ job }) => job === 'urgent')).toHaveLength(1);
      expect(names().length).toBeGreaterThan(27 * count);
      expect(seen.rows / names().length).toBeLessThanOrEqual(3);
    }, 120_000);

  it('fills at most 16 MiB of a node beside its runs, over all handlers', async () => {
    const handlers = Array.from({ length: 30 }, (_, at) => `h${at}`);
    await start('the index', { concurrency: 50 }, handlers);
    stage.work = aborted;
    for (const handler of handlers) await make(110, { delay: 5_000, data: 'x'.repeat(16_000) }, handler);
    const seen = watchIndexes();
    await stage.cluster.advance(15_000);
    expect(names()).toHaveLength(1_500);
    expect(seen.bytes).toBeLessThan(1_500 * 16_500 + 2 ** 24);
  }, 120_000);

  it('includes the ticks behind a hung run of their own schedule (C13)', async () => {
    await start('the index', {});
    stage.work = aborted;
    await make(1, { every: 2_000 });
    await stage.cluster.advance(8_000);
    expect(stage.crons.handlers()).toMatchObject([
      { due: 0, waitingSince: stage.ticks[0]!.scheduledAt + 2_000 },
    ]);
    await stage.cluster.skip(300_000);
    await stage.until(() => stage.warnings('CLUSTER_JOB_DELAYED').length === 3);
  });
});
