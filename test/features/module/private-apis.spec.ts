/** What depends on private names of other packages, and no other spec notices. docs/internals/private-apis.md lists all such names. */
import { Catch, Controller, Get, Sse, UseFilters, type Type } from '@nestjs/common';
import { MessagePattern } from '@nestjs/microservices';
import { Cron, ScheduleModule } from '@nestjs/schedule';
import { MessageBody, SubscribeMessage } from '@nestjs/websockets';
import { ClusterCrons, ClusterLeadership, LeaderOnly } from '@nest-cluster/core';
import { ClusterTestingModule } from '@nest-cluster/testing';
import { NEVER, of } from 'rxjs';

let cluster: ClusterTestingModule | undefined;
afterEach(async () => {
  await cluster?.close();
  cluster = undefined;
});

async function start(type: Type) {
  const started = await ClusterTestingModule.start({
    time: 'virtual',
    nodes: 1,
    module: (node) => ({ imports: [node, ScheduleModule.forRoot()], controllers: [type] }),
  });
  cluster = started;
  return { cluster: started, node: started.nodes[0]! };
}

it('lists a leader-only @Cron() with its name, expression and time zone', async () => {
  @Controller()
  class Reports {
    @Cron('0 2 * * *', { name: 'nightly', timeZone: 'Europe/Warsaw' })
    @LeaderOnly()
    send() {}
  }
  const { cluster, node } = await start(Reports);
  await cluster.advance(1_000);
  expect(node.get(ClusterCrons).list()).toMatchObject([
    { name: 'nightly', expression: '0 2 * * *', timeZone: 'Europe/Warsaw' },
  ]);
});

it('forwards a route that answers with the last value of an Observable', async () => {
  @Controller()
  class Prices {
    @Get()
    @LeaderOnly({ forward: true })
    async last() {
      return of(1, 2);
    }
  }
  const { cluster, node } = await start(Prices);
  await expect(cluster.finish(node.get(Prices).last())).resolves.toBe(2);
});

it('hands over without waiting for server-sent events', async () => {
  @Controller()
  class Prices {
    @Sse()
    @LeaderOnly()
    events() {
      return NEVER;
    }
  }
  const { cluster, node } = await start(Prices);
  const { signal } = node.get(ClusterLeadership);
  const subscription = node
    .get(Prices)
    .events()
    .subscribe({ error: () => undefined });
  const stopped = node.stop();
  await cluster.advance(500);
  expect([signal.aborted, subscription.closed]).toEqual([true, true]);
  await cluster.finish(stopped);
});

it('forwards the decorated arguments of a gateway that has no metadata of types', async () => {
  class Lobby {
    async greet(...names: string[]) {
      return names;
    }
  }
  MessageBody()(Lobby.prototype, 'greet', 0);
  const decorators = [SubscribeMessage('greet'), LeaderOnly({ forward: true })] as MethodDecorator[];
  const descriptor = Object.getOwnPropertyDescriptor(Lobby.prototype, 'greet');
  Object.defineProperty(
    Lobby.prototype,
    'greet',
    Reflect.decorate(decorators, Lobby.prototype, 'greet', descriptor),
  );
  Controller()(Lobby);
  const { cluster, node } = await start(Lobby);
  await expect(cluster.finish(node.get(Lobby).greet('ada'))).resolves.toEqual(['ada']);
});

it.each([
  ['@Get()', Get(), 'HttpException'],
  ['@SubscribeMessage()', SubscribeMessage('order'), 'WsException'],
  ['@MessagePattern()', MessagePattern('order'), 'RpcException'],
  ['@Cron()', Cron('0 2 * * *'), 'skipped'],
])(
  'knows who calls a method with %s, where no guard has refused the call',
  async (_, Decorator, expected) => {
    @Controller()
    class Orders {
      @Decorator
      @LeaderOnly()
      async handle(): Promise<string | undefined> {
        return 'handled';
      }
    }
    const { cluster, node } = await start(Orders);
    const orders = node.get(Orders);
    await cluster.finish(node.stop());
    const result = await cluster.finish(orders.handle()).catch((error: Error) => error.constructor.name);
    expect(result ?? 'skipped').toBe(expected);
  },
);

it('gives a forwarded error the class that a filter catches', async () => {
  class OutOfStock extends Error {}
  @Catch(OutOfStock)
  class StockFilter {
    catch() {}
  }
  @Controller()
  @UseFilters(StockFilter)
  class Orders {
    @LeaderOnly({ forward: true })
    async place() {
      throw new OutOfStock();
    }
  }
  const { cluster, node } = await start(Orders);
  await expect(cluster.finish(node.get(Orders).place())).rejects.toBeInstanceOf(OutOfStock);
});
