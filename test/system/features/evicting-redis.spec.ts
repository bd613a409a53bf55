/** Small sessions flood two nodes on a Redis that also holds the application's cache (Z9). */
import { promisify } from 'node:util';
import { NestFactory } from '@nestjs/core';
import { ClusterKeyv } from '@nest-cluster/cache';
import { ClusterModule, ClusterStore } from '@nest-cluster/core';
import { ClusterSessions } from '@nest-cluster/session';
import { Redis } from 'ioredis';
import { documented } from '../engines/documented.js';
import { Scope } from '../engines/nodes.js';
import { ask, describeRedis, startRedis } from '../engines/redis-server.js';
import { until } from '../../support/until.js';

const PAGE = 'p'.repeat(1_000);
const TEST_MS = 120_000;
const scope = Scope.ofEachTest();

async function openStore(engine: string): Promise<ClusterStore> {
  const app = await NestFactory.createApplicationContext(ClusterModule.forRoot({ cluster: 'shop', engine }));
  return scope.own(app).get(ClusterStore);
}

/** Resolves with the number of sessions before the first refusal. */
async function flood(store: ClusterStore, node: number): Promise<number> {
  const sessions = new ClusterSessions(store);
  const save = promisify(sessions.set.bind(sessions));
  for (let count = 0; ; count += 50) {
    const ids = Array.from({ length: 50 }, (_, at) => `${node}-${count + at}`);
    const results = await Promise.allSettled(
      ids.map((id) => save(id, { cookie: { originalMaxAge: 3_600_000 } } as never)),
    );
    const refusal = results.find(({ status }) => status === 'rejected');
    if (refusal === undefined) continue;
    expect(refusal).toMatchObject({ reason: { code: 'CLUSTER_STORE_FULL' } });
    return count;
  }
}

describeRedis('a Redis of 10 MB with volatile-lru', () => {
  it.each([
    ['some keys expire', 'EX'],
    ['no key expires', undefined],
  ])('caches beside lasting keys that take four fifths of it, while %s', async (_, expiry) => {
    const { port } = scope.own(await startRedis('--maxmemory', '10mb', '--maxmemory-policy', 'volatile-lru'));
    await ask(port, 'SETRANGE', 'orders', '6200000', 'x');
    await ask(port, 'SETRANGE', 'users', '600000', 'x');
    if (expiry) await ask(port, 'SET', 'page', PAGE, expiry, '600');
    const store = await openStore(`redis://127.0.0.1:${port}`);
    await until(
      'the keys are measured',
      () => store.ready && store.internals.budget.limitOf('session') < 1_000_000,
    );
    const cache = new ClusterKeyv(store, { ack: 'quorum' });
    await cache.set('page', PAGE);
    expect(await cache.get('page')).toBe(PAGE);
    for (let at = 0; at < 3_000; at++) await cache.set(`page:${at}`, PAGE);
    expect(await ask(port, 'SET', 'order', 'x'.repeat(50_000))).toBe('OK');
    // Counts cannot be evicted, so they must stop before logins do.
    expect(store.internals.budget.limitOf('throttler')).toBeLessThan(
      store.internals.budget.limitOf('session'),
    );
  });

  it.each([
    { beside: 'a full cache and lasting keys', cached: 10_000, lasting: 3_000, user: '' },
    {
      beside: 'a full cache that the nodes may not read',
      cached: 10_000,
      lasting: 0,
      user: 'shop:secret@',
    },
    {
      beside: 'lasting keys that the nodes may not read',
      cached: 0,
      lasting: 3_000,
      user: 'shop:secret@',
    },
  ])(
    'admits sessions beside $beside, and keeps space for other writes',
    async ({ cached, lasting, user }) => {
      const { port } = scope.own(
        await startRedis('--maxmemory', '10mb', '--maxmemory-policy', 'volatile-lru'),
      );
      for (const line of documented('ACL SETUSER').join('\n').split('\n'))
        await ask(port, 'ACL', ...line.split(' ').slice(1));
      const client = new Redis(port, '127.0.0.1');
      scope.defer(() => client.disconnect());
      for (let at = 0; at < lasting; at++) await client.set(`order:${at}`, PAGE);
      for (let at = 0; at < cached; at++) await client.set(`page:${at}`, PAGE, 'EX', 600);
      const url = `redis://${user}127.0.0.1:${port}`;
      const stores = await Promise.all([openStore(url), openStore(url)]);
      await until('the stores are ready', () => stores.every(({ ready }) => ready));

      const [one = 0, other = 0] = await Promise.all(stores.map(flood));
      expect(one + other).toBeGreaterThan(5_000);
      for (let at = 0; at < 100; at++) {
        await stores[0].set(`entry-${at}`, PAGE);
        await client.set(`later:${at}`, PAGE, 'EX', 600);
      }
    },
    TEST_MS,
  );
});
