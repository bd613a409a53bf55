/** Indexed schedules in a real Redis. */
import { ClusterCrons, OnClusterSchedule, type ClusterTick } from '@nest-cluster/core';
import { redisEngine } from '@nest-cluster/redis';
import { scheduleIndexConformance } from '@nest-cluster/testing';
import { until } from '../../support/until.js';
import { Scope, works } from './nodes.js';
import { ask, describeRedis, startRedis } from './redis-server.js';
import type { ServerProcess } from './server-process.js';

const scope = Scope.ofEachTest();

describeRedis('indexed schedules in Redis', () => {
  let server: ServerProcess;
  const engineOf = () => redisEngine({ url: `redis://127.0.0.1:${server.port}` });

  beforeAll(async () => void (server = await startRedis()));
  afterAll(() => server.close());

  scheduleIndexConformance('Redis', () => ({ engine: engineOf() }));

  it('that have failed for good are limited, because they take memory (Q6)', async () => {
    expect(scope.own(await engineOf().connect('shop')).schedules?.givenUpMax).toBe(10_000);
  });

  it('run, renew and are cancelled in a full server, which refuses new ones', async () => {
    const runs: string[] = [];
    class Handler {
      @OnClusterSchedule('h')
      run({ name }: ClusterTick): void {
        runs.push(name);
      }
    }
    const [node] = await scope.replicas([engineOf()], { schedules: 'indexed' }, [Handler]);
    await works(node!);
    const crons = node!.get(ClusterCrons);
    const make = (name: string, inMs: number) => crons.schedule('h', { name, at: Date.now() + inMs });
    const names = async () => (await crons.listSchedules()).map(({ name }) => name);
    await until('the index is in use', async () => {
      await make('due', 60_000);
      return (await ask(server.port, 'KEYS', '*schedules*:queues')) !== '';
    });
    await make('cancelled', 60_000);
    await crons.schedule('h', { name: 'each', every: 1_000 });
    await ask(server.port, 'CONFIG', 'SET', 'maxmemory', '1');

    await expect(make('new', 0)).rejects.toThrow(/h\/new was not written: the memory of Redis is full/);
    runs.length = 0;
    await make('due', 0);
    expect(await crons.cancel('h', 'cancelled')).toBe('cancelled');
    await until(
      'they have run',
      () => runs.includes('due') && runs.indexOf('each') < runs.lastIndexOf('each'),
    );
    expect(await names()).toEqual(['each']);
    await ask(server.port, 'CONFIG', 'SET', 'maxmemory', '0');
    await make('new', 0);
    await until('the new one has run', () => runs.includes('new'));
  }, 60_000);
});
