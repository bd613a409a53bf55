/** Work that Nest's transports have accepted before a shutdown (N2), with real sockets. */
import { EventEmitter, once } from 'node:events';
import type { AddressInfo, Server } from 'node:net';
import { Readable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { Controller, Get, Sse, StreamableFile, type INestApplication } from '@nestjs/common';
import { ClientTCP, EventPattern, MessagePattern, Transport } from '@nestjs/microservices';
import { ExpressAdapter } from '@nestjs/platform-express';
import { FastifyAdapter } from '@nestjs/platform-fastify';
import { IoAdapter } from '@nestjs/platform-socket.io';
import { Test } from '@nestjs/testing';
import { SubscribeMessage, WebSocketGateway } from '@nestjs/websockets';
import { ClusterLocks, ClusterModule, ClusterStore, LeaderOnly } from '@nest-cluster/core';
import { isolatedCluster, VirtualTime } from '@nest-cluster/testing';
import { defer, lastValueFrom, NEVER, startWith } from 'rxjs';
import { io } from 'socket.io-client';
import { until } from '../../support/until.js';

const steps = new EventEmitter();
const logger = { log: jest.fn(), warn: jest.fn(), error: jest.fn() };
let order: string[];
let app: INestApplication;

/** It takes longer than a shutdown that does not wait. */
async function query(): Promise<string> {
  steps.emit('began');
  await sleep(200);
  order.push('worked');
  return 'rows';
}

@Controller()
class Reports {
  onModuleDestroy() {
    order.push('destroyed');
  }

  @Get('slow')
  slow() {
    return query();
  }

  @Get('download')
  download() {
    return new StreamableFile(
      Readable.from(
        (async function* () {
          yield 'head ';
          yield await query();
        })(),
      ),
    );
  }

  @Get('archive')
  archive() {
    const parts = (async function* () {
      yield 'head ';
      await once(steps, 'serverCloses');
      yield 'rows';
    })();
    return new StreamableFile(Readable.from(parts), { length: 9 });
  }

  @Sse('events')
  events() {
    return NEVER.pipe(startWith({ data: 'hello' }));
  }

  @MessagePattern('send')
  answer() {
    return defer(query);
  }

  @EventPattern('emit')
  handle(_data: unknown) {
    return query();
  }
}

@WebSocketGateway()
class Lobby {
  constructor(
    private readonly locks: ClusterLocks,
    private readonly store: ClusterStore,
  ) {}

  @SubscribeMessage('slow')
  slow() {
    return query();
  }

  @SubscribeMessage('ticket')
  @LeaderOnly({ forward: true })
  async ticket() {
    return 1;
  }

  async handleDisconnect() {
    await sleep(100);
    order.push(await this.locks.run('online', () => this.store.update('online', () => 'cleaned')));
  }
}

async function create(adapter: ExpressAdapter | FastifyAdapter, time?: VirtualTime) {
  order = [];
  jest.clearAllMocks();
  const imports = [ClusterModule.forRoot(isolatedCluster(time && { runtime: time.runtime }))];
  const module = await Test.createTestingModule({
    imports,
    controllers: [Reports],
    providers: [Lobby],
  }).compile();
  app = module.createNestApplication(adapter, { logger });
  app.useWebSocketAdapter(new IoAdapter(app));
  return app.connectMicroservice({ transport: Transport.TCP, options: { host: '127.0.0.1', port: 0 } });
}

async function closeDuring<Result>(call: () => Promise<Result>): Promise<Result> {
  const [, result] = await Promise.all([once(steps, 'began').then(() => app.close()), call()]);
  expect(order.slice(0, 2)).toEqual(['worked', 'destroyed']);
  return result;
}

describe.each([
  ['Express', () => new ExpressAdapter()],
  ['Fastify', () => new FastifyAdapter()],
])('a shutdown with %s', (_name, adapter) => {
  let url: string;
  beforeEach(async () => {
    await create(adapter());
    await app.listen(0, '127.0.0.1');
    url = await app.getUrl();
  });

  it('tells a busy client to close its connection', async () => {
    expect((await closeDuring(() => fetch(`${url}/slow`))).headers.get('connection')).toBe('close');
  });

  it('completes a download, and does not wait for server-sent events', async () => {
    const events = (await fetch(`${url}/events`)).text().catch(() => undefined);
    const download = await fetch(`${url}/download`);
    await app.close();
    expect([await download.text(), order]).toEqual(['head rows', ['worked', 'destroyed']]);
    expect(logger.warn.mock.calls.join()).not.toContain('shutdownTimeoutMs');
    await events;
  });

  it('completes the handlers of a gateway, and its handleDisconnect', async () => {
    const socket = io(url, { transports: ['websocket'], reconnection: false });
    expect(await socket.emitWithAck('ticket', null)).toBe(1);
    expect(await closeDuring(() => socket.emitWithAck('slow', null))).toBe('rows');
    expect(order).toContain('cleaned');
  });
});

it('does not keep the connection of a download open that ends while Fastify closes its server', async () => {
  const time = new VirtualTime();
  await create(new FastifyAdapter({ keepAliveTimeout: 3_600_000 }), time);
  await time.finish(app.init());
  await app.listen(0, '127.0.0.1');
  const server = app.getHttpServer() as Server;
  const archive = await fetch(`${await app.getUrl()}/archive`);
  const closed = app.close();
  await until('the server closes', async () => {
    await time.advance(1_000);
    return !server.listening;
  });
  steps.emit('serverCloses');
  expect(await archive.text()).toBe('head rows');
  await time.finish(closed);
});

describe('a hybrid application', () => {
  it.each(['send', 'emit'] as const)('completes the handler of %s() at a shutdown', async (kind) => {
    const service = await create(new ExpressAdapter());
    await app.startAllMicroservices();
    await app.init();
    const client = new ClientTCP({
      host: '127.0.0.1',
      port: (service.unwrap<Server>().address() as AddressInfo).port,
    });
    await closeDuring(() => lastValueFrom(client[kind](kind, 1)).finally(() => client.close()));
  });

  it('is told that it needs init()', async () => {
    const time = new VirtualTime();
    await create(new ExpressAdapter(), time);
    await time.advance(3_000);
    expect(logger.warn.mock.calls.join()).toContain('call app.init()');
    await time.finish(app.close());
  });
});
