/** What happens while the cluster cannot count. */
import { Logger } from '@nestjs/common';
import { ClusterError, type Cluster, type ClusterStore } from '@nest-cluster/core';
import { ClusterThrottlerStorage } from './index.js';

const FAILURE = new ClusterError('CLUSTER_STORE_NOT_READY', 'the store is not ready');
const ALLOWED = { totalHits: 1, timeToExpire: 60, isBlocked: false, timeToBlockExpire: 0 };

describe('ClusterThrottlerStorage', () => {
  const clock = jest.spyOn(Date, 'now');
  const lines: unknown[] = [];
  const peek = jest.fn();
  const changeEntry = jest.fn();
  const store = {
    keys: () => [],
    subscribe: jest.fn(),
    peek,
    internals: { changeEntry },
    set: () => Promise.resolve(),
  } as unknown as ClusterStore;
  const cluster = { self: { name: 'a' }, nodes: [] } as unknown as Cluster;

  beforeAll(() => {
    for (const level of ['log', 'warn'] as const)
      jest.spyOn(Logger.prototype, level).mockImplementation((...[line]: unknown[]) => void lines.push(line));
  });
  beforeEach(() => lines.splice(0));
  afterAll(() => jest.restoreAllMocks());

  it('counts alone while the store cannot be read, and logs the beginning and the end', async () => {
    const storage = new ClusterThrottlerStorage(store, cluster, { exact: false });
    const ask = () => storage.increment('ada', 60_000, 100, 60_000, 'default');
    for (let second = 0; second < 60; second++) {
      clock.mockReturnValue(second * 1_000);
      // Failures that come and go count as one.
      peek.mockImplementation(() => {
        if (second < 30 && second % 3 === 0) throw FAILURE;
      });
      expect(await ask()).toMatchObject({ totalHits: 1 + Math.min(10, Math.ceil(second / 3)) });
    }
    expect(lines).toEqual([
      'This node counts requests alone, because the cluster cannot: the store is not ready',
      'The cluster counts requests again',
    ]);
  });

  it('keeps the counts that it cannot write, and writes them with the next one', async () => {
    peek.mockReturnValue(undefined);
    const set = jest.spyOn(store, 'set').mockRejectedValue(FAILURE);
    const storage = new ClusterThrottlerStorage(store, cluster, { exact: false });
    const ask = () => storage.increment('ada', 60_000, 3, 60_000, 'default');
    for (const totalHits of [1, 2, 3]) expect(await ask()).toMatchObject({ totalHits, isBlocked: false });
    expect(await ask()).toMatchObject({ isBlocked: true });
    expect(JSON.parse(String(set.mock.lastCall?.[1]))).toMatchObject({ hits: [[Date.now(), 4]] });
    set.mockRestore();
  });

  it('counts requests that arrive while another system still writes the last count', async () => {
    const written = new Map<string, unknown>();
    const set = async (key: string, value: unknown) => {
      await new Promise(setImmediate);
      written.set(key, value);
    };
    const slow = {
      keys: () => [],
      subscribe: jest.fn(),
      peek: (key: string) => written.get(key),
      set,
    } as unknown as ClusterStore;
    const storage = new ClusterThrottlerStorage(slow, cluster, { exact: false });
    const ask = () => storage.increment('ada', 60_000, 5, 60_000, 'default');
    const answers = await Promise.all(Array.from({ length: 8 }, ask));
    expect(answers.map(({ isBlocked }) => isBlocked)).toEqual([...Array(5).fill(false), true, true, true]);
    expect(await ask()).toMatchObject({ totalHits: 6, isBlocked: true });
  });

  it('waits up to a second for a leader that is silent, and then only with one request', async () => {
    jest.useFakeTimers();
    peek.mockReturnValue(undefined);
    changeEntry.mockReturnValue(new Promise(() => undefined));
    const storage = new ClusterThrottlerStorage(store, cluster);
    const ask = (client: string) => storage.increment(client, 60_000, 1, 60_000, 'default');
    const answer = ask('ada');
    await jest.advanceTimersByTimeAsync(1_001);
    expect(await answer).toEqual(ALLOWED);
    const later = Promise.all([ask('bob'), ask('bob')]);
    await jest.advanceTimersByTimeAsync(1);
    expect(await later).toMatchObject([ALLOWED, { isBlocked: true }]);
    jest.useRealTimers();
    expect(lines).toEqual([
      'This node counts requests alone, because the cluster cannot: the leader has not answered within 1000 ms',
    ]);
  });
});
