/** Three hybrid applications in one process with an in-memory network. */
import { Controller, Logger, Module, type INestApplication } from '@nestjs/common';
import { Ctx, EventPattern, MessagePattern, Payload, RpcException, Transport } from '@nestjs/microservices';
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
import { concat, firstValueFrom, Observable, of, throwError, timeout, toArray } from 'rxjs';
import { CLUSTER_TRANSPORT, ClusterClient, ClusterContext, ClusterServer } from './index.js';

class Order {
  constructor(readonly id: number) {}
}

@Controller()
class Orders {
  readonly received: string[] = [];
  stopped = 0;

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
    imports: [ClusterModule.forRoot(options)],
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
    await expect(time.finish(firstValueFrom(late))).rejects.toMatchObject({ code: 'CLUSTER_CALL_TIMEOUT' });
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
    expect(logged.mock.calls).toEqual([
      [expect.stringMatching('the event ordered was not sent: .*has stopped')],
    ]);
    logged.mockRestore();
  });
});
