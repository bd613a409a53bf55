/** Each decorator on each kind of provider: it works, or a message says why not (N4). */
import { Logger, Scope, type ModuleMetadata, type Provider, type Type } from '@nestjs/common';
import { LazyModuleLoader } from '@nestjs/core';
import { OnEvent } from '@nestjs/event-emitter';
import * as core from '@nest-cluster/core';
import { ClusterTestingModule, type TestNode } from '@nest-cluster/testing';

type Service = Record<string, () => Promise<unknown>>;
type Kind = (type: Type<Service>) => ModuleMetadata;
type Decorators = Readonly<Record<string, MethodDecorator>>;

const AROUND_CALLS: Decorators = {
  LeaderOnly: core.LeaderOnly(),
  WithLock: core.WithLock('key'),
  WithRateLimit: core.WithRateLimit('key', { limit: 10, intervalMs: 1_000 }),
};
const WITH_ARGUMENTS: Decorators = {
  forwarded: core.LeaderOnly({ forward: true }),
  ClusterCron: core.ClusterCron('* * * * * *'),
  OnClusterSchedule: core.OnClusterSchedule('mail'),
  OnClusterMessage: core.OnClusterMessage('news'),
  OnEveryNode: (target, key, method) => {
    OnEvent('news')(target, key, method);
    core.OnEveryNode()(target, key, method);
  },
  OnClusterEvent: core.OnClusterEvent('nodeUp'),
};
const OF_EVENTS: Decorators = Object.fromEntries(
  Object.entries(core)
    .filter(([name]) => /^On[A-Z]/.test(name) && !(name in WITH_ARGUMENTS))
    .map(([name, decorator]) => [name, (decorator as () => MethodDecorator)()]),
);
const ALL = { ...AROUND_CALLS, ...WITH_ARGUMENTS, ...OF_EVENTS };

const only = (...providers: Provider[]): ModuleMetadata => ({ providers });
const ofClass =
  (scope: Scope): Kind =>
  (type) =>
    only({ provide: type, useClass: type, scope });
const ofFactory =
  (finish: (instance: Service) => unknown, scope?: Scope): Kind =>
  (type) =>
    only({ provide: type, useFactory: () => finish(new type()), scope });
const ofProxy = (get?: ProxyHandler<Service>['get']): Kind =>
  ofFactory((instance) => new Proxy(instance, { get }));

const SINGLETONS: Readonly<Record<string, Kind>> = {
  'a class': (type) => only(type),
  'a controller': (type) => ({ controllers: [type] }),
  'a subclass': (type) => only({ provide: type, useClass: class Child extends type {} }),
  'an alias': (type) => only({ provide: 'real', useClass: type }, { provide: type, useExisting: 'real' }),
  'a value': (type) => only({ provide: type, useValue: new type() }),
  'a factory': ofFactory((instance) => instance),
  'an asynchronous factory': ofFactory((instance) => Promise.resolve(instance)),
  'a frozen instance': ofFactory(Object.freeze),
  'a proxy': ofProxy(),
  'a proxy without a constructor, which calls its target': ofProxy((target, key) =>
    key === 'constructor' ? undefined : target[key as string]?.bind(target),
  ),
};
const SCOPED: Readonly<Record<string, Kind>> = {
  'a request-scoped class': ofClass(Scope.REQUEST),
  'a transient class': ofClass(Scope.TRANSIENT),
  'a request-scoped factory': ofFactory((instance) => instance, Scope.REQUEST),
  'a transient factory': ofFactory((instance) => instance, Scope.TRANSIENT),
};

let cluster: ClusterTestingModule;
let leader: TestNode;
let called: Set<string>;
let messages: string[];

beforeEach(() => {
  called = new Set();
  messages = [];
  for (const level of ['warn', 'error'] as const)
    jest
      .spyOn(Logger.prototype, level)
      .mockImplementation((...[line]: unknown[]) => void messages.push(String(line)));
});

afterEach(async () => {
  await cluster?.close();
  jest.restoreAllMocks();
});

function classWith(decorators: Decorators): Type<Service> {
  class Shop {}
  for (const [name, decorator] of Object.entries(decorators)) {
    const method = { value: async () => void called.add(name), writable: true, configurable: true };
    Object.defineProperty(Shop.prototype, name, Reflect.decorate([decorator], Shop.prototype, name, method));
  }
  return Shop as Type<Service>;
}

/** Returns the instance of the leader, followed by that of the other node. */
async function start(kind: Kind, decorators: Decorators, isLazy = false): Promise<Service[]> {
  const type = classWith(decorators);
  cluster = await ClusterTestingModule.start({
    time: 'virtual',
    nodes: 2,
    module: (node) => ({ imports: [node], ...(!isLazy && kind(type)) }),
  });
  leader = cluster.leader as TestNode;
  const instances: Service[] = [];
  for (const node of new Set([leader, ...cluster.nodes])) {
    const module = isLazy
      ? await node.get(LazyModuleLoader).load(() => ({ module: class Lazy {}, ...kind(type) }))
      : node.app;
    instances.push(await module.resolve<Service>(type));
  }
  await cluster.advance(1_000);
  return instances;
}

async function callMethods(service: Service | undefined): Promise<void> {
  await cluster.finish(Promise.all(Object.keys(AROUND_CALLS).map(async (name) => service?.[name]?.())));
}

function emitEvents(): void {
  for (const name of Object.keys(OF_EVENTS)) {
    const type = name.replace(/^On(?:Cluster)?(.)/, (_, first: string) => first.toLowerCase());
    const event = { type, node: leader.get(core.Cluster).self, signal: new AbortController().signal };
    leader.get(core.ClusterEvents)['dispatcher'].emit(event as never);
  }
}

describe.each([
  ['at the start', false],
  ['in a lazy module', true],
])('%s', (_, isLazy) => {
  it.each(Object.entries(SINGLETONS))('each decorator works on %s', async (_name, kind) => {
    const [onLeader, onFollower] = await start(kind, ALL, isLazy);
    await callMethods(onLeader);
    await cluster.finish(Promise.resolve(onFollower?.['forwarded']?.()));
    await cluster.finish(leader.get(core.ClusterCrons).schedule('mail', { name: 'one', delay: 1 }));
    leader.get(core.ClusterBus).publish('news', 1);
    leader.get(core.ClusterBus).publish('nest-cluster:event:news', []);
    await cluster.advance(3_000);
    emitEvents();
    await cluster.advance(10);
    expect(Object.keys(ALL).filter((name) => !called.has(name))).toEqual([]);
    expect(messages.join()).not.toContain('never called');
  });

  it.each(Object.entries(SCOPED))('decorators of calls work on %s', async (_name, kind) => {
    await callMethods((await start(kind, AROUND_CALLS, isLazy))[0]);
    expect(called).toEqual(new Set(Object.keys(AROUND_CALLS)));
  });

  it.each(Object.entries(SCOPED))('handlers on %s are refused or reported', async (_name, kind) => {
    await start(kind, ALL, isLazy).catch((error: unknown) => messages.push(String(error)));
    expect(messages.join()).toMatch(/need a singleton.*Shop|Shop are never called .* not a singleton/);
  });
});

it('decorators of calls work on the result of a transient factory that a singleton has', async () => {
  const kind: Kind = (type) =>
    only(
      { provide: 'each', useFactory: () => new type(), scope: Scope.TRANSIENT },
      {
        provide: type,
        inject: ['each'],
        useFactory: (each: Service) => ({ WithLock: () => each['WithLock']?.() }),
      },
    );
  await callMethods((await start(kind, AROUND_CALLS))[0]);
  expect([...called]).toEqual(['WithLock']);
});

it.each<[string, ProxyHandler<Service>['get']]>([
  ['has nothing', () => undefined],
  [
    'throws',
    (target, key) => {
      // Nest itself reads the constructor.
      if (key in target && key !== 'constructor') throw new Error('there is no tenant');
    },
  ],
])('a proxy that %s before the first request starts, and its handlers are reported', async (_, get) => {
  await start(ofProxy(get), { ...AROUND_CALLS, OnNodeDown: core.OnNodeDown() });
  expect(new Set(messages.filter((line) => line.includes('Shop')))).toEqual(
    new Set([expect.stringContaining('Shop.OnNodeDown() is never called while its proxy hides it')]),
  );
});
