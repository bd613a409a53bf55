import { Injectable } from '@nestjs/common';
import { DiscoveryModule } from '@nestjs/core';
import { Test } from '@nestjs/testing';
import { NODE_RUNTIME } from '../../ports/runtime.js';
import { ClusterEvents } from '../events/cluster-events.js';
import { OnStoreDeleted, OnStoreWritten } from '../events/handler.decorators.js';
import { HandlerExplorer } from '../events/handler.explorer.js';
import { turn } from '../fakes.fixture.js';
import { LocalNode } from '../node/local-node.js';
import { TextLogger } from '../text-logger.js';
import { OWN_EVENTS, OWN_STORE, RUNTIME } from '../tokens.js';
import { EarlyEvents } from './early-events.js';
import { StoreDeletedEvent, StoreReadyEvent, StoreWrittenEvent } from './store-event.js';
import { notReady } from './store-wait.js';

afterEach(() => jest.restoreAllMocks());

async function start() {
  const keys = new Set<string>();
  const store = { ready: false, has: (key: string) => keys.has(key) };
  const seen: string[] = [];
  let close = (): void => undefined;

  @Injectable()
  class Queues {
    @OnStoreWritten()
    written({ key, value }: StoreWrittenEvent): Promise<void> | undefined {
      if (value === 'slow' && !store.ready) return turn().then(() => Promise.reject(notReady()));
      if (value !== 'plain' && !store.ready) throw notReady();
      return void seen.push(`${key} ${String(value)}`);
    }

    @OnStoreDeleted('both:*')
    deleted({ key }: StoreDeletedEvent): void {
      seen.push(`${key} deleted`);
    }
  }
  @Injectable()
  class Closer {
    @OnStoreDeleted('apart:*')
    deleted({ key }: StoreDeletedEvent): void {
      seen.push(`${key} closed`);
    }
  }
  const module = await Test.createTestingModule({
    imports: [DiscoveryModule],
    providers: [
      Queues,
      Closer,
      EarlyEvents,
      HandlerExplorer,
      { provide: OWN_EVENTS, useValue: new ClusterEvents() },
      { provide: OWN_STORE, useValue: store },
      { provide: RUNTIME, useValue: NODE_RUNTIME },
      {
        provide: LocalNode,
        useValue: { register: (_: string, part: { closed(): void }) => (close = () => part.closed()) },
      },
    ],
  }).compile();
  module.get(HandlerExplorer).explore();
  const events = module.get<ClusterEvents>(OWN_EVENTS);
  return {
    seen,
    close,
    failures: jest.spyOn(TextLogger.prototype, 'reportFailure').mockReturnValue(),
    write(key: string, value: string): void {
      keys.add(key);
      events.emit(
        new StoreWrittenEvent(key, { byteLength: 1, copy: () => value, peek: () => value }, 'a', 1),
      );
    },
    remove(key: string): void {
      keys.delete(key);
      events.emit(new StoreDeletedEvent(key, 'deleted', 'a', 1));
    },
    async becomeReady(): Promise<void> {
      store.ready = true;
      events.emit(new StoreReadyEvent(keys.size, 1));
      await turn();
      await turn();
    },
  };
}

it('S6: repeats only the last event of a key, and none that a later one has replaced', async () => {
  const { seen, write, remove, becomeReady, failures } = await start();
  write('twice', 'old');
  write('twice', 'new');
  write('replaced', 'old');
  write('replaced', 'plain');
  for (const key of ['both:gone', 'unheard']) {
    write(key, 'old');
    remove(key);
  }
  await becomeReady();
  expect(seen).toEqual(['replaced plain', 'both:gone deleted', 'twice new', 'unheard old']);
  expect(failures).not.toHaveBeenCalled();
});

it('S6: repeats no write whose delete has reached another provider', async () => {
  const { seen, write, remove, becomeReady } = await start();
  write('apart:gone', 'old');
  remove('apart:gone');
  await becomeReady();
  expect(seen).toEqual(['apart:gone closed']);
});

it('S6: repeats an early call that fails after the store is ready, before later events', async () => {
  const { seen, write, becomeReady } = await start();
  write('key', 'slow');
  write('key', 'new');
  await becomeReady();
  expect(seen).toEqual(['key slow', 'key new']);
});

it('reports the failures beyond 10,000 keys, and repeats the others in several turns of the event loop', async () => {
  const { seen, write, becomeReady, failures } = await start();
  for (let key = 0; key < 10_002; key++) write(String(key), 'old');
  expect(failures).toHaveBeenCalledTimes(2);
  await becomeReady();
  expect(seen.length).toBeLessThan(10_000);
  write('0', 'new');
  while (seen.at(-1) !== '0 new') await turn();
  expect(new Set(seen).size).toBe(10_001);
});

it('logs the calls that it could not repeat before the node closed', async () => {
  const { write, close } = await start();
  const warn = jest.spyOn(TextLogger.prototype, 'warn').mockReturnValue();
  write('key', 'old');
  close();
  expect(warn.mock.calls).toEqual([
    [expect.stringContaining('Queues.written() could not read the store for 1 ')],
  ]);
});
