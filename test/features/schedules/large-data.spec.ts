/** The limit of a schedule's data, and what `scheduleDataBytesMax` changes (Q16). */
import { Readable } from 'node:stream';
import {
  ClusterCrons,
  ClusterStore,
  OnClusterSchedule,
  type ClusterOptions,
  type IndexedSchedule,
  type ScheduleIndex,
} from '@nest-cluster/core';
import { MemoryTransaction } from '@nest-cluster/testing';
import { JobStage } from '../jobs/jobs.fixture.js';

const LARGEST = 256 * 1024;
const RAISED: ClusterOptions = { schedules: 'indexed', scheduleDataBytesMax: LARGEST };
const TOO_LARGE = { code: 'CLUSTER_VALUE_TOO_LARGE' };
/** A text takes four more bytes as a value. */
const fill = (letter: string): string => letter.repeat(LARGEST - 4);
const many = (count: number, data: unknown, prefix = 'n') =>
  Array.from({ length: count }, (_, at) => ({ name: prefix + at, delay: 0, data }));
let stage: JobStage;
let lines: string[];

async function start(
  options: ClusterOptions,
  backend: 'engine' | 'mesh' = 'engine',
  handler = OnClusterSchedule('mail'),
): Promise<void> {
  lines = [];
  const note = (line: unknown): void => void lines.push(String(line));
  stage = new JobStage({ backend, logger: { log: () => undefined, warn: note, error: note } });
  await stage.start(() => [[handler]], options);
}

/** Collects the rows of each request to the index, and of each answer. */
function watchRows(): (readonly IndexedSchedule[])[] {
  const seen: (readonly IndexedSchedule[])[] = [];
  for (const { schedules } of stage.cluster.engine.connections) {
    const index = schedules as Required<ScheduleIndex>;
    for (const method of ['due', 'reserve', 'page', 'read'] as const) {
      const ask = index[method].bind(index) as (...args: unknown[]) => Promise<IndexedSchedule[]>;
      index[method] = (async (...args: unknown[]) => {
        const answer = await ask(...args);
        seen.push(answer.flat());
        return answer;
      }) as never;
    }
    const write = index.write.bind(index);
    index.write = (writes, signal) => {
      seen.push(writes.flatMap(({ id, row }) => (row ? [{ id, ...row }] : [])));
      return write(writes, signal);
    };
  }
  return seen;
}

afterEach(() => stage.cluster?.close());

it('names the handler whose data is refused, and logs that once with the remedy', async () => {
  await start({ schedules: 'indexed' });
  const [item] = many(1, 'x'.repeat(16_384));
  const refusal = {
    ...TOO_LARGE,
    message: expect.stringMatching(/exceeds 16384 bytes.* mail, or raise scheduleDataBytesMax/),
  };
  await expect(stage.call((crons) => crons.schedule('mail', item!))).rejects.toMatchObject(refusal);
  await expect(stage.call((crons) => crons.scheduleMany('mail', [item!]))).rejects.toMatchObject(refusal);
  await expect(stage.call((crons) => crons.scheduleMany('other', [item!]))).rejects.toMatchObject(TOO_LARGE);
  expect(lines.filter((line) => line.includes('refused'))).toEqual([
    expect.stringMatching(/^a schedule of mail was refused.*scheduleDataBytesMax/),
    expect.stringMatching(/^a schedule of other was refused.*scheduleDataBytesMax/),
  ]);
});

it.each([
  [
    { schedules: 'mirrored' as const, scheduleDataBytesMax: 65_536 },
    /scheduleDataBytesMax.*without schedules: 'indexed'/,
  ],
  [{ ...RAISED, scheduleDataBytesMax: LARGEST + 1 }, /scheduleDataBytesMax.*from 16384 to 262144/],
])('stops the start with %j', (options, message) => expect(start(options)).rejects.toThrow(message));

it('refuses large data without the index, before any write', async () => {
  await start(RAISED, 'mesh');
  const items = [...many(300, 1), ...many(1, fill('a'), 'large')];
  const refusal = { ...TOO_LARGE, message: expect.stringContaining('a mesh has no index') };
  await expect(stage.call((crons) => crons.scheduleMany('mail', items))).rejects.toMatchObject(refusal);
  await expect(stage.call((crons) => crons.schedule('mail', items.at(-1)!))).rejects.toMatchObject(refusal);
  await stage.cluster.advance(5_000);
  expect([stage.ticks, await stage.call((crons) => crons.listSchedules())]).toEqual([[], []]);
  expect(lines.filter((line) => line.includes('refused'))).toHaveLength(1);
});

it('takes the largest data at once after the start, also in transactions, and no byte more', async () => {
  await start(RAISED);
  const transaction = new MemoryTransaction();
  await stage.call((crons) =>
    crons.schedule('mail', { name: 'a', delay: 0, data: fill('a') }, { transaction }),
  );
  await stage.call((crons) => crons.scheduleMany('mail', many(2, fill('b')), { transaction }));
  await stage.cluster.finish(Promise.resolve(transaction.commit()));
  await expect(
    stage.call((crons) => crons.schedule('mail', { name: 'c', delay: 0, data: `${fill('c')}c` })),
  ).rejects.toMatchObject(TOO_LARGE);
  await stage.until(() => stage.ticks.length === 3);
  expect(stage.ticks.map(({ name, data }) => data === fill(name === 'a' ? 'a' : 'b'))).toEqual([
    true,
    true,
    true,
  ]);
});

it('keeps the order of calls that are not awaited (Q2)', async () => {
  await start(RAISED);
  const [, result] = await stage.call((crons) =>
    Promise.all([
      crons.schedule('mail', { name: 'a', delay: '1h', data: fill('a') }),
      crons.cancel('mail', 'a'),
    ]),
  );
  expect(result).toBe('cancelled');
});

it('repeats a run with its former data after it has scheduled its own name and failed', async () => {
  await start(RAISED);
  stage.work = async ({ name, data, attempt, node }) => {
    if (data !== fill('a')) return;
    await stage.cluster
      .node(node)
      .get(ClusterCrons)
      .schedule('mail', { name, delay: 0, data: fill('b') });
    if (attempt === 1) throw new Error('the first attempt fails');
  };
  await stage.call((crons) => crons.schedule('mail', { name: 'a', delay: 0, data: fill('a') }));
  await stage.until(() => stage.ticks.length === 3);
  expect(stage.ticks.map(({ data }) => (data as string)[0])).toEqual(['a', 'a', 'b']);
});

it('is imported by a node without the option, but not without the index', async () => {
  await start(RAISED);
  await stage.call((crons) => crons.schedule('mail', { name: 'a', delay: '10s', data: fill('a') }));
  const file = await stage.cluster.finish(Readable.from(stage.leader.get(ClusterStore).export()).toArray());
  const importInto = async (options: ClusterOptions): Promise<unknown> => {
    await stage.cluster.close();
    await start(options);
    return stage.cluster.finish(stage.leader.get(ClusterStore).import(() => Readable.from(file)));
  };
  await expect(importInto({})).rejects.toThrow(/nothing was imported.*mail.*the index is not on yet/);
  await importInto({ schedules: 'indexed' });
  await stage.until(() => stage.ticks[0]?.data === fill('a'));
});

it.each([
  ['without keys', {}],
  ['with keys', { runOn: 'any', concurrencyKey: () => 'one', concurrencyPerKey: 5 }],
] as const)('sends few large rows in one request, also after a restart, %s', async (_, options) => {
  await start(RAISED, 'engine', OnClusterSchedule('mail', options));
  await stage.call((crons) => crons.pauseHandler('mail'));
  await stage.call((crons) => crons.scheduleMany('mail', many(200, 1, 'brief')));
  const large = many(250, 'x'.repeat(70_000));
  let seen = watchRows();
  const countMost = (): number =>
    Math.max(...seen.map((rows) => rows.filter(({ bytes }) => bytes.length > 70_000).length));
  await stage.call((crons) => Promise.all(large.map((each) => crons.schedule('mail', each))));
  await stage.call((crons) => Promise.all(large.map(({ name }) => crons.getSchedule('mail', name))));
  // A batch of writes ends at 4 MiB.
  expect(countMost()).toBe(60);
  await stage.cluster.restart();
  seen = watchRows();
  expect(await stage.call((crons) => crons.listSchedules({ limit: 1_000 }))).toHaveLength(450);
  await stage.call((crons) => crons.resumeHandler('mail'));
  await stage.until(() => stage.ticks.length === 450);
  // Each of the ten places may add one.
  expect(countMost()).toBeLessThanOrEqual(74);
});

it.each(['leader', 'any'] as const)('gets no reply of 10 MB with many slots and runOn %s', async (runOn) => {
  await start(RAISED, 'engine', OnClusterSchedule('mail', { runOn, concurrency: 150 }));
  await stage.call((crons) => crons.pauseHandler('mail'));
  await stage.call((crons) => crons.scheduleMany('mail', many(130, fill('a'))));
  const seen = watchRows();
  expect(await stage.call((crons) => crons.listSchedules())).toHaveLength(100);
  await stage.call((crons) => crons.resumeHandler('mail'));
  await stage.until(() => stage.ticks.length === 130);
  expect(new Set(stage.ticks.map(({ data }) => data))).toEqual(new Set([fill('a')]));
  const sizes = seen.map((rows) => rows.reduce((sum, { bytes }) => sum + bytes.length, 0));
  // PostgreSQL sends them in base64.
  expect(Math.max(...sizes) * 1.36).toBeLessThan(10_000_000);
});

it('makes the same requests for small schedules with and without the option', async () => {
  const countRows = async (options: ClusterOptions): Promise<number[]> => {
    await start(options);
    await stage.cluster.advance(3_000);
    const seen = watchRows();
    await stage.call((crons) => crons.scheduleMany('mail', many(300, 1)));
    await stage.until(() => stage.ticks.length === 300);
    const counts = seen.map(({ length }) => length);
    await stage.cluster.close();
    return counts;
  };
  expect(await countRows(RAISED)).toEqual(await countRows({ schedules: 'indexed' }));
});
