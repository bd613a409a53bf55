/** Under default options, no work is dropped by a deploy, an outage, a pause or a wrong clock (C7, C16, C20, Q1, Q5, Q6). */
import {
  ClusterCron,
  ClusterCrons,
  ClusterLeadership,
  LeaderOnly,
  OnClusterSchedule,
} from '@nest-cluster/core';
import { aborted, type SeenTick } from '../jobs/jobs.fixture.js';
import { BacklogStage } from './backlog.fixture.js';

const [MINUTE_MS, HOUR_MS, DAY_MS] = [60_000, 3_600_000, 86_400_000];

let stage: BacklogStage;
const sleep = (ms: number) =>
  new Promise<void>((wake) =>
    stage.cluster.nodes.find(({ isRunning }) => isRunning)!.cluster.internals.runtime.after(ms, wake),
  );
const runner = () => stage.cluster.node(stage.ticks.at(-1)!.node);
const find = (name = 'n0') => stage.call((crons) => crons.getSchedule('mail', name));
const fail = () => Promise.reject(new Error('503'));

async function begin(work: (tick: SeenTick) => unknown, count = 1): Promise<void> {
  stage.work = work;
  await stage.add(count);
  await stage.until(() => stage.ticks.length === count);
}

async function interruptEngine(ms: number): Promise<void> {
  stage.cluster.engine.isAvailable = false;
  await stage.cluster.advance(ms);
  stage.cluster.engine.isAvailable = true;
}

type Signals = Record<string, (tick: SeenTick) => AbortSignal>;
const SIGNALS: Signals = {
  own: (tick) => tick.signal,
  combined: (tick) => AbortSignal.any([tick.signal, new AbortController().signal]),
  "leader's": (tick) => stage.cluster.node(tick.node).get(ClusterLeadership).signal,
};

/** Mails 20 customers, and leaves its loop without an error when the signal aborts. */
async function beginMailing(kind: string): Promise<Set<number>> {
  const mailed = new Set<number>();
  await begin(async (tick) => {
    const signal = SIGNALS[kind]!(tick);
    for (let customer = 0; customer < 20 && !signal.aborted; customer++)
      await sleep(1_000).then(() => mailed.add(customer));
  });
  return mailed;
}

/** Like `fetch()`, it leaves a listener on the signal. */
const lastFor = (ms: number) => async (tick: SeenTick) => {
  tick.signal.addEventListener('abort', () => undefined);
  await sleep(ms);
};

afterEach(() => stage.cluster.close());

describe.each(['the index', 'a mesh'] as const)('a shutdown with %s', (setup) => {
  beforeEach(() => void (stage = new BacklogStage(setup)));

  it.each(Object.keys(SIGNALS))('repeats a run that returns on its %s signal', async (kind) => {
    await stage.startWith(OnClusterSchedule('mail', { attempts: 1 }));
    const mailed = await beginMailing(kind);
    await runner().stop();
    await stage.until(() => mailed.size === 20);
    expect(stage.ticks.map(({ id }) => id)).toEqual([stage.ticks[0]?.id, stage.ticks[0]?.id]);
  });

  it.each([{}, { threshold: '1d' }, { missed: 'skip' }] as const)(
    'lets the short runs of a backlog with %j finish once',
    async (options) => {
      await stage.startWith(OnClusterSchedule('mail', options));
      stage.work = lastFor(2_000);
      await stage.add(5);
      await stage.cluster.advance(1_000);
      await stage.add(35, { delay: 0 }, 'later');
      await runner().stop();
      await stage.cluster.advance(20_000);
      expect(stage.ticks).toHaveLength(40);
    },
  );

  it.each([
    ['never reads its signal', {}, () => sleep(7_000)],
    ['has atMostOnce', { guarantee: 'atMostOnce' }, lastFor(7_000)],
  ] as const)('repeats no run that %s', async (_what, options, work) => {
    await stage.startWith(OnClusterSchedule('mail', options));
    await begin(work);
    await runner().stop();
    await stage.cluster.advance(20_000);
    expect(stage.ticks).toHaveLength(1);
  });

  it('counts as a crash for the run that has begun it', async () => {
    await stage.startWith(OnClusterSchedule('mail'));
    const closed: string[] = [];
    await begin(({ node }) =>
      stage.cluster
        .node(node)
        .app.close()
        .then(() => closed.push(node)),
    );
    for (let turn = 0; turn < 20; turn++) {
      await stage.cluster.advance(2_000);
      for (const name of closed.splice(0)) {
        await stage.cluster.node(name).stop();
        await stage.cluster.node(name).start();
      }
    }
    expect([stage.ticks.length, (await find())?.state]).toEqual([5, 'failed']);
  });
});

describe('an engine', () => {
  beforeEach(() => void (stage = new BacklogStage('the index')));

  it.each(Object.keys(SIGNALS))(
    'with a long outage repeats a run that returns on its %s signal',
    async (kind) => {
      await stage.startWith(OnClusterSchedule('mail'));
      const mailed = await beginMailing(kind);
      await interruptEngine(12_000);
      await stage.until(() => mailed.size === 20);
      expect(stage.ticks).toHaveLength(2);
    },
  );

  it('with a long outage repeats a run that first combines its signal after the abort', async () => {
    await stage.startWith(OnClusterSchedule('mail'));
    await begin(({ signal }) => sleep(11_000).then(() => AbortSignal.any([signal]).aborted));
    await interruptEngine(12_000);
    await stage.cluster.advance(60_000);
    expect(stage.ticks).toHaveLength(2);
  });

  it('with a long outage repeats no run that takes its signal and never looks at it', async () => {
    await stage.startWith(OnClusterSchedule('mail'));
    await begin(({ signal }) => sleep(11_000).then(() => signal));
    await interruptEngine(12_000);
    await stage.cluster.advance(60_000);
    expect(stage.ticks).toHaveLength(1);
  });

  it('with a long outage repeats a run with a combined signal on a runtime that hides those', async () => {
    const listSymbols = Object.getOwnPropertySymbols;
    await stage.startWith(OnClusterSchedule('mail'));
    const mailed = await beginMailing('combined');
    Object.getOwnPropertySymbols = (value) => (value instanceof AbortSignal ? [] : listSymbols(value));
    await interruptEngine(12_000).finally(() => (Object.getOwnPropertySymbols = listSymbols));
    await stage.cluster.advance(60_000);
    expect(mailed.size).toBe(20);
  });

  it.each([
    ['doubles no finished run', [], 10],
    ['aborts leader-only runs at once', [LeaderOnly()], 20],
  ])('with a short outage %s', async (_what, decorators, runs) => {
    await stage.startWith(OnClusterSchedule('mail'), ...decorators);
    await begin(lastFor(6_000), 10);
    await interruptEngine(6_000);
    await stage.cluster.advance(30_000);
    expect(stage.ticks).toHaveLength(runs);
  });

  it("with a short outage repeats a run that first reads its leader's signal in it", async () => {
    await stage.startWith(OnClusterSchedule('mail'));
    let mails = 0;
    await begin(async (tick) => {
      await sleep(5_500);
      if (!SIGNALS["leader's"]!(tick).aborted) mails++;
    });
    await interruptEngine(6_000);
    await stage.cluster.advance(30_000);
    expect(mails).toBe(1);
  });

  it('with a short outage repeats a run that throws in it, even without retries', async () => {
    await stage.startWith(OnClusterSchedule('mail', { retry: false }));
    await begin(({ attempt }) => (attempt === 1 ? sleep(5_500).then(fail) : undefined));
    await interruptEngine(6_000);
    await stage.cluster.advance(30_000);
    expect(stage.ticks).toHaveLength(2);
  });

  it('that one node cannot reach has its run aborted before another node takes it', async () => {
    await stage.startWith(OnClusterSchedule('mail'));
    let abortedAt = Infinity;
    await begin((tick) => aborted(tick).finally(() => (abortedAt = Math.min(abortedAt, stage.cluster.now))));
    const { name } = runner();
    stage.cluster.split(
      stage.nodes.filter((other) => other !== name),
      [name],
    );
    await stage.cluster.eventually('another node runs it', () => stage.ticks.length === 2, 100_000);
    expect(abortedAt).toBeLessThan(stage.ticks[1]!.at);
  });
});

describe('the default retries', () => {
  beforeEach(() => {
    stage = new BacklogStage('the index');
    stage.nodes = ['shop@a'];
    stage.work = fail;
  });

  it('of a handler are 25 attempts in half a day', async () => {
    await stage.startWith(OnClusterSchedule('mail'));
    await stage.add(1);
    for (let state = await find(); state?.state !== 'failed'; state = await find())
      await stage.pass(Math.max(0, (state?.next ?? 0) - stage.cluster.now));
    const hours = (stage.ticks.at(-1)!.at - stage.ticks[0]!.at) / HOUR_MS;
    expect([stage.ticks.length, Math.round(hours)]).toEqual([25, 13]);
  });

  it.each([
    [10_000, 5],
    [100_000, 7],
  ])('give way to a next tick after %d ms with %d attempts', async (every, attempts) => {
    await stage.startWith(OnClusterSchedule('mail'));
    await stage.add(1, { every });
    const isOver = () => stage.ticks.at(-1)?.id !== stage.ticks[0]?.id;
    await stage.cluster.eventually('the next tick runs', isOver, 3 * every + MINUTE_MS);
    expect(stage.ticks).toHaveLength(attempts + 1);
  });

  it.each([
    [{}, 1],
    [{ retry: true }, 5],
  ])('of a job with %j are %d attempts', async (options, attempts) => {
    await stage.startWith(ClusterCron('0 0 29 2 *', { name: 'report', ...options }));
    await stage.call((crons) => crons.run('report'));
    await stage.cluster.advance(MINUTE_MS);
    expect(stage.ticks).toHaveLength(attempts);
  });
});

describe.each(['the index', 'an engine'] as const)('with %s', (setup) => {
  beforeEach(() => {
    stage = new BacklogStage(setup);
    stage.nodes = ['shop@a'];
  });

  it.each([
    [{}, 1],
    [{ missed: 'each' }, 2],
    [{ missed: 'skip' }, 0],
    [{ threshold: '1d' }, 0],
  ] as const)('two ticks with %j make %d runs days later', async (options, runs) => {
    await stage.startWith(OnClusterSchedule('mail', options));
    await stage.add(1, { every: 7 * DAY_MS });
    await stage.leader.stop();
    await stage.cluster.skip(17 * DAY_MS);
    await stage.cluster.node('shop@a').start();
    await stage.cluster.advance(20_000);
    expect(stage.ticks).toHaveLength(runs);
    await stage.call((crons) => crons.pauseHandler('mail'));
    await stage.pass(14 * DAY_MS);
    await stage.cluster.advance(20_000);
    expect(stage.ticks).toHaveLength(runs);
    await stage.call((crons) => crons.resumeHandler('mail'));
    await stage.cluster.advance(20_000);
    expect(stage.ticks).toHaveLength(2 * runs);
  });

  it('run() brings a schedule back after the clock was ahead', async () => {
    await stage.startWith(OnClusterSchedule('mail'));
    await stage.add(1, { every: 5_000 });
    const clock = Reflect.get(stage.crons, 'clock') as { now(): number };
    const ahead = jest.spyOn(clock, 'now').mockImplementation(() => stage.cluster.now + HOUR_MS);
    await stage.cluster.advance(20_000);
    ahead.mockRestore();
    await stage.cluster.advance(20_000);
    stage.ticks.length = 0;
    await stage.cluster.advance(10_000);
    expect(stage.ticks).toHaveLength(0);
    await stage.call((crons) => crons.run('mail', 'n0'));
    await stage.cluster.advance(12_000);
    expect(stage.ticks.filter(({ isManual }) => !isManual).length).toBeGreaterThanOrEqual(2);
  });
});

it.each(['an engine', 'a mesh'] as const)(
  'with %s, failed schedules have a room of their own',
  async (setup) => {
    stage = new BacklogStage(setup);
    stage.nodes = ['shop@a'];
    stage.work = fail;
    await stage.startWith(OnClusterSchedule('mail', { attempts: 1, concurrency: 100 }));
    const data = 'x'.repeat(16_000);
    const count = async (prefix: string) =>
      (await stage.call((crons) => crons.listSchedules({ limit: 2_000 }))).filter(({ name }) =>
        name.startsWith(prefix),
      ).length;
    const deleted = () => stage.lines.filter((line) => line.includes('was deleted, because'));
    await stage.add(300, { delay: 0, data }, 'old');
    await stage.cluster.advance(5_000);
    await stage.add(500, { delay: MINUTE_MS, data }, 'new');
    await expect(stage.add(30, { delay: DAY_MS, data }, 'more')).rejects.toMatchObject({
      code: 'CLUSTER_BUSY',
    });
    await stage.call((crons) => crons.run('mail', 'old0'));
    await stage.cluster.advance(5_000);
    expect([await count('old'), await count('new'), deleted()]).toEqual([300, 500, []]);
    await stage.pass(MINUTE_MS);
    await stage.until(() => stage.ticks.length === 801);
    await stage.cluster.advance(5_000);
    const left = await count('old');
    expect([left > 0 && left < 30, await count('new'), deleted().length]).toEqual([true, 500, 300 - left]);
  },
);

describe('in production', () => {
  const { NODE_ENV } = process.env;
  beforeEach(() => void (process.env['NODE_ENV'] = 'production'));
  afterEach(() => void (process.env['NODE_ENV'] = NODE_ENV));
  const handler = () => [[OnClusterSchedule('mail')]];
  const deployed = { cluster: 'shop', schedulesInMemory: false };

  it.each([
    ['a test node with any name', { cluster: 'shop' }],
    ['the cluster of a test runner', { ...deployed, cluster: `shop-test-${process.pid}` }],
  ])('%s needs no disk', async (_, options) => {
    stage = new BacklogStage('a mesh');
    await stage.start(handler, options);
    await stage.add(1, { delay: 0 });
    await stage.cluster.advance(5_000);
    expect(stage.ticks).toHaveLength(1);
  });

  it('a handler needs a disk, an engine or the choice of memory', async () => {
    stage = new BacklogStage('a mesh');
    await expect(stage.start(handler, deployed)).rejects.toThrow(
      /CLUSTER_STORE_DIRECTORY.*CLUSTER_SCHEDULES_IN_MEMORY/,
    );
    for (const [setup, methods, options] of [
      [
        'a mesh',
        () => [[OnClusterSchedule('mail', { disabled: true })], [ClusterCron('@daily', { name: 'a' })]],
        deployed,
      ],
      ['an engine', handler, deployed],
    ] as const) {
      stage = new BacklogStage(setup);
      await stage.start(methods, options);
      await stage.cluster.close();
    }
    stage = new BacklogStage('a mesh');
    await stage.start(handler, { ...deployed, schedulesInMemory: true });
    await stage.call((crons: ClusterCrons) => crons.schedule('mail', { name: 'n0', delay: 0 }));
    await stage.until(() => stage.ticks.length === 1);
  });
});
