/** A clean shutdown costs no caller an error, although the application closes its database in `onModuleDestroy` (N2). */
import {
  ConflictException,
  Controller,
  Get,
  Injectable,
  Scope,
  type DynamicModule,
  type INestApplication,
  type Type,
} from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { EventPattern, MessagePattern, RpcException, Transport } from '@nestjs/microservices';
import { ExpressAdapter } from '@nestjs/platform-express';
import { FastifyAdapter } from '@nestjs/platform-fastify';
import {
  Cluster,
  ClusterBus,
  ClusterError,
  ClusterLeadership,
  ClusterLocks,
  ClusterMessage,
  ClusterModule,
  ClusterStore,
  keyOf,
  LEADER,
  LeaderOnly,
  OnClusterMessage,
  OnNodeUp,
} from '@nest-cluster/core';
import { ClusterClient, ClusterServer, ANY_NODE } from '@nest-cluster/microservices';
import { ClusterTestingModule, isolatedCluster, VirtualTime, type TestNode } from '@nest-cluster/testing';
import { firstValueFrom } from 'rxjs';

let rows: unknown[];
beforeEach(() => (rows = []));

@Injectable()
class Database {
  private isOpen = true;
  constructor(private readonly cluster: Cluster) {}

  async insert(row: unknown, signal?: AbortSignal): Promise<string> {
    await new Promise<void>((resolve) => this.cluster.internals.runtime.after(300, resolve));
    signal?.throwIfAborted();
    if (!this.isOpen) throw new Error('the pool is closed');
    rows.push(row);
    return this.cluster.self.name;
  }

  onModuleDestroy(): void {
    this.isOpen = false;
  }
}

const database = (global: boolean): DynamicModule => ({
  module: class DatabaseModule {},
  global,
  providers: [Database],
  exports: [Database],
});

const ERRORS = {
  http: new ConflictException({ order: 7 }),
  cluster: new ClusterError('CLUSTER_NOT_LEADER', 'of an inner call'),
  rpc: new RpcException({ order: 7 }),
  other: Object.assign(new RangeError('too much'), { code: 'E_LIMIT' }),
};

@Injectable()
class Orders {
  constructor(
    private readonly database: Database,
    private readonly leadership: ClusterLeadership,
  ) {}

  @OnClusterMessage('order', { concurrency: 100 })
  order({ body, signal }: ClusterMessage): Promise<string> {
    return this.database.insert(body, signal);
  }

  @OnClusterMessage('one by one')
  queued({ body }: ClusterMessage): Promise<string> {
    return this.database.insert(body);
  }

  @LeaderOnly({ forward: true })
  bill(row: unknown): Promise<string> {
    return this.database.insert(row, this.leadership.signal);
  }

  @LeaderOnly('mail', { forward: true })
  mail(row: unknown): Promise<string> {
    return this.database.insert(row, this.leadership.election('mail').signal);
  }

  @LeaderOnly({ forward: true, timeoutMs: 2_000 })
  fail(kind: keyof typeof ERRORS): Promise<never> {
    rows.push(kind);
    throw ERRORS[kind];
  }
}

describe('three nodes', () => {
  let cluster: ClusterTestingModule;
  const leaderOf = (election?: string): TestNode =>
    cluster.nodes.find(({ leadership }) =>
      (election ? leadership.election(election) : leadership).isLeader(),
    ) as TestNode;
  const follower = (): TestNode => cluster.nodes.find((node) => !node.isLeader) as TestNode;
  beforeEach(async () => {
    cluster = await ClusterTestingModule.start({
      seed: 1,
      module: (node) => ({ imports: [node], providers: [Orders, Database] }),
    });
  });
  afterEach(() => cluster.close());

  it.each<[string, (node: TestNode, row: number) => Promise<unknown>, string | undefined]>([
    ['requests to the leader', (node, row) => node.get(ClusterBus).request(LEADER, 'order', row), undefined],
    [
      'requests by key',
      (node, row) => node.get(ClusterBus).request(keyOf(`${row}`), 'order', row),
      undefined,
    ],
    ['forwarded calls', (node, row) => node.get(Orders).bill(row), undefined],
    ['calls that are forwarded in an election', (node, row) => node.get(Orders).mail(row), 'mail'],
  ])('run all %s once while the leader shuts down', async (_, call, election) => {
    const leader = leaderOf(election);
    const caller = cluster.nodes.find((node) => node !== leader) as TestNode;
    const calls: Promise<unknown>[] = [];
    const stop = caller.cluster.internals.runtime.every(7, () =>
      calls.push(call(caller, calls.length).catch((error: unknown) => error)),
    );
    await cluster.advance(500);
    await leader.stop();
    await cluster.advance(500);
    stop();
    const answers = await cluster.finish(Promise.all(calls));
    expect(answers.filter((answer) => typeof answer !== 'string')).toEqual([]);
    expect(answers).toContain(leader.name);
    expect(rows.toSorted((one, other) => Number(one) - Number(other))).toEqual([...calls.keys()]);
  });

  it('handle the messages that wait, and get the answers to their own requests', async () => {
    const [node, leader] = [follower(), leaderOf()];
    for (const row of [1, 2, 3]) leader.get(ClusterBus).send(node.name, 'one by one', row);
    const answers = Promise.all(
      [4, 5, 6, 7, 8].map((row) => node.get(ClusterBus).request(leader.name, 'one by one', row)),
    );
    await cluster.advance(50);
    await node.stop();
    await answers;
    expect(rows).toHaveLength(8);
  });

  it('stop within shutdownTimeoutMs although a handler never ends', async () => {
    const [node, leader] = [follower(), leaderOf()];
    node.get(ClusterBus).handle('stuck', () => new Promise(() => undefined));
    const answer = leader
      .get(ClusterBus)
      .request(node.name, 'stuck', 0, { timeoutMs: 60_000 })
      .catch((error: unknown) => error);
    await cluster.advance(50);
    const since = cluster.now;
    await node.stop();
    expect(cluster.now - since).toBeLessThan(10_000);
    expect(await cluster.finish(answer)).toMatchObject({ code: 'CLUSTER_NODE_DOWN' });
  });

  it('take requests by key again after leave() and rejoin()', async () => {
    const node = follower();
    await cluster.finish(node.cluster.leave());
    await cluster.finish(node.cluster.rejoin());
    await cluster.advance(3_000);
    const bus = leaderOf().get(ClusterBus);
    const answers = Array.from({ length: 30 }, (_, row) => bus.request(keyOf(`${row}`), 'order', row));
    expect(await cluster.finish(Promise.all(answers))).toContain(node.name);
  });

  it('forward instances as plain data, and bring errors back without a second run', async () => {
    class Order {
      at = new Date(5);
    }
    const orders = follower().get(Orders);
    expect(await cluster.finish(orders.bill(new Order()))).toBe(leaderOf().name);
    const errorOf = (kind: keyof typeof ERRORS): Promise<unknown> =>
      cluster.finish(orders.fail(kind).catch((error: unknown) => error));
    expect(await errorOf('http')).toMatchObject({ status: 409, response: { order: 7 } });
    expect(await errorOf('cluster')).toBeInstanceOf(ClusterError);
    expect(((await errorOf('rpc')) as RpcException).getError()).toEqual({ order: 7 });
    expect(await errorOf('other')).toMatchObject({
      name: 'RangeError',
      message: 'too much',
      code: 'E_LIMIT',
    });
    expect(rows).toEqual([{ at: new Date(5) }, 'http', 'cluster', 'rpc', 'other']);
    await expect(leaderOf().get(Orders).fail('other')).rejects.toBeInstanceOf(RangeError);
    await cluster.finish(leaderOf().get(Orders).bill(new Order()));
    expect(rows.at(-1)).not.toBeInstanceOf(Order);
  });

  it('do not run a forwarded call without a leader', async () => {
    const node = follower();
    cluster.split(...cluster.nodes.map(({ name }) => [name]));
    await cluster.advance(10_000);
    await expect(cluster.finish(node.get(Orders).fail('other'))).rejects.toMatchObject({
      code: 'CLUSTER_NOT_LEADER',
    });
    expect(rows).toEqual([]);
  });
});

describe('a single node', () => {
  const QUIET = { logger: false, abortOnError: false } as const;
  let time: VirtualTime;
  let arrived: () => void;
  beforeEach(() => (time = new VirtualTime()));
  const root = (more: Partial<DynamicModule> = {}, global = false): DynamicModule => ({
    module: class Root {},
    imports: [ClusterModule.forRoot(isolatedCluster({ runtime: time.runtime })), database(global)],
    ...more,
  });

  @Controller()
  class Shop {
    constructor(
      private readonly database: Database,
      private readonly locks: ClusterLocks,
      private readonly store: ClusterStore,
    ) {}

    @Get('pay')
    async pay(): Promise<string> {
      arrived();
      await this.database.insert('before the lock');
      await this.count();
      return this.database.insert('after the lock');
    }

    count(): Promise<number> {
      return this.locks.run('order', () => this.store.update<number>('paid', (paid = 0) => paid + 1));
    }

    @MessagePattern('request')
    request(): Promise<string> {
      return this.database.insert('request');
    }

    @EventPattern('event')
    async event(_data: unknown): Promise<void> {
      for (const row of ['event', 'its end']) await this.database.insert(row);
    }
  }

  describe.each([false, true])('with a database whose module is global: %s', (global) => {
    it.each([
      ['context', (module: DynamicModule) => NestFactory.createApplicationContext(module, QUIET)],
      [
        'microservice',
        async (module: DynamicModule) =>
          (await NestFactory.createMicroservice(module, { ...QUIET, transport: Transport.TCP })).init(),
      ],
    ])('ends the leader work of a %s first', async (_, create) => {
      const creating = create(root({}, global));
      const app = await time.finish<Awaited<typeof creating>>(creating);
      const leadership = app.get(ClusterLeadership);
      await time.eventually('it leads', () => leadership.isLeader());
      const work = leadership.runAsLeader(async (signal) => {
        while (!signal.aborted) await app.get(Database).insert('step');
        await app.get(Database).insert('checkpoint');
      });
      await time.finish(Promise.all([work, app.close()]));
      expect(rows).toEqual(['step', 'checkpoint']);
    });
  });

  it.each([
    ['Express', () => new ExpressAdapter()],
    ['Fastify', () => new FastifyAdapter()],
  ])('answers an open request of %s, and decides while its server listens', async (_, adapter) => {
    let destroyed = (): void => undefined;
    const isDestroyed = new Promise<void>((resolve) => (destroyed = resolve));
    const beforeApplicationShutdown = async (): Promise<void> => {
      rows.push(
        await app
          .get(Shop)
          .count()
          .catch((error: unknown) => error),
      );
      destroyed();
    };
    const providers = [{ provide: 'late', useValue: { beforeApplicationShutdown } }];
    const module = root({ controllers: [Shop], providers });
    const app = await NestFactory.create<INestApplication>(module, adapter(), QUIET);
    await time.finish(app.init());
    await app.listen(0, '127.0.0.1');
    await time.eventually('it is green', () => app.get(Cluster).state === 'green');
    const hasArrived = new Promise<void>((resolve) => (arrived = resolve));
    const response = fetch(`${await app.getUrl()}/pay`, { headers: { connection: 'close' } });
    await hasArrived;
    const closed = app.close();
    await time.finish(isDestroyed);
    expect((await response).status).toBe(200);
    await time.finish(closed);
    expect(rows).toEqual(['before the lock', 'after the lock', 2]);
  });

  it('finishes the requests and accepted events of microservices', async () => {
    const app = await NestFactory.create(
      root({ controllers: [Shop], providers: [ClusterServer, ClusterClient] }),
      QUIET,
    );
    app.connectMicroservice({ strategy: app.get(ClusterServer) });
    await app.startAllMicroservices();
    await time.finish(app.init());
    const client = app.get(ClusterClient).with({ target: ANY_NODE });
    const calls = [client.send('request', 1), client.emit('event', 1)].map((call) => firstValueFrom(call));
    await time.advance(50);
    await time.finish(Promise.all([...calls, app.close()]));
    expect(new Set(rows)).toEqual(new Set(['request', 'event', 'its end']));
  });

  class OnEveryNode {
    @OnNodeUp()
    @LeaderOnly({ forward: true })
    greet(): void {}
  }
  @Injectable({ scope: Scope.REQUEST })
  class Scoped extends Orders {}

  it.each<[string, Type[]]>([
    ['is called on every node', [OnEveryNode]],
    ['need a singleton', [Scoped]],
    ['one instance', [Orders, Orders]],
  ])('refuses forward at the start: %s', async (problem, classes) => {
    const providers = classes.map((useClass) => ({ provide: Symbol(), useClass }));
    await expect(
      time.finish(NestFactory.createApplicationContext(root({ providers }), QUIET)),
    ).rejects.toThrow(problem);
  });
});
