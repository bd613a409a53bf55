/** What the guides tell of the replicas A, B and C happens with their examples. */
import { CACHE_MANAGER, type Cache } from '@nestjs/cache-manager';
import { Injectable, type INestApplication } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import { getStorageToken, type ThrottlerStorage } from '@nestjs/throttler';
import { CLUSTER_OPTIONS, ClusterBus, ClusterLocks, OnMessagesMissed } from '@nest-cluster/core';
import { ClusterServer } from '@nest-cluster/microservices';
import { ClusterTestingModule, MemoryEngine, VirtualTime } from '@nest-cluster/testing';
import { firstValueFrom } from 'rxjs';
import { AppModule as WithCache } from './cache-example.js';
import { Prices } from './messages-example.js';
import { GreetingsController, AppModule as WithGreetings } from './printed/greetings.js';
import { AppModule as WithThrottler } from './throttler-example.js';
import { Wallets } from './wallets-example.js';

@Injectable()
class Losses {
  count = 0;

  @OnMessagesMissed()
  note(): void {
    this.count++;
  }
}

describe.each(['mesh', 'engine'] as const)('with the backend %s', (backend) => {
  const setup = { time: 'virtual', backend, nodes: ['a', 'b', 'c'] } as const;
  let cluster: ClusterTestingModule;
  afterEach(() => cluster.close());

  async function startProviders(): Promise<void> {
    cluster = await ClusterTestingModule.start({
      ...setup,
      module: (node) => ({ imports: [node], providers: [Wallets, Prices, Losses] }),
    });
  }

  async function cutOffC(): Promise<void> {
    cluster.split(['a', 'b'], ['c']);
    await cluster.eventually('c is down', () =>
      cluster.node('a').cluster.nodes.every(({ name, status }) => name !== 'c' || status === 'down'),
    );
    await cluster.eventually('a or b leads', () => ['a', 'b'].some((name) => cluster.node(name).isLeader));
  }

  it('a cache that is cut off serves a deleted value until it is back', async () => {
    cluster = await ClusterTestingModule.start({ ...setup, application: WithCache });
    const cacheOf = (name: string) => cluster.node(name).get<Cache>(CACHE_MANAGER);
    await cacheOf('a').set('product:7', 'tea');
    await cluster.advance(100);
    await cutOffC();
    await cluster.finish(cacheOf('a').del('product:7'));
    await cluster.advance(100);
    expect(await cacheOf('b').get('product:7')).toBeUndefined();
    expect(await cacheOf('c').get('product:7')).toBe('tea');
    cluster.heal();
    await cluster.eventually(
      'c has the delete',
      () => !cluster.node('c').store.has('cache:product:7'),
      20_000,
    );
  });

  it('a holder that is cut off loses its lock before the next deposit, and cannot write', async () => {
    await startProviders();
    const { store } = cluster.node('c');
    const [held, resumed] = [Promise.withResolvers<AbortSignal>(), Promise.withResolvers<void>()];
    const late = cluster
      .node('c')
      .get(ClusterLocks)
      .run('wallet:ada', async ({ signal }) => {
        held.resolve(signal);
        await resumed.promise;
        await store.set('balance:ada', 99);
      });
    const signal = await cluster.finish(held.promise);
    await cutOffC();
    expect(await cluster.finish(cluster.node('b').get(Wallets).deposit('ada', 10))).toBe(10);
    expect(signal.reason).toMatchObject({ code: 'CLUSTER_LOCK_LOST' });
    resumed.resolve();
    await expect(cluster.finish(late)).rejects.toMatchObject({ code: 'CLUSTER_LOCK_LOST' });
  });

  it('a pause below a long ttlMs frees no lock, and aborts its signal only on an engine', async () => {
    await startProviders();
    const acquire = (name: string) =>
      cluster.finish(cluster.node(name).get(ClusterLocks).acquire('import', { ttlMs: '10m', waitMs: 0 }));
    const lock = await acquire('a');
    await cluster.skip(100_000);
    await cluster.advance(20_000);
    expect(lock?.signal.aborted).toBe(backend === 'engine');
    expect(await acquire('b')).toBeNull();
    await cluster.finish(lock!.release());
    expect(await acquire('b')).not.toBeNull();
  });

  it('a store that is cut off reads its own copy, refuses writes, and catches up', async () => {
    await startProviders();
    const [a, c] = [cluster.node('a').store, cluster.node('c').store];
    await a.set('price', 3, { ack: 'all' });
    await cutOffC();
    await cluster.finish(a.set('price', 4));
    expect(await c.get('price')).toBe(3);
    await expect(cluster.finish(c.set('other', 5))).rejects.toMatchObject({
      code: backend === 'engine' ? 'CLUSTER_STORE_UNAVAILABLE' : 'CLUSTER_QUORUM_UNAVAILABLE',
    });
    cluster.heal();
    await cluster.eventually('c has the new price', () => c.peek('price') === 4);
  });

  it('a replica that is cut off misses a message, and hears of that when it is back', async () => {
    await startProviders();
    const losses = cluster.node('c').get(Losses);
    await cutOffC();
    cluster.node('a').get(Prices).change('tea', 3);
    await cluster.advance(1_000);
    expect(losses.count).toBe(0);
    cluster.heal();
    await cluster.eventually('c has heard of the loss', () => losses.count > 0);
    expect(cluster.nodes.map((node) => node.get(Prices).count())).toEqual([1, 1, 0]);
  });

  it('each side of a partition allows the rest of the limit of the throttler', async () => {
    cluster = await ClusterTestingModule.start({ ...setup, application: WithThrottler });
    const countAllowed = async (name: string, requests: number): Promise<number> => {
      const storage = cluster.node(name).get<ThrottlerStorage>(getStorageToken());
      let allowed = 0;
      for (let request = 0; request < requests; request++) {
        const answer = await cluster.finish(storage.increment('ada', 600_000, 10, 600_000, 'default'));
        if (!answer.isBlocked) allowed++;
      }
      return allowed;
    };
    expect([await countAllowed('a', 4), await countAllowed('c', 3)]).toEqual([4, 3]);
    await cluster.advance(100);
    await cutOffC();
    expect([await countAllowed('c', 5), await countAllowed('b', 5)]).toEqual([3, 3]);
  });
});

it('each replica answers some calls of the microservice, and none fails while one shuts down', async () => {
  const time = new VirtualTime();
  const engine = new MemoryEngine({ runtime: time.runtime });
  const start = async (name: string): Promise<INestApplication> => {
    const module = await Test.createTestingModule({ imports: [WithGreetings] })
      .overrideProvider(CLUSTER_OPTIONS)
      .useValue({ runtime: time.runtime, cluster: 'shop', name, engine })
      .compile();
    module.useLogger(false);
    const app = module.createNestApplication();
    app.connectMicroservice({ strategy: app.get(ClusterServer) });
    await app.startAllMicroservices();
    return app.init();
  };
  const [a, b, c] = await time.finish(Promise.all([start('a'), start('b'), start('c')]));
  const collectAnswers = async (): Promise<Set<string>> => {
    const ask = () => firstValueFrom(a.get(GreetingsController).ask('Ada'));
    return new Set(await time.finish(Promise.all(Array.from({ length: 40 }, ask))));
  };
  try {
    const bus = a.get<ClusterBus>(ClusterBus);
    await time.eventually('a knows the others', () => bus.handlersOf('pattern:greet').length === 3);
    await time.advance(1_000);
    expect(await collectAnswers()).toEqual(new Set(['a greets Ada', 'b greets Ada', 'c greets Ada']));
    await time.finish(Promise.all([b.close(), collectAnswers()]));
    expect(await collectAnswers()).toEqual(new Set(['a greets Ada', 'c greets Ada']));
  } finally {
    await time.finish(Promise.all([a.close(), c.close()]));
  }
});
