/** How soon a schedule for now begins, and which requests that takes. */
import {
  ClusterBus,
  ClusterCrons,
  OnClusterSchedule,
  type ClusterTick,
  type ScheduleIndex,
} from '@nest-cluster/core';
import { ClusterTestingModule, MemoryTransaction } from '@nest-cluster/testing';
import { ModulesContainer } from '@nestjs/core';
import { aborted } from '../jobs/jobs.fixture.js';

let cluster: ClusterTestingModule;
let crons: ClusterCrons;
/** The node of each run. */
let runs: string[];
let requests: string[];

/** The node `api` makes the schedules, and has the handler only if it is alone. Resolves just after a regular read. */
async function start(workers: number, runOn: 'any' | 'leader' = 'any'): Promise<void> {
  [runs, requests] = [[], []];
  cluster = await ClusterTestingModule.start({
    seed: 1,
    nodes: [...['a', 'b', 'c'].slice(0, workers), 'api'],
    backend: 'engine',
    options: { schedules: 'indexed', shutdownTimeoutMs: 1_000 },
    module: (node, name) => {
      class Mails {
        @OnClusterSchedule('mail', { runOn, concurrency: 10 })
        send(tick: ClusterTick): unknown {
          runs.push(name);
          return tick.name.startsWith('long') && aborted(tick);
        }
      }
      return { imports: [node], providers: name !== 'api' || workers === 0 ? [Mails] : [] };
    },
  });
  crons = cluster.node('api').get(ClusterCrons);
  await cluster.advance(5_000);
  for (const node of cluster.nodes) {
    const providers = [...node.get(ModulesContainer).values()].flatMap((each) => [
      ...each.providers.values(),
    ]);
    const { instance } = providers.find(({ name }) => name === 'IndexedSchedules')!;
    const { index } = (instance as { opened: { requests: { index: Required<ScheduleIndex> } } }).opened
      .requests;
    for (const method of ['due', 'reserve', 'countDue'] as const) {
      const ask = index[method].bind(index) as (...args: unknown[]) => never;
      index[method] = (...args: unknown[]) => (requests.push(method), ask(...args));
    }
  }
  while (requests.length === 0) await cluster.advance(20);
  await cluster.advance(100);
  requests = [];
}

async function scheduleIn(names: readonly string[], delay = 0): Promise<MemoryTransaction> {
  const transaction = new MemoryTransaction();
  const list = names.map((name) => ({ name, delay }));
  await cluster.finish<unknown>(
    list.length === 1
      ? crons.schedule('mail', list[0]!, { transaction })
      : crons.scheduleMany('mail', list, { transaction }),
  );
  return transaction;
}

afterEach(() => cluster.close());

it.each([
  ['a single node', 0, 'any'],
  ['the leader', 2, 'leader'],
  ['any worker', 2, 'any'],
] as const)('begins a schedule on %s soon after its commit', async (_, workers, runOn) => {
  await start(workers, runOn);
  for (const [openMs, lateMs] of [
    [1, 15],
    [60, 50],
    [150, 50],
  ] as const) {
    const transaction = await scheduleIn([`after-${openMs}`]);
    await cluster.advance(openMs);
    expect(runs).toEqual([]);
    transaction.commit();
    await cluster.advance(lateMs);
    expect(runs.splice(0)).toHaveLength(1);
    await cluster.advance(50);
  }
});

it('shares the batch of a transaction among idle workers', async () => {
  await start(3);
  const transaction = await scheduleIn(Array.from({ length: 9 }, (_, at) => `long-${at}`));
  await cluster.advance(20);
  transaction.commit();
  await cluster.advance(300);
  expect(runs).toHaveLength(9);
  for (const name of 'abc') expect(runs.filter((each) => each === name).length).toBeGreaterThanOrEqual(2);
});

it('asks nothing for a later schedule, and soon stops asking after a rollback', async () => {
  await start(2);
  (await scheduleIn(['later'], 60_000)).commit();
  await cluster.advance(200);
  expect(requests).toEqual([]);
  (await scheduleIn(['x', 'y', 'z'])).rollback();
  await cluster.advance(200);
  expect(requests.splice(0).length).toBeLessThan(15);
  await cluster.advance(200);
  expect([requests, runs]).toEqual([[], []]);
});

it('begins a lone schedule at once without a read', async () => {
  await start(2);
  await cluster.finish(crons.schedule('mail', { name: 'ada', delay: 0, data: 'small' }));
  await cluster.advance(8);
  expect([runs.length, requests]).toEqual([1, []]);
});

it('finds a large lone schedule at once with one request, and sends neither its name nor its data', async () => {
  await start(2);
  const send = jest.spyOn(cluster.node('api').get(ClusterBus), 'send');
  await cluster.finish(crons.schedule('mail', { name: 'ada', delay: 0, data: 'large'.repeat(1_000) }));
  await cluster.advance(8);
  expect([runs.length, requests]).toEqual([1, ['reserve']]);
  expect(send.mock.calls.map((call) => call[2])).toEqual([['mail', '/', true, expect.any(Number)]]);
});

it('begins a lone schedule although an earlier one has woken nobody', async () => {
  await start(2);
  const transaction = await scheduleIn(['long-first']);
  await cluster.advance(300);
  transaction.commit();
  await cluster.finish(crons.schedule('mail', { name: 'long-second', delay: 0 }));
  await cluster.advance(50);
  expect(runs.sort()).toEqual(['a', 'b']);
});

it('makes one request a second on an idle worker', async () => {
  await start(2);
  await cluster.advance(3_000);
  expect(requests).toEqual(Array(6).fill('due'));
});
