import { Controller, Injectable, Logger, Module, Scope, type Provider } from '@nestjs/common';
import { DiscoveryModule } from '@nestjs/core';
import { Test } from '@nestjs/testing';
import { StoreDeletedEvent, StoreWrittenEvent } from '../../store/store-event.js';
import { ClusterStateChangedEvent, NodeDownEvent, NodeUpEvent, type ClusterEvent } from './cluster-event.js';
import { EventDispatcher } from './event-dispatcher.js';
import { nodeInfo, turn } from '../../mesh/fakes.fixture.js';
import {
  OnClusterEvent,
  OnClusterStateChanged,
  OnNodeDown,
  OnNodeUp,
  OnStoreDeleted,
  OnStoreWritten,
} from './handler.decorators.js';
import { HandlerExplorer } from './handler.explorer.js';
import { keyMatcher } from '../../support/key-pattern.js';
import { MessagesMissedEvent } from '../../messages/cluster-message.js';
import { OnClusterMessage, OnMessagesMissed } from '../../messages/message.decorators.js';
import { OWN_EVENTS, RUNTIME } from '../tokens.js';
import { NODE_RUNTIME } from '../../support/runtime.js';

const held = { byteLength: 1, copy: () => 1, peek: () => 1 };
const up = (name = 'b') => new NodeUpEvent(nodeInfo(name), 1);
const down = (name = 'b') => new NodeDownEvent(nodeInfo(name), 'failed', 2);

async function explore(...providers: Provider[]) {
  @Module({
    imports: [DiscoveryModule],
    providers: [
      HandlerExplorer,
      { provide: RUNTIME, useValue: NODE_RUNTIME },
      EventDispatcher,
      { provide: OWN_EVENTS, useExisting: EventDispatcher },
      ...providers,
    ],
  })
  class App {}
  const module = await Test.createTestingModule({ imports: [App] }).compile();
  const events = module.get(EventDispatcher);
  return { module, events, explore: () => module.get(HandlerExplorer).explore() };
}

@Injectable()
class Watcher {
  readonly received: ClusterEvent[] = [];

  @OnNodeUp()
  @OnNodeDown()
  node(event: NodeUpEvent | NodeDownEvent): void {
    this.received.push(event);
  }

  @OnClusterStateChanged()
  async state(event: ClusterStateChangedEvent): Promise<void> {
    await turn();
    this.received.push(event);
  }

  @OnStoreWritten('user:*')
  @OnStoreDeleted()
  entry(event: StoreWrittenEvent | StoreDeletedEvent): void {
    this.received.push(event);
  }
}

@Injectable()
class Failing {
  @OnClusterEvent('*')
  fails(): never {
    throw new Error('always');
  }

  @OnClusterEvent('nodeUp')
  async rejects(): Promise<void> {
    await turn();
    throw new Error('later');
  }
}

@Injectable({ scope: Scope.REQUEST })
class PerRequest {
  @OnNodeUp()
  up(): void {}
  @OnNodeDown()
  down(): void {}
}

@Injectable({ scope: Scope.TRANSIENT })
class Transient {
  @OnNodeUp()
  up(): void {}
}

@Controller()
class Dependent {
  constructor(readonly perRequest: PerRequest) {}
  @OnNodeUp()
  up(): void {}
}

describe('handlers (N4)', () => {
  let failed: jest.SpyInstance;
  beforeEach(() => {
    Logger.overrideLogger(false);
    failed = jest.spyOn(Logger.prototype, 'error').mockImplementation();
  });
  afterEach(() => jest.restoreAllMocks());

  it('receive one typed event each; one method may handle several types', async () => {
    const { module, events, explore: start } = await explore(Watcher);
    start();
    events.emit(up());
    events.emit(down());
    const { received } = module.get(Watcher);
    expect(received).toEqual([up(), down()]);
    expect(received[0]).toBeInstanceOf(NodeUpEvent);
  });

  it('are called once per instance: inherited, overridden, and with several tokens', async () => {
    class Base {
      readonly received: string[] = [];

      @OnNodeUp()
      inherited(): void {
        this.received.push('inherited');
      }

      @OnNodeUp()
      overridden(): void {
        this.received.push('of the base');
      }
    }
    @Injectable()
    class Derived extends Base {
      @OnNodeUp()
      override overridden(): void {
        this.received.push('overridden');
      }
    }
    const alias = { provide: 'alias', useExisting: Derived };
    const {
      module,
      events,
      explore: start,
    } = await explore(Derived, alias, {
      provide: 'second',
      useClass: Derived,
    });
    start();
    events.emit(up());
    for (const token of [Derived, 'second'])
      expect(module.get<Derived>(token).received.sort()).toEqual(['inherited', 'overridden']);
  });

  it('receive only store events with matching keys', async () => {
    const { module, events, explore: start } = await explore(Watcher);
    start();
    const mine = new StoreWrittenEvent('user:1', held, 'a', 1);
    const deleted = new StoreDeletedEvent('order:1', 'deleted', 'a', 1);
    events.emit(mine);
    events.emit(new StoreWrittenEvent('order:1', held, 'a', 1));
    events.emit(deleted);
    expect(module.get(Watcher).received).toEqual([mine, deleted]);
  });

  it('that throw or reject are logged with class and method, and do not affect others', async () => {
    const { module, events, explore: start } = await explore(Failing, Watcher);
    start();
    events.emit(up());
    await turn();
    await turn();
    expect(module.get(Watcher).received).toHaveLength(1);
    const lines = failed.mock.calls.map(([line]) => String(line));
    expect(lines).toEqual([
      expect.stringContaining('Failing.fails()'),
      expect.stringContaining('Failing.rejects()'),
    ]);
  });

  it('receive events in order, each after the previous promise has settled', async () => {
    const { module, events, explore: start } = await explore(Watcher);
    start();
    const states = ['red', 'yellow', 'green'] as const;
    for (const state of states) events.emit(new ClusterStateChangedEvent(state, 'red', 1));
    const { received } = module.get(Watcher);
    while (received.length < 3) await turn();
    expect(received.map((event) => event.type === 'stateChanged' && event.state)).toEqual(states);
  });

  it('are called through a spy on the instance', async () => {
    const { module, events, explore: start } = await explore(Watcher);
    start();
    const spy = jest.spyOn(module.get(Watcher), 'node');
    events.emit(up());
    expect(spy).toHaveBeenCalledWith(up());
  });

  it('of messages are rejected on a request-scoped class', async () => {
    @Injectable({ scope: Scope.REQUEST })
    class Basket {
      @OnClusterMessage('basket.add')
      add(): void {}
    }
    const { explore: start } = await explore(Basket);
    expect(start).toThrow(expect.objectContaining({ code: 'CLUSTER_HANDLER_INVALID' }));
    expect(start).toThrow(/Basket\.add\(\)/);
  });

  it('are rejected on request-scoped and transient classes and their dependents, in one error', async () => {
    const { explore: start } = await explore(PerRequest, Transient, Dependent);
    expect(start).toThrow(
      expect.objectContaining({
        code: 'CLUSTER_HANDLER_INVALID',
        message: expect.stringMatching(
          /PerRequest\.up\(\), PerRequest\.down\(\), Transient\.up\(\), Dependent\.up\(\)/,
        ) as string,
      }),
    );
  });
});

describe('ClusterEvents', () => {
  let events: EventDispatcher;
  beforeEach(() => {
    Logger.overrideLogger(false);
    events = new EventDispatcher();
  });

  it('calls a listener once per event until it unsubscribes, even if it subscribed twice', () => {
    const listener = jest.fn();
    events.subscribe('nodeUp', listener);
    const stop = events.subscribe('nodeUp', listener);
    events.emit(up());
    expect(listener).toHaveBeenCalledTimes(1);
    stop();
    events.emit(up());
    expect(listener).toHaveBeenCalledTimes(1);
    expect(events.unsubscribe('nodeUp', listener)).toBe(false);
  });

  it('delivers the same event to all, which no listener can change', () => {
    const names: string[] = [];
    events.subscribe('nodeUp', (event) => void Object.assign(event, { node: null }));
    events.subscribe('nodeUp', ({ node }) => names.push(node.name));
    events.emit(up());
    expect(names).toEqual([up().node.name]);
  });

  it('delivers events in the same order to all when a listener causes the next event', () => {
    const first: string[] = [];
    const second: string[] = [];
    events.subscribe('*', (event) => {
      first.push(event.type);
      if (event.type === 'nodeUp') events.emit(down());
    });
    events.subscribe('*', (event) =>
      second.push(event.type satisfies Exclude<ClusterEvent['type'], 'cronEnded'>),
    );
    events.emit(up());
    expect(first).toEqual(['nodeUp', 'nodeDown']);
    expect(second).toEqual(first);
  });

  it('emits on the stream, and completes it', () => {
    const received: string[] = [];
    events.events$.subscribe({
      next: (event) => received.push(event.type),
      complete: () => received.push('end'),
    });
    events.emit(up());
    events.close();
    expect(received).toEqual(['nodeUp', 'end']);
  });

  it('limits the queue of a listener that never settles', () => {
    const line = jest.spyOn(Logger.prototype, 'error').mockImplementation();
    const stuck = jest.fn(() => new Promise(() => undefined));
    events.subscribe('nodeUp', stuck);
    for (let round = 0; round < 20_000; round++) events.emit(up());
    expect(stuck).toHaveBeenCalledTimes(1);
    expect(line).toHaveBeenCalledTimes(1);
    line.mockRestore();
  });
});

describe('keyMatcher', () => {
  it.each([
    [undefined, 'anything', true],
    ['*', '', true],
    ['user:*', 'user:1', true],
    ['user:*', 'user', false],
    ['*:1', 'user:1', true],
    ['a*b*c', 'a-b-c', true],
    ['a*b*c', 'a-c-b', false],
    ['ab*ba', 'aba', false],
    ['exact', 'exact', true],
    ['exact', 'exactly', false],
    ['a.c', 'abc', false],
  ])('%s on %s: %s', (pattern, key, expected) => {
    expect(keyMatcher(pattern)(key)).toBe(expected);
  });
});

it('B1: a handler of one topic learns of lost messages whose topics are unknown', async () => {
  const topics: string[] = [];
  @Injectable()
  class Prices {
    @OnMessagesMissed('price.changed')
    clear({ topic }: MessagesMissedEvent): void {
      topics.push(topic);
    }
  }
  const app = await explore(Prices);
  app.explore();
  for (const topic of ['price.changed', 'other', '*'])
    app.events.emit(new MessagesMissedEvent(topic, 'b', 1, 0));
  await turn();
  expect(topics).toEqual(['price.changed', '*']);
});
