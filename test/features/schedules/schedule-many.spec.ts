/** `scheduleMany()` means the same as single calls, on each backend (Q2). */
import {
  OnClusterSchedule,
  ScheduleManyError,
  type ClusterCrons,
  type ClusterSchedule,
} from '@nest-cluster/core';
import { seededRandom } from '@nest-cluster/protocol';
import { fakeCrons, MemoryTransaction } from '@nest-cluster/testing';
import { JobStage } from '../jobs/jobs.fixture.js';

const FAR = Date.UTC(2090, 0);
let stage: JobStage;

const listOf = (count: number): ClusterSchedule[] =>
  Array.from({ length: count }, (_, at) => ({ name: `n${at}`, at: FAR }));
const read = async (crons: ClusterCrons, handler: string): Promise<unknown[]> =>
  (await crons.listSchedules({ handler, limit: 1_000 })).map(({ name, at, expression, data }) => [
    name,
    at,
    expression,
    data,
  ]);

async function start(backend: 'mesh' | 'engine', isIndexed: boolean): Promise<void> {
  stage = new JobStage({ backend });
  await stage.start(() => [[OnClusterSchedule('mail')]], isIndexed ? { schedules: 'indexed' } : {});
  await stage.cluster.advance(3_000);
}

async function compareWithSingleCalls(crons: ClusterCrons, transaction?: MemoryTransaction): Promise<void> {
  const random = seededRandom(1);
  for (const condition of [{}, { if: 'absent' }, {}] as const) {
    const all = Array.from({ length: 20 }, () => ({
      name: `n${Math.floor(random() * 25)}`,
      data: random(),
      ...(random() < 0.5 ? { at: FAR } : { cron: '0 0 29 2 *' }),
    }));
    const expected: unknown[] = [];
    for (const each of all) expected.push(await crons.schedule('single', each, condition));
    expect(await crons.scheduleMany('many', all.values(), { ...condition, transaction })).toEqual(
      'if' in condition ? expected : undefined,
    );
  }
  transaction?.commit();
  expect(await read(crons, 'many')).toEqual(await read(crons, 'single'));
}

async function refuseBadItems(crons: ClusterCrons): Promise<void> {
  for (const [item, code, text] of [
    [{ name: 'bad' }, 'CLUSTER_OPTIONS_INVALID', 'index 300 (bad)'],
    [{ name: 'big', at: FAR, data: 'x'.repeat(20_000) }, 'CLUSTER_VALUE_TOO_LARGE', 'index 300 (big)'],
    [null as never, 'CLUSTER_OPTIONS_INVALID', 'index 300 is'],
  ] as const)
    await expect(crons.scheduleMany('bad', [...listOf(300), item])).rejects.toMatchObject({
      code,
      message: expect.stringContaining(text),
    });
  await expect(crons.scheduleMany('bad', { name: 'a', at: FAR } as never)).rejects.toThrow(
    /must be an array/,
  );
  expect(await crons.scheduleMany('bad', [], { if: 'absent' })).toEqual([]);
  expect(await read(crons, 'bad')).toEqual([]);
}

describe('scheduleMany() of fakeCrons()', () => {
  it('means the same as single calls, checks all items first, and is typed', async () => {
    await compareWithSingleCalls(fakeCrons());
    await refuseBadItems(fakeCrons());
    const typed = fakeCrons<{ mail: { to: string } }>();
    // @ts-expect-error The data has another type.
    await typed.scheduleMany('mail', [{ name: 'a', delay: 0, data: 1 }]);
    const made: boolean[] = await typed.scheduleMany('mail', [{ name: 'a', delay: 0, data: { to: 'b' } }], {
      if: 'absent',
    });
    expect(made).toEqual([false]);
  });
});

describe('scheduleMany()', () => {
  afterEach(() => stage.cluster.close());

  it.each([
    ['mesh', false],
    ['engine', false],
    ['engine', true],
  ] as const)(
    'means the same as single calls on the backend %s, with the index: %s',
    async (backend, isIndexed) => {
      await start(backend, isIndexed);
      await stage.call((crons) => compareWithSingleCalls(crons));
      await stage.call(refuseBadItems);
      const [, cancelled] = await stage.call((crons) =>
        Promise.all([
          crons.scheduleMany('mail', [...listOf(300), { name: 'now', delay: 0 }]),
          crons.cancel('mail', 'n299'),
          crons.scheduleMany('mail', [{ name: 'n298', delay: 0 }]),
        ]),
      );
      await stage.cluster.advance(2_000);
      expect([cancelled, stage.ticks.map(({ name }) => name).sort()]).toEqual(['cancelled', ['n298', 'now']]);
    },
  );

  it.each([
    [{}, 'last'],
    [{ if: 'absent' }, 'first'],
  ] as const)('with %j runs a name that the list has twice once, with its %s data', async (options, data) => {
    await start('engine', true);
    stage.cluster.engine.fault = () => ({ delayMs: 30 });
    const twice = { name: 'twice', delay: 0 };
    const list = [{ ...twice, data: 'first' }, ...listOf(1_500), { ...twice, data: 'last' }];
    await stage.call((crons) => crons.scheduleMany('mail', list, options));
    await stage.cluster.advance(2_000);
    expect(stage.ticks.map((tick) => tick.data)).toEqual([data]);
  });

  it('follows a transaction', async () => {
    await start('engine', true);
    await stage.call((crons) => compareWithSingleCalls(crons, new MemoryTransaction()));
    const transaction = new MemoryTransaction();
    await stage.call((crons) => crons.scheduleMany('mail', listOf(3), { transaction }));
    transaction.rollback();
    expect(await stage.call((crons) => read(crons, 'mail'))).toEqual([]);
  });

  it('gives the items to repeat if it fails halfway', async () => {
    await start('engine', true);
    const { engine } = stage.cluster;
    engine.fault = ({ type, key }) =>
      type === 'write' && key === 'mail/n256' ? { loses: 'answer' } : undefined;
    const error = await stage.call((crons) =>
      crons.scheduleMany('mail', listOf(600)).catch((each: unknown) => each),
    );
    if (!(error instanceof ScheduleManyError)) throw new Error('the call must fail');
    expect([error.code, error.remaining]).toEqual(['CLUSTER_STORE_UNAVAILABLE', listOf(600).slice(256)]);
    expect(error.message).toContain('256 of 600');
    engine.fault = () => undefined;
    await stage.call((crons) => crons.scheduleMany('mail', error.remaining));
    expect(await stage.call((crons) => read(crons, 'mail'))).toHaveLength(600);
  });
});
