/** B10: `@OnEvent()` with `@OnEveryNode()`. */
import { Injectable, type Provider } from '@nestjs/common';
import { EventEmitter2, EventEmitterModule, OnEvent } from '@nestjs/event-emitter';
import {
  ClusterBus,
  type ClusterMessage,
  type HandlerFailedEvent,
  OnClusterMessage,
  OnEveryNode,
  OnHandlerFailed,
} from '@nest-cluster/core';
import { ClusterTestingModule } from '@nest-cluster/testing';
import { bundledStorages, MessageBus } from '@nest-cluster/core/internal';

class OrderPlaced {
  readonly describe = () => `order ${this.id}`;
  constructor(
    readonly id: number,
    readonly at = new Date(5),
  ) {}
}
class CacheCleared {}
class User {
  name = 'ada';
  passwordHash = 'secret';
}

// The registry of class-transformer after `@Exclude()` on `User.passwordHash`.
const REGISTRY = {
  _excludeMetadatas: new Map([[User, new Map([['passwordHash', {}]])]]),
  _exposeMetadatas: new Map(),
  _transformMetadatas: new Map(),
  _typeMetadatas: new Map(),
  getStrategy: () => 'none',
  getExcludedProperties: () => ['passwordHash'],
};

@Injectable()
class Listeners {
  readonly everywhere: unknown[][] = [];
  readonly once: unknown[] = [];
  readonly messages: unknown[] = [];
  readonly failures: string[] = [];

  @OnEvent('order.*')
  @OnEveryNode()
  refresh(...args: unknown[]) {
    this.everywhere.push(args);
    return 'refreshed';
  }

  @OnEveryNode()
  @OnEvent(['cache', 'cleared'])
  @OnEvent('user.**')
  clear(event: unknown) {
    if (event === 'fail') throw new Error('it has failed');
    this.everywhere.push(['clear', event]);
  }

  @OnEvent('order.placed')
  mail(order: unknown) {
    this.once.push(order);
    return 'mailed';
  }

  @OnClusterMessage('*')
  hear({ body }: ClusterMessage) {
    this.messages.push(body);
  }

  @OnHandlerFailed()
  noteFailure({ handler, error }: HandlerFailedEvent) {
    this.failures.push(`${handler} ${(error as { code?: string }).code ?? String(error)}`);
  }
}

let cluster: ClusterTestingModule | undefined;
afterEach(() => {
  bundledStorages.length = 0;
  return cluster?.close();
});

async function start(providersOf: (name: string) => Provider[] = () => [Listeners], wildcard = true) {
  const started = (cluster = await ClusterTestingModule.start({
    time: 'virtual',
    module: (node, name) => ({
      imports: [node, EventEmitterModule.forRoot({ wildcard })],
      providers: providersOf(name),
    }),
  }));
  const read = async (name: string) => {
    await started.advance(500);
    return started.node(name).get(Listeners);
  };
  return { started, read, emitter: started.node('node-1').get(EventEmitter2) };
}

async function checkOneCallOnEachNode(): Promise<void> {
  const { read, emitter } = await start();
  const order = new OrderPlaced(7);
  expect(await emitter.emitAsync('order.placed', order, Buffer.from('pdf'))).toEqual(['mailed', 'refreshed']);
  const own = await read('node-1');
  expect([own.everywhere.length, own.everywhere[0]?.[0] === order, own.once]).toEqual([1, true, [order]]);
  for (const other of [await read('node-2'), await read('node-3')]) {
    expect(other.everywhere).toEqual([[{ id: 7, at: new Date(5) }, Buffer.from('pdf')]]);
    expect([other.once, other.messages]).toEqual([[], []]);
  }
}

it('B10: a marked listener hears each node once, and other listeners only their own', checkOneCallOnEachNode);

it('B10: a mutant that also sends an event to its own node dies', async () => {
  const mutant = jest.spyOn(MessageBus.prototype, 'publish').mockImplementation(function (
    this: MessageBus,
    topic,
    body,
  ) {
    for (const node of this.nodes()) this.post(node, topic, body);
  });
  await expect(checkOneCallOnEachNode().finally(() => mutant.mockRestore())).rejects.toHaveProperty(
    'matcherResult',
  );
});

it('B10: the events of a node keep their order across patterns, with the values of the moment of emit()', async () => {
  const { read, emitter } = await start();
  const order = { id: 1 };
  emitter.emit('order.paid', order);
  order.id = 2;
  emitter.emit('cache.cleared', new CacheCleared());
  emitter.emit(['user', 'name', 'changed'], 'ada');
  emitter.emit('order.line.added', 'no match');
  emitter.emit('order.paid');
  expect((await read('node-2')).everywhere).toEqual([[{ id: 1 }], ['clear', {}], ['clear', 'ada'], []]);
});

it('B10: an entity keeps its class, by which the serializer of another node finds its excluded fields', async () => {
  bundledStorages.push({ defaultMetadataStorage: REGISTRY });
  const { read, emitter } = await start();
  emitter.emit('user.created', { user: new User() });
  expect((await read('node-2')).everywhere).toEqual([['clear', { user: expect.any(User) }]]);
});

it('N11: the bus refuses an entity with an excluded field, in a message and in an answer', async () => {
  bundledStorages.push({ defaultMetadataStorage: REGISTRY });
  await start();
  const [asking, answering] = ['node-1', 'node-2'].map((name) => cluster!.node(name).get(ClusterBus)) as [
    ClusterBus,
    ClusterBus,
  ];
  const refusal = /instance of User, but @Exclude\(\) would not hide its field passwordHash/;
  expect(() => asking.publish('user', [{ user: new User() }])).toThrow(refusal);
  answering.handle('user', ({ body }) => Object.assign(new User(), body));
  const ask = (fields: object) => cluster!.finish(asking.request('node-2', 'user', fields));
  await expect(ask({})).rejects.toThrow(refusal);
  expect(await ask({ passwordHash: undefined })).toEqual({ name: 'ada' });
});

it('B10: without the option wildcard, a star is only a character', async () => {
  const { read, emitter } = await start(undefined, false);
  expect([emitter.emit('order.paid', 1), emitter.emit('order.*', 2)]).toEqual([false, true]);
  expect((await read('node-2')).everywhere).toEqual([[2]]);
});

it('B10: a node sends the events for a listener that it does not have itself', async () => {
  const { read, emitter } = await start((name) => (name === 'node-1' ? [] : [Listeners]));
  expect(emitter.emit('order.paid', 1)).toBe(false);
  expect((await read('node-2')).everywhere).toEqual([[1]]);
});

it('B10: an event that cannot be sent is reported, and reaches the local listeners', async () => {
  const { read, emitter } = await start();
  const order = { parts: [] as unknown[] };
  order.parts.push(order);
  expect(emitter.emit('order.placed', order)).toBe(true);
  const own = await read('node-1');
  expect([own.everywhere.length, own.once.length]).toEqual([1, 1]);
  expect(own.failures).toEqual(['@OnEveryNode() CLUSTER_VALUE_INVALID']);
  expect((await read('node-2')).everywhere).toEqual([]);
});

it('B10: the error of a listener is reported on its node', async () => {
  const { read, emitter } = await start();
  emitter.emit('cache.cleared', 'fail');
  expect((await read('node-2')).failures).toEqual(['Listeners.clear() Error: it has failed']);
});

it('B10: a method without @OnEvent() is refused', async () => {
  @Injectable()
  class Deaf {
    @OnEveryNode()
    hear() {}
  }
  await expect(start(() => [Deaf])).rejects.toThrow('Deaf.hear() has @OnEveryNode(), but no @OnEvent()');
});

it('the bus sends the fields of an instance, but no error and no promise', async () => {
  const { started, read } = await start();
  const bus = started.node('node-1').get(ClusterBus);
  bus.publish('order', [new OrderPlaced(7), new CacheCleared()]);
  for (const body of [new Error('lost'), Promise.resolve(), /text/])
    expect(() => bus.publish('order', { body })).toThrow('cannot be stored or sent');
  expect((await read('node-2')).messages).toEqual([[{ id: 7, at: new Date(5) }, {}]]);
});
