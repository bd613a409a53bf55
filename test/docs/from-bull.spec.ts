/** The recipes and traps of `docs/start/from-bull.md` hold. `test/long/package/from-bull.spec.ts` compares the page with the real BullMQ. */
import { Injectable, Logger, type Provider } from '@nestjs/common';
import {
  ClusterCrons,
  OnClusterSchedule,
  WithLock,
  WithRateLimit,
  type ClusterOptions,
  type ClusterTick,
  type RateLimitOptions,
} from '@nest-cluster/core';
import { ClusterTestingModule } from '@nest-cluster/testing';
import { Receipts } from './printed/bull-after.js';
import { Imports } from './printed/bull-steps.js';
import { workers } from './printed/bull-workers.js';
import { Shops, Smtp, Tasks } from './services.js';

let cluster: ClusterTestingModule;

async function startNodes(providers: Provider[], options: ClusterOptions = {}): Promise<ClusterCrons> {
  cluster = await ClusterTestingModule.start({
    time: 'virtual',
    backend: 'engine',
    nodes: ['a', 'b'],
    options: { schedules: 'indexed', ...options },
    module: (clusterModule) => ({ imports: [clusterModule], providers }),
  });
  return cluster.node('a').get(ClusterCrons);
}

/** Work that goes on until the test ends it. */
class HeldWork {
  readonly begun: string[] = [];
  private readonly ends: (() => void)[] = [];
  private isOpen = false;

  readonly run = async (kind: string, id: string): Promise<void> => {
    this.begun.push(`${kind} ${id}`);
    if (!this.isOpen) await new Promise<void>((end) => this.ends.push(end));
  };

  endCurrent(): void {
    for (const end of this.ends.splice(0)) end();
  }

  endAll(): void {
    this.isOpen = true;
    this.endCurrent();
  }
}

const listTasks = (count: number, ...kinds: string[]) =>
  Array.from({ length: count }, (_, id) => ({
    name: `${id}`,
    delay: 0,
    data: { kind: kinds[id % kinds.length], id: `${id}` },
  }));

afterEach(async () => {
  await cluster.close();
  jest.restoreAllMocks();
});

it('the former queue keeps the first receipt of an order, and does not retry it', async () => {
  const send = jest.fn().mockRejectedValue(new Error('the mailbox is full'));
  const crons = await startNodes([Receipts, { provide: Smtp, useValue: { send } }]);
  await cluster.finish(crons.pauseHandler('receipt'));
  for (const to of ['ada', 'bob']) await cluster.finish(cluster.node('a').get(Receipts).request('7', to));
  await cluster.finish(crons.resumeHandler('receipt'));
  await cluster.advance(30_000);
  expect(send.mock.calls).toEqual([['ada']]);
  const left = await cluster.finish(crons.listSchedules({ handler: 'receipt', limit: 1 }));
  expect(left).toMatchObject([{ name: 'order-7', state: 'failed' }]);
  expect(await cluster.finish(crons.cancelAll('receipt'))).toBe(1);
  expect(await cluster.finish(crons.listSchedules({ handler: 'receipt', limit: 1 }))).toEqual([]);
});

it('each queue of the list has slots of its own, which its kinds share', async () => {
  const work = new HeldWork();
  const crons = await startNodes([...workers, { provide: Tasks, useValue: work }]);
  await cluster.finish(crons.scheduleMany('mail', listTasks(30, 'invite', 'remind')));
  await cluster.finish(crons.scheduleMany('media', listTasks(2, 'resize')));
  await cluster.advance(10_000);
  expect(work.begun.filter((task) => task.startsWith('resize'))).toHaveLength(2);
  expect(work.begun).toHaveLength(2 + 2 * 5);
  work.endAll();
  await cluster.advance(10_000);
  expect([work.begun.length, new Set(work.begun).size]).toEqual([32, 32]);
});

it('an urgent schedule overtakes a backlog on two nodes', async () => {
  const work = new HeldWork();
  const crons = await startNodes([...workers, { provide: Tasks, useValue: work }]);
  await cluster.finish(crons.scheduleMany('mail', listTasks(500, 'digest')));
  await cluster.advance(10_000);
  const urgent = { name: 'urgent', at: cluster.now - 3_600_000, data: { kind: 'reset', id: 'ada' } };
  await cluster.finish(crons.schedule('mail', urgent));
  // Otherwise each urgent schedule would raise the warning about a backlog.
  const stored = await cluster.finish(crons.getSchedule('mail', 'urgent'));
  expect(stored?.waitingSince).toBeGreaterThan(cluster.now - 1_000);
  for (let round = 0; round < 3; round++) {
    await cluster.advance(1_000);
    work.endCurrent();
  }
  expect(work.begun).toContain('reset ada');
  expect(work.begun.length).toBeLessThanOrEqual(40);
  work.endAll();
});

it('an import goes through its pages, repeats only the one that failed, and leaves its result', async () => {
  const importPage = jest.fn(async (_shop: string, page: number): Promise<boolean> => {
    if (importPage.mock.calls.length === 2) throw new Error('the shop is down');
    return page === 3;
  });
  const crons = await startNodes([Imports, { provide: Shops, useValue: { importPage } }]);
  const { store } = cluster.node('b');
  await cluster.finish(crons.schedule('import', { name: 'acme', delay: 0, data: { page: 1 } }));
  await cluster.eventually('the progress is there', () => store.has('import:acme'));
  expect(store.peek('import:acme')).toEqual({ page: 1, isDone: false });
  await cluster.advance(30_000);
  expect(importPage.mock.calls.map(([, page]) => page)).toEqual([1, 2, 2, 3]);
  expect(store.peek('import:acme')).toEqual({ page: 3, isDone: true });
  expect(await cluster.finish(crons.getSchedule('import', 'acme'))).toBeUndefined();
});

it('permits limit the runs of all nodes together', async () => {
  const work = new HeldWork();
  @Injectable()
  class Mails {
    @OnClusterSchedule('mail', { runOn: 'any', concurrency: 2 })
    @WithLock('mail', { permits: 3 })
    send({ name }: ClusterTick): Promise<void> {
      return work.run('mail', name);
    }
  }
  const crons = await startNodes([Mails]);
  await cluster.finish(crons.scheduleMany('mail', listTasks(20, 'invite')));
  await cluster.advance(60_000);
  expect(work.begun).toHaveLength(3);
  work.endAll();
  await cluster.eventually('all have run', () => work.begun.length === 20);
});

it('a limiter lets a burst through, keeps its rate afterwards, and names a leftover option', async () => {
  const warn = jest.spyOn(Logger.prototype, 'warn').mockImplementation();
  const times: number[] = [];
  @Injectable()
  class Mails {
    @OnClusterSchedule('mail', { runOn: 'any' })
    @WithRateLimit('mail', { limit: 50, intervalMs: 1000, burst: 50, duration: 1000 } as RateLimitOptions)
    async send(): Promise<void> {
      times.push(cluster.now);
    }
  }
  const crons = await startNodes([Mails]);
  await cluster.finish(crons.scheduleMany('mail', listTasks(200, 'invite')));
  await cluster.eventually('all have run', () => times.length === 200);
  const countWithin = (ms: number): number => times.filter((time) => time < Math.min(...times) + ms).length;
  expect(countWithin(1_000)).toBeGreaterThan(50);
  expect(countWithin(1_000)).toBeLessThanOrEqual(100);
  expect(countWithin(2_000)).toBeLessThanOrEqual(150);
  expect(warn).toHaveBeenCalledWith(expect.stringMatching(/^duration has no effect.*set intervalMs$/));
});

it.each([
  [undefined, 2],
  [30_000, 1],
])(
  'with the shutdownTimeoutMs %p, a run of 20 s begins %d times in a deploy',
  async (shutdownTimeoutMs, runs) => {
    const work = new HeldWork();
    const crons = await startNodes([...workers, { provide: Tasks, useValue: work }], { shutdownTimeoutMs });
    await cluster.finish(crons.scheduleMany('media', listTasks(1, 'resize')));
    await cluster.eventually('it has begun', () => work.begun.length === 1);
    const schedule = await cluster.finish(crons.getSchedule('media', '0'));
    const stopping = cluster.node(schedule?.running?.node ?? '').stop();
    await cluster.advance(20_000);
    work.endAll();
    await stopping;
    await cluster.advance(30_000);
    expect(work.begun).toHaveLength(runs);
  },
);

it('a nested instance is stored like its copies', async () => {
  class Address {
    readonly city = 'Oslo';
  }
  class OrderDto {
    readonly address = new Address();
  }
  const crons = await startNodes([]);
  const dto = new OrderDto();
  const schedule = (data: unknown) =>
    cluster.finish(crons.schedule('ship', { name: '7', delay: '1h', data }));
  for (const copy of [dto, JSON.parse(JSON.stringify(dto)), structuredClone(dto)]) {
    await schedule(copy);
    expect((await cluster.finish(crons.getSchedule('ship', '7')))?.data).toEqual({
      address: { city: 'Oslo' },
    });
  }
});

it('a schedule in onModuleInit is refused with the hook in which it works', async () => {
  const refusals: unknown[] = [];
  @Injectable()
  class Cleanup {
    constructor(private readonly crons: ClusterCrons) {}

    async onModuleInit(): Promise<void> {
      await this.crons
        .schedule('clean', { name: 'early', every: '1h' })
        .catch((error) => refusals.push(error));
    }

    async onApplicationBootstrap(): Promise<void> {
      await this.crons.schedule('clean', { name: 'in time', every: '1h' });
    }
  }
  const crons = await startNodes([Cleanup]);
  expect(String(refusals[0])).toMatch(/use schedules.* in onApplicationBootstrap/);
  expect(await cluster.finish(crons.listSchedules())).toMatchObject([{ name: 'in time' }]);
});
