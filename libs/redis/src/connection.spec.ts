import { BACKGROUND_RUNTIME } from '@nest-cluster/core/engine';
import { RedisConnection } from './connection.js';

beforeEach(() => jest.useFakeTimers());
afterEach(() => jest.useRealTimers());

it('closes a connection that is not established in time, and sends a later request on the next one', async () => {
  const closed: number[] = [];
  const connection = new RedisConnection((_failed, attempt) => ({
    connected: attempt === 0 ? new Promise(() => undefined) : Promise.resolve(),
    eval: async () => `answer ${attempt}`,
    evalSha: async () => `answer ${attempt}`,
    subscribe: () => new Promise(() => undefined),
    close: () => void closed.push(attempt),
  }));
  const run = () => connection.run('', [], [], new AbortController().signal).catch(String);
  const results = Promise.all([run(), run()]);
  await jest.advanceTimersByTimeAsync(6_000);
  expect(await results).toEqual([
    'Error: Redis did not accept a connection within 5000 ms: check the address, and whether the server needs rediss:// (TLS) or redis://',
    'answer 1',
  ]);
  expect(closed).toEqual([0]);
});

it('leaves a blocked event loop out of the time for which the server may stay silent (C10)', async () => {
  const close = jest.fn();
  const stayOpen = () => new Promise<never>(() => undefined);
  const client = {
    connected: Promise.resolve(),
    eval: stayOpen,
    evalSha: stayOpen,
    subscribe: stayOpen,
    close,
  };
  const abort = new AbortController();
  const result = new RedisConnection(() => client, 1_000).run('', [], [], abort.signal).catch(String);
  await jest.advanceTimersByTimeAsync(0);
  abort.abort();
  await result;
  // The fake timers know no block, so the overdue ones fire in their order while the clock stands.
  const wokeAt = BACKGROUND_RUNTIME.mono() + 60_000;
  const blocked = jest.spyOn(BACKGROUND_RUNTIME, 'mono').mockReturnValue(wokeAt);
  jest.advanceTimersByTime(1_000);
  expect(close).not.toHaveBeenCalled();
  blocked.mockImplementation(() => wokeAt + performance.now());
  jest.advanceTimersByTime(5_000);
  blocked.mockRestore();
  expect(close).toHaveBeenCalledTimes(1);
});
