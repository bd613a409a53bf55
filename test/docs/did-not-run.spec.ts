/** Each cause in "A schedule did not run" gives the answer that the page names, and the diagram has each state. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Injectable, type Type } from '@nestjs/common';
import {
  ClusterCrons,
  ClusterLocks,
  LeaderOnly,
  OnClusterSchedule,
  PostponeError,
  WithLock,
  type ClusterOptions,
  type ScheduleHandlerStatus,
} from '@nest-cluster/core';
import { ClusterTestingModule, MemoryTransaction } from '@nest-cluster/testing';
import { readPages } from './pages.js';

const MINUTE = 60_000;
const KEPT = { keepRunsMs: '7d' } as const;

@Injectable()
class Handlers {
  @OnClusterSchedule('quick', KEPT)
  succeed(): void {}

  @OnClusterSchedule('strict', { threshold: '1m', ...KEPT })
  succeedInTime(): void {}

  @OnClusterSchedule('off', { disabled: true })
  stayOff(): void {}

  @OnClusterSchedule('broken', { attempts: 2, backoffMs: '1m' })
  fail(): void {
    throw new Error('declined');
  }

  @OnClusterSchedule('tidy', { attempts: 1, keepFailedMs: '1m', ...KEPT })
  failAndGo(): void {
    throw new Error('declined');
  }

  @OnClusterSchedule('early')
  postpone(): void {
    throw new PostponeError('1h');
  }

  @OnClusterSchedule('locked')
  @WithLock('report')
  async lock(): Promise<void> {}

  @OnClusterSchedule('hanging', { concurrency: 1 })
  hang({ signal }: { signal: AbortSignal }): Promise<void> {
    return new Promise((resolve) => signal.addEventListener('abort', () => resolve()));
  }
}

@Injectable()
class LeaderHandler {
  @OnClusterSchedule('led')
  @LeaderOnly()
  lead(): void {}
}

let cluster: ClusterTestingModule;
let crons: ClusterCrons;

afterEach(() => cluster?.close());

describe.each(['a mesh', 'the index'])('on %s', (backend) => {
  async function start(options: ClusterOptions = {}, providers: Type[] = [Handlers]): Promise<void> {
    const isIndexed = backend === 'the index';
    cluster = await ClusterTestingModule.start({
      time: 'virtual',
      nodes: ['a'],
      ...(isIndexed && { backend: 'engine' }),
      options: { ...options, ...(isIndexed && { schedules: 'indexed' }) },
      module: (clusterModule) => ({ imports: [clusterModule], providers }),
    });
    crons = cluster.node('a').get(ClusterCrons);
  }

  async function scheduleAndWait(handler: string, name = 'x', ms = 15_000): Promise<void> {
    await cluster.finish(crons.schedule(handler, { name, delay: 0 }));
    await cluster.advance(ms);
  }

  const read = (handler: string, name = 'x') => cluster.finish(crons.getSchedule(handler, name));
  const findHandler = (handler: string): ScheduleHandlerStatus | undefined =>
    crons.handlers().find(({ name }) => name === handler);
  const listResults = async (handler: string): Promise<string[]> =>
    (await cluster.finish(crons.listRuns({ handler, name: 'x' }))).runs.map(({ result }) => result);

  it('a schedule is gone after a success, a cancellation and keepFailedMs, and the history tells which', async () => {
    await start();
    await scheduleAndWait('quick');
    await crons.schedule('strict', { name: 'x', delay: '1h' });
    await crons.cancel('strict', 'x');
    await scheduleAndWait('tidy', 'x', 3 * MINUTE);
    const handlers = ['quick', 'strict', 'tidy'];
    for (const handler of handlers) expect(await read(handler)).toBeUndefined();
    expect(await Promise.all(handlers.map(listResults))).toEqual([['done'], ['cancelled'], ['failed']]);
  });

  it('a replaced schedule has only its later time and data', async () => {
    await start();
    const at = cluster.now + 60 * MINUTE;
    await crons.schedule('quick', { name: 'x', delay: '5s', data: 1 });
    await crons.schedule('quick', { name: 'x', at, data: 2 });
    await cluster.advance(15_000);
    expect(await read('quick')).toMatchObject({ state: 'scheduled', next: at, data: 2, waitingSince: null });
  });

  it('a dropped tick counts in missed', async () => {
    await start();
    await crons.schedule('strict', { name: 'x', every: '1h' });
    await cluster.skip(70 * MINUTE);
    await cluster.advance(30_000);
    expect(await read('strict')).toMatchObject({ state: 'scheduled', missed: 1, waitingSince: null });
    expect(await listResults('strict')).toEqual(['missed']);
  });

  it('a misspelt and a disabled handler are blocked', async () => {
    await start();
    await scheduleAndWait('quik');
    await scheduleAndWait('off');
    expect(await read('quik')).toMatchObject({ state: 'blocked', isDisabled: false });
    expect(await read('off')).toMatchObject({ state: 'blocked', isDisabled: true });
  });

  it('a pause of the schedule differs from one of its handler', async () => {
    await start();
    await crons.schedule('quick', { name: 'x', delay: '5s' });
    await crons.pause('quick', 'x');
    await crons.pauseHandler('strict');
    await scheduleAndWait('strict');
    for (const handler of ['quick', 'strict']) expect(await read(handler)).toMatchObject({ state: 'paused' });
    expect([findHandler('quick')?.isPaused, findHandler('strict')?.isPaused]).toEqual([false, true]);
  });

  it('an error makes it retrying, and then failed', async () => {
    await start();
    await scheduleAndWait('broken');
    expect(await read('broken')).toMatchObject({ state: 'retrying', history: [{ error: 'declined' }] });
    await cluster.advance(MINUTE);
    expect(await read('broken')).toMatchObject({ state: 'failed', last: { error: 'declined' }, next: null });
  });

  it('a postponed one is retrying, with postponedTo', async () => {
    await start();
    await scheduleAndWait('early');
    const schedule = await read('early');
    expect(schedule).toMatchObject({ state: 'retrying', history: [] });
    expect(schedule?.running?.postponedTo).toBe(schedule?.next);
  });

  it('a wait for a lock shows in postponedAt after 30 s', async () => {
    await start();
    await cluster.finish(cluster.node('a').get(ClusterLocks).acquire('report'));
    await scheduleAndWait('locked');
    expect((await read('locked'))?.running).not.toHaveProperty('postponedAt');
    await cluster.advance(20_000);
    const schedule = await read('locked');
    expect(schedule).toMatchObject({ state: 'running', running: { postponedAt: expect.any(Number) } });
    expect(schedule?.running).not.toHaveProperty('postponedTo');
  });

  it('a method that hangs is running, and keeps the next schedule from its slot', async () => {
    await start();
    await scheduleAndWait('hanging');
    await scheduleAndWait('hanging', 'y', MINUTE);
    expect(await read('hanging')).toMatchObject({ state: 'running', waitingSince: null });
    expect(await read('hanging', 'y')).toMatchObject({
      state: 'scheduled',
      waitingSince: expect.any(Number),
    });
    expect(findHandler('hanging')).toMatchObject({ running: 1, isBlocked: false });
  });

  it('maintenance mode leaves it scheduled, and blocks its handler', async () => {
    await start({ holdWork: true });
    await scheduleAndWait('quick', 'x', MINUTE);
    expect(await read('quick')).toMatchObject({ state: 'scheduled', waitingSince: expect.any(Number) });
    expect(findHandler('quick')).toMatchObject({ running: 0, isBlocked: true });
  });
});

/** With a method of its own, the leader does not yield to the worker. */
class LeaderRoute {
  @LeaderOnly()
  answer(): void {}
}

it('a leader without the leader-only handler leaves it scheduled, and blocks the handler', async () => {
  cluster = await ClusterTestingModule.start({
    time: 'virtual',
    backend: 'engine',
    nodes: ['api', 'worker'],
    module: (clusterModule, name) => ({
      imports: [clusterModule],
      providers: name === 'worker' ? [LeaderHandler] : [LeaderRoute],
    }),
  });
  await cluster.node('worker').stop();
  await cluster.settled();
  await cluster.node('worker').start();
  crons = cluster.node('api').get(ClusterCrons);
  await crons.schedule('led', { name: 'x', delay: 0 });
  await cluster.advance(MINUTE);
  expect(await crons.getSchedule('led', 'x')).toMatchObject({ state: 'scheduled' });
  expect(crons.handlers()).toMatchObject([{ isBlocked: true, nodes: ['worker'] }]);
});

it('a rollback leaves neither a schedule nor a run', async () => {
  cluster = await ClusterTestingModule.start({
    time: 'virtual',
    backend: 'engine',
    nodes: ['a'],
    options: { schedules: 'indexed' },
    module: (clusterModule) => ({ imports: [clusterModule], providers: [Handlers] }),
  });
  crons = cluster.node('a').get(ClusterCrons);
  const transaction = new MemoryTransaction();
  await crons.schedule('quick', { name: 'x', delay: 0 }, { transaction });
  transaction.rollback();
  await cluster.advance(5_000);
  expect(await crons.getSchedule('quick', 'x')).toBeUndefined();
  expect(await crons.listRuns({ handler: 'quick', name: 'x' })).toMatchObject({ runs: [] });
});

it.each(['scheduled', 'running', 'retrying', 'failed', 'paused', 'blocked'])(
  'the diagram and the page have the state %s',
  (state) => {
    expect(readFileSync(join(__dirname, '../../docs/images/states.svg'), 'utf8')).toContain(`>${state}<`);
    expect(readPages('operate/troubleshooting')).toContain(`| \`${state}\``);
  },
);
