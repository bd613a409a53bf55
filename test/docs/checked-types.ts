/** What applications can compile, and what they cannot. `npm run check` checks this file, and nothing runs it. */
import type { INestApplicationContext } from '@nestjs/common';
import {
  ClusterCrons,
  ClusterMessage,
  ClusterModule,
  ClusterTick,
  LEADER,
  LeaderOnly,
  OnClusterSchedule,
  WithLock,
  WithRateLimit,
  type ClusterBus,
  type ClusterLocks,
  type ClusterModuleAsyncOptions,
  type ClusterOptions,
  type ClusterSchedule,
  type ClusterScheduleOptions,
  type ClusterStore,
  type LockOptions,
  type RateLimitOptions,
  type StoreSetOptions,
} from '@nest-cluster/core';
import { postgresEngine } from '@nest-cluster/postgres';
import { fakeCrons, isolatedCluster } from '@nest-cluster/testing';
import { OnMessage } from './printed/typed-receiver.js';
import { OnSchedule, type Schedules } from './printed/typed-schedules.js';

export async function callTypedSchedules(crons: ClusterCrons<Schedules>, name: string): Promise<boolean> {
  await crons.schedule('clean-up', { name, cron: '@daily', timeZone: 'UTC', endAt: new Date() });
  await crons.run('a job');
  await crons.pause('clean-up', name);
  // @ts-expect-error The handler is misspelt.
  await crons.schedule('cleanup', { name, delay: 1 });
  // @ts-expect-error The data is wrong.
  await crons.schedule('remind-of-cart', { name, delay: 1, data: { cart: '7' } });
  // @ts-expect-error The data is missing.
  await crons.schedule('remind-of-cart', { name, delay: 1 });
  // @ts-expect-error It has no time.
  await crons.schedule('clean-up', { name });
  // @ts-expect-error It has two times.
  await crons.schedule('clean-up', { name, delay: 1, cron: '@daily' });
  // @ts-expect-error An interval has no time zone.
  await crons.schedule('clean-up', { name, every: '1h', timeZone: 'UTC' });
  // @ts-expect-error The handler is missing.
  await crons.cancel(name);
  // @ts-expect-error The name is missing.
  await crons.pause('clean-up', undefined);
  // @ts-expect-error The handler is misspelt.
  await crons.listSchedules({ handler: 'cleanup' });
  // @ts-expect-error The fake is typed, too.
  await fakeCrons<Schedules>().pauseHandler('cleanup');
  return crons.schedule('clean-up', { name, every: '1w' }, { if: 'absent' });
}

export class Receivers {
  readonly attempts = 3;

  @OnSchedule('clean-up', ({ attempts }: Receivers) => ({ attempts, threshold: '1w' }))
  takeNothing(): void {}

  @OnSchedule('remind-of-cart')
  async takeAnyTick(_tick: ClusterTick): Promise<void> {}

  // @ts-expect-error The handler is misspelt.
  @OnSchedule('cleanup')
  // @ts-expect-error The topic is misspelt.
  @OnMessage('tax.ad')
  misspell(): number {
    return 0;
  }

  // @ts-expect-error It takes the data in place of the tick.
  @OnSchedule('remind-of-cart')
  takeData(_data: { cart: number }): void {}

  // @ts-expect-error It expects more data.
  @OnSchedule('remind-of-cart')
  takeMore(_tick: ClusterTick<{ cart: number; user: string }>): void {}

  // @ts-expect-error The body is wrong.
  @OnMessage('tax.add')
  takeNumber({ body }: ClusterMessage<number>): number {
    return body;
  }

  // @ts-expect-error The answer is missing.
  @OnMessage('tax.add')
  answerNothing(): void {}
}

export async function callUntypedSchedules(
  app: INestApplicationContext,
  crons: ClusterCrons,
  schedule: ClusterSchedule<number>,
  name?: string,
): Promise<ClusterCrons[]> {
  await crons.schedule<number>('any', schedule);
  await crons.pause('any', name);
  await app.get(ClusterCrons).schedule('any', schedule);
  const typed: ClusterCrons<Schedules> = app.get(ClusterCrons);
  await callTypedSchedules(typed, 'real');
  await callTypedSchedules(fakeCrons(), 'fake');
  const mock: Pick<ClusterCrons, 'pause' | 'list'> = {
    pause: async (job) => void job.length,
    list: () => [],
  };
  jest.spyOn(crons, 'schedule').mockImplementation(async (handler, made) => mock.pause(handler, made.name));
  return [app.get(ClusterCrons), fakeCrons()];
}

export async function passDurations(
  store: ClusterStore,
  locks: ClusterLocks,
  bus: ClusterBus,
): Promise<unknown[]> {
  await store.set('key', 1, { ttl: '30s' });
  await store.get('key', { wait: '2s' });
  await locks.acquire('key', { ttlMs: '30s', waitMs: '1m' });
  await bus.request(LEADER, 'topic', 1, { timeoutMs: '30s' });
  // @ts-expect-error A count is no duration.
  await locks.acquire('key', { permits: '30s' });
  return [
    (await store.set('key', 1, { ttlMs: '30s', if: 'absent' })) + 1,
    WithLock('key', { holdMaxMs: '1m' }),
    WithRateLimit('key', { limit: 1, intervalMs: '1s' }),
    LeaderOnly({ forward: true, timeoutMs: '1m' }),
    ClusterModule.forRoot({ engine: postgresEngine({ leaseMs: '5s' }), store: { writeTimeoutMs: '5s' } }),
    ClusterModule.forRootAsync({
      useFactory: async () => ({ waitForQuorum: '30s', role: 'member', leadership: { leaseMs: '5s' } }),
    }),
    isolatedCluster({ shutdownTimeoutMs: '5s' }),
  ];
}

export function readOptions(
  lock: LockOptions,
  rate: RateLimitOptions,
  set: StoreSetOptions,
  cluster: ClusterOptions,
  source: ClusterModuleAsyncOptions,
): (number | undefined)[] {
  return [lock.ttlMs, rate.intervalMs, set.ttl, cluster.shutdownTimeoutMs, source.useFactory.length];
}

export function declareKeys(shared: ClusterScheduleOptions): void {
  OnSchedule('remind-of-cart', shared);
  OnSchedule('remind-of-cart', { concurrencyKey: ({ data }) => data.cart.toFixed() });
  OnSchedule('remind-of-cart', () => ({ concurrencyKey: ({ data }) => data.cart.toFixed() }));
  // @ts-expect-error The data has no tenant.
  OnSchedule('remind-of-cart', { concurrencyKey: ({ data }) => String(data.tenant) });
  // @ts-expect-error The key is no text.
  OnSchedule('remind-of-cart', { concurrencyKey: ({ data }) => data.cart });
  OnClusterSchedule('export', { concurrencyKey: ({ name }) => name });
  OnClusterSchedule('export', { concurrencyKey: ({ data }: ClusterTick<string>) => data });
  OnClusterSchedule<{ cap: number }>('export', ({ cap }) => ({
    concurrencyKey: ({ data }: { data: string }) => data,
    concurrencyPerKey: cap,
  }));
}
