import { Catch, Controller, Get, Module, Param, HttpException, Scope, UseFilters } from '@nestjs/common';
import type { ArgumentsHost, INestApplication, MiddlewareConsumer, Provider } from '@nestjs/common';
import { APP_FILTER, ExternalContextCreator } from '@nestjs/core';
import { ExpressAdapter } from '@nestjs/platform-express';
import { FastifyAdapter } from '@nestjs/platform-fastify';
import { Test } from '@nestjs/testing';
import { ClusterError, ClusterLocks, ClusterModule, ClusterStore, WithRateLimit } from '@nest-cluster/core';
import { isolatedCluster, VirtualTime } from '@nest-cluster/testing';

@Catch()
class ByStatus {
  catch(error: unknown, host: ArgumentsHost) {
    const status = error instanceof HttpException ? error.getStatus() : 500;
    host
      .switchToHttp()
      .getResponse()
      .status(status)
      .send(error instanceof ClusterError ? error.code : '');
  }
}

class OfRoute extends ByStatus {}

@Controller()
class Shop {
  constructor(
    private readonly store: ClusterStore,
    private readonly locks: ClusterLocks,
  ) {}

  @Get('seat')
  async seat() {
    await this.store.set('seat', 'ada', { if: 'absent' });
  }

  @Get('filtered')
  @UseFilters(OfRoute)
  filtered() {
    throw new ClusterError('CLUSTER_LOCK_TAKEN', '');
  }

  @Get('paced')
  @WithRateLimit('paced', { limit: 1, intervalMs: 60_000 })
  async paced() {}

  @Get('lock')
  lock() {
    return this.locks.run('lock', () => 1, { waitMs: 0 });
  }

  @Get('fail/:code')
  fail(@Param('code') code: ClusterError['code']) {
    throw new ClusterError(code, 'key user:7');
  }
}

@Catch()
class Teapot {
  catch(_error: unknown, host: ArgumentsHost) {
    host.switchToHttp().getResponse().status(418).send({});
  }
}

describe.each([
  ['Express', () => new ExpressAdapter()],
  ['Fastify', () => new FastifyAdapter()],
])('an error of the cluster in a controller of %s', (_name, adapter) => {
  let app: INestApplication;
  let time: VirtualTime;
  const logger = { log: jest.fn(), warn: jest.fn(), error: jest.fn() };

  async function start(providers: Provider[] = [], filters: Teapot[] = []) {
    time = new VirtualTime();
    const imports = [ClusterModule.forRoot(isolatedCluster({ runtime: time.runtime }))];
    @Module({ imports, controllers: [Shop], providers })
    class App {
      configure(consumer: MiddlewareConsumer) {
        consumer.apply(() => Promise.reject(new ClusterError('CLUSTER_BUSY', ''))).forRoutes('middleware');
      }
    }
    const module = await Test.createTestingModule({ imports: [App] }).compile();
    app = module.createNestApplication(adapter(), { logger }).useGlobalFilters(...filters);
    await time.finish(app.init());
    await app.listen(0, '127.0.0.1');
    jest.clearAllMocks();
  }

  async function get(path: string) {
    const response = await fetch(`${await app.getUrl()}/${path}`, { headers: { connection: 'close' } });
    return {
      status: response.status,
      retry: response.headers.get('retry-after'),
      text: await response.text(),
    };
  }

  afterEach(() => time.finish(app.close()));

  it('is a 409 for a failed condition or a taken lock', async () => {
    await start();
    expect(await get('seat')).toMatchObject({ status: 200 });
    expect(await get('seat')).toMatchObject({ status: 409, retry: null });
    const lock = await app.get(ClusterLocks).acquire('lock');
    expect(await get('lock')).toMatchObject({ status: 409, retry: null });
    await lock?.release();
  });

  it('is a 429 with the time of the next turn for a rate limit', async () => {
    await start();
    expect(await get('paced')).toMatchObject({ status: 200 });
    expect(await get('paced')).toMatchObject({ status: 429, retry: '60' });
  });

  it('is a 503 if a retry can help, with its cause only in the log', async () => {
    await start();
    const codes = ['CLUSTER_NO_LEADER', 'CLUSTER_STORE_NOT_READY', 'CLUSTER_BUSY'];
    for (const code of [...codes, ...codes]) {
      const text = JSON.stringify({ statusCode: 503, message: 'Service Unavailable', code });
      expect(await get(`fail/${code}`)).toEqual({ status: 503, retry: '2', text });
    }
    expect(logger.warn.mock.calls.map(([line]) => line)).toEqual(
      codes.map((code) => `requests are answered with 503: ${code}: key user:7`),
    );
    expect(await get('middleware')).toMatchObject({ status: 503, retry: '2' });
  });

  it('stays a logged 500 for a fault of the program, and has only its code in GraphQL', async () => {
    await start();
    expect(await get('fail/CLUSTER_VALUE_INVALID')).toMatchObject({ status: 500, retry: null });
    expect(logger.error).toHaveBeenCalledTimes(1);
    const error = new ClusterError('CLUSTER_BUSY', '');
    const none = undefined;
    const resolver = app
      .get(ExternalContextCreator)
      .create(app.get(Shop), () => Promise.reject(error), 'seat', none, none, none, none, none, 'graphql');
    await expect(resolver()).rejects.toMatchObject({
      message: 'Service Unavailable',
      extensions: { code: 'CLUSTER_BUSY', status: 503 },
      cause: error,
    });
  });

  it.each([
    ['APP_FILTER', [{ provide: APP_FILTER, useClass: ByStatus }], []],
    ['useGlobalFilters', [], [new ByStatus()]],
    [
      'request scope',
      [{ provide: APP_FILTER, useClass: class extends ByStatus {}, scope: Scope.REQUEST }],
      [],
    ],
  ])('keeps its status in a filter that catches everything: %s', async (_how, providers, filters) => {
    await start(providers, filters);
    expect(await get('fail/CLUSTER_BUSY')).toEqual({ status: 503, retry: '2', text: 'CLUSTER_BUSY' });
    expect(await get('filtered')).toEqual({ status: 409, retry: null, text: 'CLUSTER_LOCK_TAKEN' });
    expect(await get('fail/CLUSTER_KEY_INVALID')).toMatchObject({ status: 500 });
  });

  it.each([
    ['APP_FILTER', [{ provide: APP_FILTER, useClass: Teapot }], []],
    ['useGlobalFilters', [], [new Teapot()]],
  ])("goes to the application's own filter first: %s", async (_how, providers, filters) => {
    await start(providers, filters);
    expect(await get('fail/CLUSTER_BUSY')).toMatchObject({ status: 418 });
  });
});
