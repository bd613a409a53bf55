/** The keys of a handler take turns (Q15), in whole applications with virtual time. */
import {
  ClusterRateLimiter,
  OnClusterSchedule,
  WithLock,
  WithRateLimit,
  type ClusterSchedule,
  type ClusterScheduleOptions,
  type ClusterTick,
  type ScheduleIndex,
} from '@nest-cluster/core';
import type { SeenTick } from '../jobs/jobs.fixture.js';
import { BacklogStage, type Setup } from './backlog.fixture.js';

const tenantOf = ({ data }: Pick<ClusterTick, 'data'>): string => data as string;
const keyed = (options: ClusterScheduleOptions = {}): MethodDecorator =>
  OnClusterSchedule('mail', { concurrency: 4, concurrencyKey: tenantOf, ...options });
let stage: BacklogStage;
afterEach(() => stage.cluster.close());

const indexes = (): ScheduleIndex[] => stage.cluster.engine.connections.map(({ schedules }) => schedules!);
const runsOf = (tenant: string): SeenTick[] => stage.ticks.filter(({ data }) => data === tenant);
const add = (tenant: string, count: number, timing: Partial<ClusterSchedule> = { delay: 0 }): Promise<void> =>
  stage.add(count, { ...timing, data: tenant }, `${tenant}-`);
const addEach = (count: number, make: (at: number) => Omit<ClusterSchedule, 'name'>): Promise<unknown> =>
  stage.call((crons) =>
    crons.scheduleMany(
      'mail',
      Array.from({ length: count }, (_, at) => ({ name: `n${at}`, ...make(at) })),
    ),
  );

async function start(setup: Setup, runMs: number, ...decorators: MethodDecorator[]): Promise<void> {
  stage = new BacklogStage(setup);
  await stage.startWith(...decorators);
  stage.work = stage.lasting(runMs);
}

async function measureWait(tenant = 'small'): Promise<number> {
  const since = stage.cluster.now;
  await add(tenant, 1);
  await stage.until(() => runsOf(tenant).length > 0);
  return runsOf(tenant)[0]!.at - since;
}

async function expectEachOnce(count: number): Promise<void> {
  await stage.awaitDone(count, 120_000);
  await stage.cluster.advance(4_000);
  expect([stage.ticks.length, new Set(stage.ticks.map(({ id }) => id)).size]).toEqual([count, count]);
}

/** The most runs of this length that one node had at a time. */
function countOverlap(runs: readonly SeenTick[], ms: number): number {
  return Math.max(
    ...runs.map(
      (run) =>
        runs.filter(({ node, at }) => node === run.node && at <= run.at && at > run.at - ms + 1).length,
    ),
  );
}

function watchWrites(): { claims: number; parks: number } {
  const seen = { claims: 0, parks: 0 };
  for (const index of indexes()) {
    const write = index.write.bind(index);
    index.write = (writes, signal) => {
      seen.claims += writes.filter(({ row }) => row?.state === 'running').length;
      seen.parks += writes.filter(({ row, expected }) => row?.revision === expected).length;
      return write(writes, signal);
    };
  }
  return seen;
}

describe.each([
  ['a mesh', 'leader'],
  ['an engine', 'any'],
  ['the index', 'leader'],
  ['the index', 'any'],
] as const)('concurrencyKey with %s and runOn %s (Q15)', (setup, runOn) => {
  const nodes = runOn === 'any' ? 3 : 1;

  it.each([undefined, 2])('lets a key pass a backlog that uses all of concurrencyPerKey: %s', async (cap) => {
    await start(setup, 500, keyed({ runOn, ...(cap && { concurrencyPerKey: cap }) }));
    await add('large', 50 * nodes);
    await stage.cluster.advance(3_000);
    expect(runsOf('large').length).toBeGreaterThanOrEqual(5 * (cap ?? 4) * nodes);
    expect(await measureWait()).toBeLessThan(cap ? 200 : 1_100);
    await expectEachOnce(50 * nodes + 1);
    expect(countOverlap(runsOf('large'), 500)).toBe(cap ?? 4);
  });

  it('keeps slots for quick runs beside a key with slow ones', async () => {
    await start(setup, 0, keyed({ runOn }));
    stage.work = (tick) => stage.lasting(tick.data === 'slow' ? 3_000 : 100)(tick);
    await add('slow', 60);
    await add('quick', 40 * nodes);
    await stage.cluster.advance(9_000);
    expect(runsOf('quick')).toHaveLength(40 * nodes);
  });

  it('takes no tick for late that has waited for its key', async () => {
    await start(setup, 2_000, keyed({ runOn, concurrencyPerKey: 1, missed: 'skip' }));
    await add('large', 10 * nodes, { every: '1h', startAt: stage.cluster.now + 6_000 });
    await expectEachOnce(10 * nodes);
  });

  it('caps manual runs, which then hold up no other key', async () => {
    await start(setup, 500, keyed({ runOn, concurrencyPerKey: 1 }));
    await add('large', 30, { every: '1h' });
    await stage.call((crons) =>
      Promise.all(Array.from({ length: 30 }, (_, at) => crons.run('mail', `large-${at}`))),
    );
    expect(await measureWait()).toBeLessThan(1_100);
    await expectEachOnce(31);
    expect(countOverlap(runsOf('large'), 500)).toBe(1);
  });

  it('counts a schedule under the key that a call has given it during its run', async () => {
    await start(setup, 2_000, keyed({ concurrencyPerKey: 1 }));
    await add('one', 1);
    await stage.cluster.advance(1_000);
    await add('two', 1);
    await stage.add(1, { delay: 0, data: 'two' }, 'one-');
    await expectEachOnce(3);
    expect(countOverlap(runsOf('two'), 2_000)).toBe(1);
  });
});

describe.each(['leader', 'any'] as const)('parked schedules with runOn %s (Q15)', (runOn) => {
  it('are sorted while all slots are taken, and then cost no write', async () => {
    await start('the index', 20_000, keyed({ runOn }));
    const writes = watchWrites();
    await add('large', 700);
    await stage.cluster.advance(5_000);
    const before = { ...writes };
    await stage.cluster.advance(10_000);
    expect([writes, writes.parks > 650, writes.claims]).toEqual([before, true, stage.ticks.length]);
    expect(await measureWait()).toBeLessThan(5_500);
  });

  it('do not include keys with one schedule', async () => {
    await start('the index', 200, keyed({ runOn, concurrencyPerKey: 1 }));
    const writes = watchWrites();
    await addEach(150, (at) => ({ delay: 0, data: `t${at}` }));
    await expectEachOnce(150);
    expect(writes).toEqual({ claims: 150, parks: 0 });
  });

  it('get their turns beside many keys with one schedule', async () => {
    await start('the index', 500, keyed({ runOn }));
    await add('large', 200);
    await addEach(300, (at) => ({ delay: 0, data: `t${at}` }));
    await stage.cluster.advance(3_000);
    stage.ticks.length = 0;
    await stage.cluster.advance(8_000);
    expect(runsOf('large').length).toBeGreaterThan(1);
    expect(runsOf('large').length).toBeLessThan(0.6 * stage.ticks.length);
  });

  it('take turns among more keys than one list has', async () => {
    await start('the index', 1_000, keyed({ runOn, concurrency: runOn === 'any' ? 20 : 60 }));
    await addEach(1_500, (at) => ({ delay: 0, data: `t${Math.floor(at / 5)}` }));
    await stage.awaitDone(1_050, 25_000);
    expect(new Set(stage.ticks.map(tenantOf)).size).toBe(300);
    await expectEachOnce(1_500);
  });

  it('do not circle through claims while their limit is paused', async () => {
    await start('the index', 0, keyed({ runOn }), WithRateLimit(tenantOf, { limit: 100, intervalMs: 1_000 }));
    await stage.cluster.finish(stage.leader.get(ClusterRateLimiter).pause('large', 90_000));
    const writes = watchWrites();
    await add('large', 200);
    await stage.cluster.advance(50_000);
    expect(writes.claims).toBeLessThan(30);
    expect(await measureWait()).toBeLessThan(200);
    await expectEachOnce(201);
  });

  it('do not wait for a limit that only other schedules of their key have', async () => {
    const recipientOf = ({ name }: ClusterTick): string => name.split('-')[0]!;
    const limit = WithRateLimit(recipientOf, { limit: 1, intervalMs: 3_600_000 });
    await start('the index', 100, keyed({ runOn, concurrencyPerKey: 1 }), limit);
    for (let at = 0; at < 30; at++)
      await stage.add(at < 12 ? 1 : 2, { delay: 100 * at, data: 'large' }, `r${at}-`);
    await stage.cluster.advance(8_000);
    expect(stage.ticks).toHaveLength(30);
  });

  it('all run, within their cap, with an index that has no groups', async () => {
    await start('the index', 200, keyed({ runOn, concurrencyPerKey: 1 }));
    for (const index of indexes()) Object.assign(index, { listGroups: undefined });
    await add('large', 40);
    await add('small', 2);
    await expectEachOnce(42);
    expect(countOverlap(runsOf('large'), 200)).toBe(1);
  });
});

describe('parked schedules (Q15)', () => {
  it.each([
    [10, 1_024, true],
    [10, 256, undefined],
    [2_000, 256, true],
  ])(
    'with %d bytes of data are written in batches of %d if takesLargeBatches is %s',
    async (length, size, takesLargeBatches) => {
      await start('the index', 60_000, keyed({ concurrencyPerKey: 1 }));
      for (const index of indexes()) Object.assign(index, { takesLargeBatches });
      await stage.call((crons) => crons.pauseHandler('mail'));
      await addEach(Math.max(size * 2, 1_000), () => ({ delay: 0, data: 'x'.repeat(length) }));
      const spies = indexes().map((index) => jest.spyOn(index, 'write'));
      await stage.call((crons) => crons.resumeHandler('mail'));
      await measureWait();
      // Each batch also has a witness.
      const largest = Math.max(
        ...spies.flatMap(({ mock }) => mock.calls.map(([{ length: count }]) => count - 1)),
      );
      expect(largest).toBeGreaterThanOrEqual(size);
      expect(largest).toBeLessThanOrEqual(size === 256 ? size : size + 256);
    },
  );

  it('run oldest first, and count as due since their own time', async () => {
    await start('the index', 2_000, keyed({ concurrencyPerKey: 1 }));
    const { now } = stage.cluster;
    await stage.call((crons) => crons.pauseHandler('mail'));
    await addEach(20, (at) => ({ at: now - 1_000 * at, data: 'large' }));
    await stage.call((crons) => crons.resumeHandler('mail'));
    await stage.cluster.advance(5_000);
    for (const tenant of 'abc') await add(tenant, 10);
    await add('large', 1);
    await stage.cluster.advance(6_000);
    const { due, waitingSince } = stage.crons.handlers()[0]!;
    expect(due).toBeGreaterThanOrEqual(51 - stage.ticks.length);
    expect(Math.abs(waitingSince! - now)).toBeLessThan(1_000);
    await expectEachOnce(51);
    const times = runsOf('large').map(({ scheduledAt }) => scheduledAt);
    expect(times).toEqual(times.toSorted((one, other) => one - other));
  });

  it('stay parked when their node reads for other handlers too', async () => {
    stage = new BacklogStage('the index');
    const others = [[OnClusterSchedule('plain')], [OnClusterSchedule('spread', { runOn: 'any' })]];
    await stage.start(() => [...others, [keyed({ concurrencyPerKey: 1 })]], { schedules: 'indexed' });
    await stage.cluster.advance(3_000);
    stage.work = stage.lasting(20_000);
    await add('large', 50);
    await stage.cluster.advance(3_000);
    const writes = watchWrites();
    await add('small', 1, { delay: 4_000 });
    await stage.cluster.advance(4_500);
    expect([runsOf('small').length, writes.parks]).toEqual([1, 0]);
  });

  it('are found after a pause of weeks, and so are schedules for a time among the bays', async () => {
    await start('the index', 500, keyed({ concurrencyPerKey: 1 }));
    await add('large', 20);
    await stage.cluster.advance(1_200);
    await stage.call((crons) => crons.pauseHandler('mail'));
    await add('ancient', 3, { at: Date.UTC(1990, 0) });
    await stage.cluster.advance(2_000);
    await stage.pass(20 * 86_400_000);
    await stage.call((crons) => crons.resumeHandler('mail'));
    await expectEachOnce(23);
  });

  it('are sorted again after a deploy has changed the key function', async () => {
    await start('the index', 0, keyed({ concurrencyKey: () => 'all', concurrencyPerKey: 1 }));
    stage.work = (tick) => stage.lasting(1_000)(tick);
    await add('large', 200);
    await add('small', 1, { delay: 2_000 });
    await stage.cluster.advance(4_000);
    expect(runsOf('small')).toHaveLength(0);
    stage.methods = () => [[keyed({ concurrencyPerKey: 1 })]];
    for (const node of stage.cluster.nodes) await stage.restart(node);
    await stage.cluster.advance(5_000);
    expect(runsOf('small')).toHaveLength(1);
  });
});

describe('a key function that fails (Q15)', () => {
  it.each<[string, () => unknown]>([
    ['JSON', () => JSON.parse('')],
    ['the type number', () => 7],
    ['the type undefined', () => undefined],
    ['a promise', () => Promise.reject(new Error('late'))],
  ])('loses nothing, and is reported once with "%s"', async (words, fail) => {
    await start('the index', 200, keyed({ concurrencyKey: fail as () => string, concurrencyPerKey: 2 }));
    await add('large', 10);
    await expectEachOnce(10);
    expect(countOverlap(stage.ticks, 200)).toBe(2);
    expect(stage.lines.filter((line) => line.includes('concurrencyKey'))).toEqual([
      expect.stringMatching(`concurrencyKey failed for the schedule mail/large-.*${words}`),
    ]);
  });
});

describe('a handler without concurrencyKey', () => {
  it.each([
    ['a keyed lock', WithLock(tenantOf), true],
    ['a keyed limit', WithRateLimit(tenantOf, { limit: 1, intervalMs: 8_000 }), true],
    ['runs whose locks are free', WithLock(({ name }: ClusterTick) => name), false],
  ])('parks nothing, and gets the right advice if it is filled by %s', async (_, gate, needsKeys) => {
    await start('the index', 8_000, OnClusterSchedule('mail', { concurrency: 2 }), gate);
    const lists = indexes().map((index) => jest.spyOn(index, 'listGroups'));
    const writes = watchWrites();
    await add('large', 100);
    await stage.cluster.eventually(
      'a warning',
      () => stage.warnings('CLUSTER_JOB_DELAYED').length === 3,
      400_000,
    );
    for (const warning of stage.warnings('CLUSTER_JOB_DELAYED'))
      expect([warning.includes('concurrencyKey'), warning.includes('Raise concurrency')]).toEqual([
        needsKeys,
        !needsKeys,
      ]);
    expect([writes.parks, lists.flatMap(({ mock }) => mock.calls)]).toEqual([0, []]);
  });
});
