/** Three hybrid applications in one process with an in-memory network. */
import { Controller, Logger, Module, type INestApplication } from '@nestjs/common';
import {
  ClientProxyFactory,
  ClientsModule,
  NatsRecord,
  Ctx,
  EventPattern,
  MessagePattern,
  Payload,
  RpcException,
  Transport,
} from '@nestjs/microservices';
import { BaseExceptionFilter } from '@nestjs/core';
import { Test } from '@nestjs/testing';
import {
  Cluster,
  ClusterBus,
  ClusterLeadership,
  ClusterModule,
  keyOf,
  LEADER,
  LeaderOnly,
  type ClusterOptions,
} from '@nest-cluster/core';
import { isolatedCluster, VirtualTime } from '@nest-cluster/testing';
import { concat, range, Subject, firstValueFrom, Observable, of, throwError, timeout, toArray } from 'rxjs';
import { ANY_NODE, CLUSTER_TRANSPORT, ClusterClient, ClusterContext, ClusterServer } from './index.js';

class Order {
  constructor(readonly id: number) {}
}

@Controller()
class Orders {
  readonly received: string[] = [];
  stopped = 0;
  readonly prices = new Subject<number>();
  readonly events: string[] = [];

  constructor(private readonly cluster: Cluster) {}

  @MessagePattern({ cmd: 'add', version: 1 })
  add(numbers: number[]): Promise<number> {
    return Promise.resolve(numbers.reduce((sum, number) => sum + number, 0));
  }

  @MessagePattern('who')
  who(@Payload() _data: unknown, @Ctx() context: ClusterContext): object {
    const { from, key, token } = context.getMessage();
    return { who: this.cluster.self.name, from, key, token };
  }

  @MessagePattern('order')
  order(id: number): Order {
    return new Order(id);
  }

  @MessagePattern('count')
  count(to: number): Observable<number> {
    return of(...Array.from({ length: to }, (_, index) => index));
  }

  @MessagePattern('break')
  break(): Observable<number> {
    return concat(
      of(1),
      throwError(() => new RpcException({ status: 'error', code: 'TORN', message: 'torn' })),
    );
  }

  @MessagePattern('bug')
  bug(): never {
    throw new Error('secret');
  }

  @MessagePattern('endless')
  endless(): Observable<number> {
    return new Observable(() => () => void this.stopped++);
  }

  @MessagePattern('prices')
  watch(): Observable<number> {
    return this.prices;
  }

  @MessagePattern('many')
  many(count: number): Observable<number> {
    return range(count);
  }

  @MessagePattern('nothing')
  nothing(): void {}

  @MessagePattern('throw')
  throw(error: object): never {
    throw new RpcException(error);
  }

  @MessagePattern('mail.*')
  context(@Payload() data: unknown, @Ctx() context: ClusterContext): object {
    return [context.getSubject(), data, context.getHeaders()?.get('version'), context.getMetadata()];
  }

  @EventPattern<string>('mail.sent.>')
  sent(@Payload() id: number, @Ctx() context: ClusterContext): void {
    this.events.push(`${context.getPattern()} ${id}`);
  }

  @EventPattern('mail.*.invoice', { queue: 'billing:eu' })
  bill(id: number): Promise<void> {
    this.events.push(`billed ${id}`);
    return new Promise(() => undefined);
  }

  @MessagePattern('lead')
  @LeaderOnly()
  lead(): string {
    return this.cluster.self.name;
  }

  @MessagePattern('outside', Transport.TCP)
  outside(): void {}

  @MessagePattern('inside', CLUSTER_TRANSPORT)
  inside(): string {
    return 'inside';
  }

  @EventPattern('ordered')
  ordered(order: Order): void {
    this.received.push(`ordered ${order.id}`);
  }

  @EventPattern('ordered')
  alsoOrdered(order: Order): void {
    this.received.push(`also ${order.id}`);
  }
}

@Controller()
class Audit {
  constructor(private readonly cluster: Cluster) {}

  @MessagePattern('audit')
  audit(): string {
    return this.cluster.self.name;
  }
}

const time = new VirtualTime();
const NAMES = ['a', 'b', 'c'];
const PORT = 20_001;

async function start(transport: ClusterOptions['transport'], name: string): Promise<INestApplication> {
  const hosts = NAMES.map((_, index) => `127.0.0.${index + 1}`);
  const options = isolatedCluster({
    runtime: time.runtime,
    cluster: 'orders',
    size: NAMES.length,
    name,
    port: PORT,
    bind: hosts[NAMES.indexOf(name)],
    strategy: { name: 'test', discover: () => Promise.resolve(hosts.map((host) => `${host}:${PORT}`)) },
    transport,
  });
  // One of them has an additional service.
  const controllers = name === 'c' ? [Orders, Audit] : [Orders];
  @Module({
    imports: [
      ClusterModule.forRoot(options),
      ClientsModule.register([{ name: 'ORDERS', customClass: ClusterClient, options: { target: 'c' } }]),
      ClientsModule.registerAsync([{ name: 'LATER', useFactory: () => ({ customClass: ClusterClient }) }]),
    ],
    controllers,
    providers: [ClusterServer, ClusterClient],
  })
  class AppModule {}
  const module = await Test.createTestingModule({ imports: [AppModule] }).compile();
  module.useLogger(false);
  const app = module.createNestApplication();
  app.connectMicroservice({ strategy: app.get(ClusterServer) });
  await app.startAllMicroservices();
  return app.init();
}

describe('Nest microservices over the cluster', () => {
  let apps: INestApplication[];
  let client: ClusterClient;
  const ask = (pattern: unknown, data: unknown = {}): Promise<unknown> =>
    firstValueFrom(client.send(pattern, data));
  const orders = () => apps.map((app) => app.get(Orders));

  beforeAll(async () => {
    const { transport } = isolatedCluster({ runtime: time.runtime });
    apps = await Promise.all(NAMES.map((name) => start(transport, name)));
    client = apps[0]?.get(ClusterClient) as ClusterClient;
    await time.eventually('all are known', () =>
      apps.every((app) => app.get<ClusterBus>(ClusterBus).handlersOf('pattern:who').length === 3),
    );
    await time.eventually('somebody leads', () => apps.some((app) => app.get(ClusterLeadership).isLeader()));
  });

  afterAll(() => Promise.all(apps.map((app) => time.finish(app.close()))));

  it('handles patterns as objects or texts, with keys in any order', async () => {
    await expect(ask({ version: 1, cmd: 'add' }, [1, 2, 3])).resolves.toBe(6);
    await expect(ask('order', 7)).resolves.toEqual({ id: 7 });
    await expect(ask('inside')).resolves.toBe('inside');
  });

  it('distributes requests over the nodes that handle the pattern', async () => {
    const seen = new Set<unknown>();
    while (seen.size < 3) seen.add(((await ask('who')) as { who: string }).who);
    expect([...seen].sort()).toEqual(NAMES);
    await expect(ask('audit')).resolves.toBe('c');
  });

  it('sends to the leader, the node of a key, or a node by name', async () => {
    const leader = apps.find((app) => app.get(ClusterLeadership).isLeader());
    const [who, token] = [leader?.get(Cluster).self.name, leader?.get(ClusterLeadership).token];
    const askAt = (target: Parameters<ClusterClient['with']>[0]['target'], pattern = 'who') =>
      firstValueFrom(client.with({ target }).send<unknown>(pattern, {}));
    await expect(askAt(LEADER)).resolves.toEqual({ who, from: 'a', token });
    await expect(askAt(LEADER, 'lead')).resolves.toBe(who);
    await expect(askAt('b')).resolves.toEqual({ who: 'b', from: 'a', token: 0 });
    const owners = await Promise.all([1, 2, 3].map(() => askAt(keyOf('basket:7'))));
    expect(owners[0]).toMatchObject({ key: 'basket:7' });
    expect(owners).toEqual([owners[0], owners[0], owners[0]]);
  });

  it('returns all values of an Observable, and its error', async () => {
    await expect(firstValueFrom(client.send('count', 3).pipe(toArray()))).resolves.toEqual([0, 1, 2]);
    await expect(firstValueFrom(client.send('count', 0).pipe(toArray()))).resolves.toEqual([]);
    const values: unknown[] = [];
    const torn = new Promise((_, error) =>
      client.send('break', {}).subscribe({ next: (it) => values.push(it), error }),
    );
    await expect(torn).rejects.toThrow('torn');
    expect(values).toEqual([1]);
  });

  it('rejects with the RpcException of a handler, and hides details of other errors', async () => {
    const error = (await ask('bug').catch((reason: unknown) => reason)) as RpcException;
    expect(error).toBeInstanceOf(RpcException);
    expect(error.getError()).toEqual({ status: 'error', message: 'Internal server error' });
  });

  it('rejects a leader-only pattern on other nodes, like other transports', async () => {
    const other = apps.find((app) => !app.get(ClusterLeadership).isLeader())?.get(Cluster).self.name;
    const refused = firstValueFrom(client.with({ target: other }).send('lead', {}));
    const error = (await refused.catch((reason: unknown) => reason)) as RpcException;
    expect(error.getError()).toMatchObject({ status: 'error', code: 'CLUSTER_NOT_LEADER' });
  });

  it('fails at once if no node handles a pattern, and after the timeout if none answers', async () => {
    await expect(ask('nobody')).rejects.toMatchObject({ code: 'CLUSTER_NO_HANDLER' });
    await expect(ask('outside')).rejects.toMatchObject({ code: 'CLUSTER_NO_HANDLER' });
    const late = client.with({ timeoutMs: 20 }).send('endless', {});
    await expect(time.finish(firstValueFrom(late))).rejects.toMatchObject({
      code: 'CLUSTER_CALL_TIMEOUT',
      message: expect.stringContaining('timeoutMs'),
    });
  });

  it('sends a request per subscription, and aborts the handler when it is unsubscribed', async () => {
    const stopped = () => orders().reduce((sum, { stopped: count }) => sum + count, 0);
    await time.eventually('the one before was stopped', () => stopped() === 1);
    const endless = client.send('endless', {});
    const subscriptions = [endless.subscribe(), endless.subscribe()];
    await expect(firstValueFrom(endless.pipe(timeout(50)))).rejects.toThrow('Timeout');
    for (const subscription of subscriptions) subscription.unsubscribe();
    await time.eventually('all three were stopped', () => stopped() === 4);
  });

  it('sends an event to every handler on every node, with or without a subscription', async () => {
    client.emit('ordered', new Order(1));
    client.emit('ordered', new Order(2));
    await time.eventually('all have received it', () =>
      orders().every(({ received: heard }) => heard.length === 4),
    );
    for (const { received: heard } of orders())
      expect(heard).toEqual(['ordered 1', 'also 1', 'ordered 2', 'also 2']);
  });

  it('gives a client of ClientsModule the bus of its own application', async () => {
    for (const [index, app] of apps.entries()) {
      const who = (token: string) => firstValueFrom(app.get<ClusterClient>(token).send<unknown>('who', {}));
      expect(await who('ORDERS')).toMatchObject({ who: 'c', from: NAMES[index] });
      expect(await who('LATER')).toMatchObject({ from: NAMES[index] });
    }
    const stray = ClientProxyFactory.create({ customClass: ClusterClient });
    await expect(firstValueFrom(stray.send('who', {}))).rejects.toThrow('this process runs several nodes');
  });

  it('gives an error the fields, the JSON and the HTTP status of the object that was thrown', async () => {
    const thrown = { statusCode: 404, message: 'no such order', error: 'Not Found', code: 'GONE' };
    const error = (await ask('throw', thrown).catch((reason: unknown) => reason)) as RpcException;
    expect(Object.fromEntries(Object.entries(error))).toEqual(thrown);
    expect(JSON.stringify(error)).toBe(JSON.stringify(thrown));
    expect(error.getError()).toEqual(thrown);
    expect(new BaseExceptionFilter().isHttpError(error)).toBe(true);
  });

  it('passes each value when it is emitted, beyond the timeout, until the caller unsubscribes', async () => {
    const { prices } = orders()[1] as Orders;
    const got: number[] = [];
    const subscription = client
      .with({ target: 'b' })
      .send<number>('prices', {})
      .subscribe((price) => got.push(price));
    await time.eventually('the handler runs', () => prices.observed);
    for (const price of [1, 2]) {
      prices.next(price);
      await time.advance(6_000);
      expect(got.splice(0)).toEqual([price]);
    }
    subscription.unsubscribe();
    await time.eventually('the handler has ended', () => !prices.observed);
  });

  it('passes a burst of values in order, and no value for a handler without a result', async () => {
    const all = (pattern: string) => firstValueFrom(client.send(pattern, 500).pipe(toArray()));
    expect(await all('many')).toEqual(Array.from({ length: 500 }, (_, index) => index));
    expect(await all('nothing')).toEqual([]);
  });

  it('matches wildcards, and passes the pattern, headers and metadata in the context', async () => {
    const traced = new ClusterClient(client.unwrap());
    traced.setOnDispatchHook((packet) => (packet.metadata = { trace: 't' }));
    const record = new NatsRecord(7, new Map([['version', ['2']]]));
    expect(await firstValueFrom(traced.send('mail.read', record))).toEqual([
      'mail.read',
      7,
      '2',
      { trace: 't' },
    ]);
    await expect(ask('mail.sent.letter')).rejects.toMatchObject({ code: 'CLUSTER_NO_HANDLER' });
  });

  it('sends an event to one node of a queue group, and to all other handlers', async () => {
    for (const id of [1, 2]) await firstValueFrom(client.emit('mail.sent.invoice', id));
    await time.advance(100);
    expect(
      orders()
        .flatMap(({ events }) => events.splice(0))
        .sort(),
    ).toEqual(['billed 1', 'billed 2', ...[1, 1, 1, 2, 2, 2].map((id) => `mail.sent.invoice ${id}`)]);
  });

  it.each([ANY_NODE, keyOf('7'), 'b'] as const)(
    'sends an event to all handlers of the one node %p',
    async (target) => {
      await firstValueFrom(client.with({ target }).emit('mail.sent.invoice', 3));
      await time.advance(100);
      expect(
        orders()
          .map(({ events }) => events.splice(0).sort())
          .sort(),
      ).toEqual([[], [], ['billed 3', 'mail.sent.invoice 3']]);
    },
  );

  it('uses another node while one shuts down', async () => {
    const [, , last] = apps;
    const closing = last && time.finish(last.close());
    let isClosed = false;
    void closing?.then(() => (isClosed = true));
    while (!isClosed) await expect(ask('order', 1)).resolves.toEqual({ id: 1 });
    await expect(ask('audit')).rejects.toMatchObject({ code: 'CLUSTER_NO_HANDLER' });
  });

  it('logs an event that cannot be sent, because most callers do not subscribe to the result', async () => {
    const logged = jest.spyOn(Logger.prototype, 'error').mockImplementation(() => undefined);
    apps[2]?.get(ClusterClient).emit('ordered', 3);
    await time.eventually('it was logged', () => logged.mock.calls.length > 0);
    // Newer versions of Nest add a line of their own.
    expect(logged.mock.calls.filter(([text]) => !text.startsWith('Failed to send the event'))).toEqual([
      [expect.stringMatching('the event ordered was not sent: .*has stopped')],
    ]);
    logged.mockRestore();
  });
});
