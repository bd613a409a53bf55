/** Q1: in production, a handler of schedules does not start on a Redis that may evict them. */
import { Injectable, type Provider } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import { ClusterModule, ClusterStore, OnClusterSchedule, type ClusterOptions } from '@nest-cluster/core';
import { redisEngine, redisStore } from '@nest-cluster/redis';
import { isolatedCluster } from '@nest-cluster/testing';
import { freePort } from '../../support/free-port.js';
import { until } from '../../support/until.js';
import { Scope } from './nodes.js';
import { ask, describeRedis, startRedis } from './redis-server.js';
import type { ServerProcess } from './server-process.js';

const REFUSAL = {
  code: 'CLUSTER_OPTIONS_INVALID',
  message: expect.stringMatching(
    /Seats\.release.*allkeys-\w+\. Set maxmemory-policy to noeviction.*CLUSTER_SCHEDULES_IN_MEMORY=true/,
  ),
};

@Injectable()
class Seats {
  @OnClusterSchedule('release')
  release(): void {}
}

@Injectable()
class Settings {
  constructor(private readonly store: ClusterStore) {}

  onModuleInit(): Promise<void> {
    return this.store.whenReady();
  }
}

describeRedis('a start in production', () => {
  const scope = Scope.ofEachTest();
  let server: ServerProcess;
  const urlOf = (login = ''): string => `redis://${login}127.0.0.1:${server.port}`;
  const configure = (policy: string, memory = '100mb') =>
    ask(server.port, 'CONFIG', 'SET', 'maxmemory-policy', policy, 'maxmemory', memory);

  async function start(options: ClusterOptions = {}, providers: Provider[] = [Seats]): Promise<string> {
    const own = options.store
      ? options
      : { cluster: 'shop', engine: redisEngine({ url: urlOf() }), ...options };
    const app = await Test.createTestingModule({
      imports: [ClusterModule.forRoot(own)],
      providers,
    }).compile();
    await app.init();
    scope.own(app);
    return 'started';
  }

  beforeAll(async () => void (server = await startRedis()));
  beforeEach(async () => {
    process.env['NODE_ENV'] = 'production';
    await configure('allkeys-lru');
  });
  afterEach(() => void (process.env['NODE_ENV'] = 'test'));
  afterAll(() => server.close());

  it.each(['allkeys-lru', 'allkeys-lfu', 'allkeys-random'])('is refused with %s', async (policy) => {
    await configure(policy);
    await expect(start()).rejects.toMatchObject(REFUSAL);
  });

  it('is refused after an early join', async () => {
    await expect(start({}, [Seats, Settings])).rejects.toMatchObject(REFUSAL);
  });

  it('is refused in a mesh that keeps its store there', async () => {
    const options = isolatedCluster({
      store: { engine: redisStore({ url: urlOf() }) },
      schedulesInMemory: false,
    });
    await expect(start(options)).rejects.toMatchObject(REFUSAL);
  });

  it('is refused if Redis answers only after a while', async () => {
    await ask(server.port, 'ACL', 'SETUSER', 'late', 'off', '>secret', '~*', '&*', '+@all');
    const outcome = start({ engine: urlOf('late:secret@') }).catch((error: unknown) => error);
    await until('a login has failed', async () => (await ask(server.port, 'ACL', 'LOG')).includes('late'));
    await ask(server.port, 'ACL', 'SETUSER', 'late', 'on');
    expect(await outcome).toMatchObject(REFUSAL);
  });

  it.each([
    ['volatile-lru', '100mb'],
    ['noeviction', '100mb'],
    ['allkeys-lru', '0'],
  ])('succeeds with %s and the limit %s', async (policy, memory) => {
    await configure(policy, memory);
    expect(await start()).toBe('started');
  });

  it('succeeds if the loss is accepted, without a handler, and in development', async () => {
    expect(await start({ schedulesInMemory: true })).toBe('started');
    expect(await start({}, [])).toBe('started');
    process.env['NODE_ENV'] = 'development';
    expect(await start()).toBe('started');
  });

  it('succeeds if Redis does not tell its policy', async () => {
    await ask(server.port, 'ACL', 'SETUSER', 'blind', 'on', '>secret', '~*', '&*', '+@all', '-info');
    expect(await start({ engine: urlOf('blind:secret@') })).toBe('started');
  });

  it('succeeds while Redis is down', async () => {
    expect(await start({ engine: `redis://127.0.0.1:${await freePort()}` })).toBe('started');
  });
});
