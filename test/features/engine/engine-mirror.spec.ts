/** The parts of core that all engines share, on the engine in memory and with fake timers. */
import type { StoreEngine } from '@nest-cluster/core';
import { EntryPubSub } from '@nest-cluster/core/engine';
import type { MirrorStore } from '@nest-cluster/core/internal';
import { MemoryEngine } from '@nest-cluster/testing';
import { Logger } from '@nestjs/common';
import { listenTo, mirrorOf, signalOf } from '../../system/engines/engine-parts.js';
import { Scope } from '../../system/engines/nodes.js';

const scope = Scope.ofEachTest();
let engine: MemoryEngine;

beforeEach(() => {
  jest.useFakeTimers();
  engine = new MemoryEngine();
});
afterAll(() => jest.useRealTimers());

async function within<Result>(ms: number, work: Promise<Result>): Promise<Result | 'pending'> {
  work.catch(() => undefined);
  await jest.advanceTimersByTimeAsync(ms);
  return Promise.race([work, Promise.resolve('pending' as const)]);
}

async function start(methods: Partial<StoreEngine> = {}): Promise<MirrorStore> {
  const mirror = mirrorOf(scope, { ...engine.connect('shop').space('store'), ...methods }, 3_000);
  await within(20, mirror);
  return mirror;
}

const silent: StoreEngine['follow'] = (_after, _changed, signal) =>
  new Promise((end) => signal.addEventListener('abort', () => end()));

describe('catchUp', () => {
  it('sends one request for all callers of a turn', async () => {
    const mirror = await start();
    engine.requests = 0;
    await Promise.all(Array.from({ length: 50 }, () => mirror.catchUp()));
    expect(engine.requests).toBe(1);
  });

  it('does not share a request that was sent before the call', async () => {
    const [writer, reader] = [await start(), await start()];
    engine.fault = ({ type }, from) =>
      from === engine.connections[0] ? {} : type === 'event' ? { delayMs: 500 } : { answerMs: 100 };
    await within(1, reader.catchUp());
    await writer.write('a', 1, 0, 'quorum');
    expect(
      await within(
        600,
        reader.catchUp().then(() => reader.read('a')?.copy()),
      ),
    ).toBe(1);
  });

  it('lists again if the engine has used a revision again in a new era', async () => {
    const writer = await start();
    await writer.write('a', 'old', 0, 'quorum');
    const reader = await start({ follow: silent });
    engine.restart('empty');
    await within(100, writer.write('a', 'new', 0, 'quorum'));
    expect(
      await within(
        10,
        reader.catchUp().then(() => reader.read('a')?.copy()),
      ),
    ).toBe('new');
  });

  it('waits for the change that replaces one which was left out', async () => {
    let report: Parameters<StoreEngine['follow']>[1] = () => undefined;
    const [writer, reader] = [
      await start(),
      await start({ follow: (after, changed, signal) => silent(after, (report = changed), signal) }),
    ];
    for (const key of ['a', 'b']) await writer.delete(key, 'quorum');
    const done = reader.catchUp();
    report({ key: 'b', bytes: null, revision: 2 }, true);
    expect(await within(10, done)).toBe('pending');
    report({ key: 'a', bytes: null, revision: 3 });
    expect(await within(10, done)).toBeUndefined();
  });

  it('rejects at the deadline if changes do not arrive, and at once when the node leaves', async () => {
    const [writer, reader] = [await start(), await start({ follow: silent })];
    await writer.write('a', 1, 0, 'quorum');
    await expect(within(3_100, reader.catchUp())).rejects.toMatchObject({
      code: 'CLUSTER_STORE_UNAVAILABLE',
    });
    const waiting = reader.catchUp();
    await within(10, waiting);
    await reader.stop();
    await expect(within(1, waiting)).rejects.toThrow('has left');
  });
});

it('logs that the store can be followed again only after the engine has answered', async () => {
  const log = jest.spyOn(Logger.prototype, 'log').mockImplementation();
  scope.defer(() => log.mockRestore());
  const store = engine.connect('shop').space('store');
  let isCut = false;
  let interrupt = (_error: Error): void => undefined;
  await start({
    read: (key, signal) => (isCut ? new Promise(() => undefined) : store.read(key, signal)),
    follow: (...given) =>
      Promise.race([silent(...given), new Promise<void>((_, fail) => (interrupt = fail))]),
  });
  isCut = true;
  interrupt(new Error('the connection has timed out'));
  await jest.advanceTimersByTimeAsync(25_000);
  expect(log.mock.calls).toEqual([]);
  isCut = false;
  await jest.advanceTimersByTimeAsync(10_000);
  expect(log.mock.calls.flat()).toContain('the store in the engine can be followed again');
});

describe('turns for updates', () => {
  const turnOf = async ({ conditions }: MirrorStore, attempt: number, key = 'a') =>
    conditions.takeTurn?.(key, false, attempt);

  it('come in the order of the calls, and pass over a node that has ended', async () => {
    const [a, b, c] = [await start(), await start(), await start()];
    expect(await turnOf(a, 1)).toBeUndefined();
    const end = await turnOf(a, 2);
    const [second, third] = [turnOf(b, 2), turnOf(c, 1)];
    expect(await turnOf(c, 1, 'other')).toBeUndefined();
    expect(await within(200, second)).toBe('pending');
    end?.();
    expect([await within(1, second), await within(900, third)]).toEqual([expect.any(Function), 'pending']);
    expect(await within(200, third)).toEqual(expect.any(Function));
    await jest.advanceTimersByTimeAsync(4_000);
    await within(1, turnOf(a, 1, 'other'));
    expect(await storedTexts()).toEqual([]);
  });
});

async function storedTexts(): Promise<readonly string[]> {
  const texts: string[] = [];
  await engine
    .connect('shop')
    .space('store')
    .list(({ bytes }) => texts.push(Buffer.from(bytes).toString()), signalOf(scope));
  return texts;
}

describe('EntryPubSub', () => {
  const open = (): EntryPubSub => scope.own(new EntryPubSub(engine.connect('shop').space('store')));

  it('stores format 1, delivers no earlier packets, and deletes the entries of a node that has ended', async () => {
    const [a, b, signal] = [open(), open(), signalOf(scope)];
    await a.publish([{ channel: 'all', text: 'too early' }], signal);
    a.close();
    const heard = await listenTo({ pubSub: b }, signal, 'all');
    await b.publish([{ channel: 'all', text: 'own' }], signal);
    await jest.advanceTimersByTimeAsync(12_000);
    expect([heard, await storedTexts()]).toEqual([['own'], ['packets 1\nall too early']]);
    await jest.advanceTimersByTimeAsync(120_000);
    expect(await storedTexts()).toEqual([]);
  });

  it('ends a subscription in an outage, and takes a new one after it', async () => {
    const [pubSub, signal] = [open(), signalOf(scope)];
    const first = pubSub.listen('all', jest.fn(), signal, jest.fn());
    await within(1, first);
    engine.restart('empty');
    await expect(first).rejects.toThrow('cannot be reached');
    const heard = await listenTo({ pubSub }, signal, 'all');
    await within(1, pubSub.publish([{ channel: 'all', text: 'again' }], signal));
    expect(heard).toEqual(['again']);
  });
});
