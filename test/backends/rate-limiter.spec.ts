import { AsyncLocalStorage } from 'node:async_hooks';
import { text } from 'node:stream/consumers';
import {
  ClusterModule,
  ClusterRateLimiter,
  RateLimitError,
  WithRateLimit,
  type ClusterOptions,
  type RateLimitOptions,
} from '@nest-cluster/core';
import { RUNTIME, type Runtime } from '@nest-cluster/core/internal';
import { Injectable } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import { defer, lastValueFrom, retry, type Observable } from 'rxjs';
import { ClusterTestingModule, fakeRateLimiter, type TestNode } from '@nest-cluster/testing';

const RATE = { limit: 10, intervalMs: 1_000 };
const tenant = new AsyncLocalStorage<string>();

@Injectable()
class Payments {
  @WithRateLimit((account: string) => `api:${account}`, RATE)
  async charge(account: string): Promise<string> {
    return `${account} ${tenant.getStore() ?? 'nobody'}`;
  }

  @WithRateLimit('stream', () => RATE)
  async stream(source: Observable<number>): Promise<Observable<number>> {
    return source;
  }
}

describe('the rate limiter', () => {
  let cluster: ClusterTestingModule;
  let startedAt: number;

  const node = (at: number): TestNode => cluster.nodes[at % 3] as TestNode;
  const limiter = (at: number): ClusterRateLimiter => node(at).get(ClusterRateLimiter);
  const tryTake = (at: number, options: RateLimitOptions = RATE) =>
    cluster.finish(limiter(at).tryTake('api', options));
  const isolateFirst = (): void => cluster.split(['node-2', 'node-3'], ['node-1']);
  /** The times at which the calls began, in order. */
  async function takeMany(count: number, options: RateLimitOptions = RATE, nodes = 3): Promise<number[]> {
    const times: number[] = [];
    const take = (at: number) =>
      limiter(at % nodes)
        .take('api', options)
        .then(() => times.push(cluster.now - startedAt));
    await Promise.all(Array.from({ length: count }, (_, at) => take(at)));
    return times;
  }

  beforeEach(async () => {
    cluster = await ClusterTestingModule.start({
      time: 'virtual',
      module: (module) => ({ imports: [module], providers: [Payments] }),
    });
    startedAt = cluster.now;
  });
  afterEach(() => cluster.close());

  it('spreads the calls of all nodes evenly, and counts them (Z3)', async () => {
    expect(await cluster.finish(takeMany(30))).toEqual(Array.from({ length: 30 }, (_, at) => at * 100));
    expect(limiter(0).counters()).toMatchObject({
      allowed: 10,
      refused: 0,
      waiting: 0,
      waitSeconds: { count: 10 },
    });
  });

  it.each([3, 7, 600])('allows a whole burst of %i at once, and no more', async (burst) => {
    const times = await cluster.finish(takeMany(burst + 1, { limit: burst, intervalMs: 1_000, burst }));
    expect(times.slice(-2)).toEqual([0, Math.ceil(1_000 / burst)]);
  });

  it('counts costs, and refuses without a write or a used turn (Z4)', async () => {
    const options = { ...RATE, burst: 5, cost: 4 };
    await tryTake(0, options);
    await cluster.advance(50);
    expect(await tryTake(1, options)).toEqual({ allowed: false, retryAfterMs: 250 });
    await expect(limiter(1).take('api', { ...options, waitMs: 249 })).rejects.toMatchObject({
      code: 'CLUSTER_RATE_LIMITED',
      retryAfterMs: 250,
    });
    expect(node(1).store.counters().writes).toBe(0);
    await cluster.advance(250);
    expect(await tryTake(2, options)).toEqual({ allowed: true, retryAfterMs: 0 });
  });

  it('moves sleeping calls behind a pause', async () => {
    const times = takeMany(4);
    await cluster.advance(150);
    await limiter(2).pause('api', 1_000);
    expect(await cluster.finish(times)).toEqual([0, 100, 1_150, 1_250]);
  });

  it('refuses to pause for the bare text of a Retry-After header', async () => {
    await expect(limiter(0).pause('api', '7' as '7s')).rejects.toThrow(/the text '7'.*such as 7s or 7ms/);
    await limiter(0).pause('api', '7s');
    expect(await tryTake(1)).toEqual({ allowed: false, retryAfterMs: 7_000 });
  });

  it('keeps a pause through a shorter one, a clear and a restart of the leader, and exports nothing', async () => {
    await limiter(0).pause('api', 600_000);
    await limiter(1).pause('api', 1);
    await cluster.finish(node(2).store.clear());
    const leader = cluster.leader as TestNode;
    await leader.stop();
    await leader.start();
    await cluster.advance(15_000);
    expect(await tryTake(2)).toEqual({ allowed: false, retryAfterMs: startedAt + 600_000 - cluster.now });
    expect(await cluster.finish(text(node(2).store.export()))).not.toContain('rate:');
  });

  it('spreads calls again that wake late', async () => {
    const times = takeMany(5);
    await cluster.skip(700);
    expect(await cluster.finish(times)).toEqual([0, 700, 800, 900, 1_000]);
  });

  it('gives punctual turns although each answer is slow', async () => {
    const { store } = node(0);
    const change = store.internals.changeEntry.bind(store.internals);
    store.internals.changeEntry = async (...args) => {
      const isWritten = await change(...args);
      await new Promise<void>((resolve) => node(0).get<Runtime>(RUNTIME).after(80, resolve));
      return isWritten;
    };
    // The answer for the turn at 0 comes at 80, which is too close to the next turn.
    expect(await cluster.finish(takeMany(1))).toEqual([240]);
    await cluster.advance(200);
    expect(await tryTake(0)).toMatchObject({ allowed: true });
    await cluster.advance(200);
    expect(await tryTake(0, { limit: 100, intervalMs: 1_000 })).toMatchObject({ allowed: true });
  });

  it.each([60_000, -60_000])('keeps the rate if the clock of one node is wrong by %i ms (Z3)', async (ms) => {
    await cluster.close();
    const setClock = (runtime: Runtime): Runtime => ({
      ...runtime,
      wall: () => runtime.wall() + ms,
      clocks: () => ({ mono: runtime.mono(), wall: runtime.wall() + ms }),
    });
    let count = 0;
    const forRoot = ClusterModule.forRoot.bind(ClusterModule);
    const spy = jest.spyOn(ClusterModule, 'forRoot').mockImplementation((given) => {
      const options = given as ClusterOptions;
      return forRoot(
        ++count === 3 && options.runtime ? { ...options, runtime: setClock(options.runtime) } : options,
      );
    });
    cluster = await ClusterTestingModule.start({
      time: 'virtual',
      module: (module) => ({ imports: [module] }),
    });
    spy.mockRestore();
    expect(node(2).get<Runtime>(RUNTIME).wall()).toBe(cluster.now + ms);
    await cluster.advance(5_000);
    startedAt = cluster.now;
    const times: number[] = [];
    for (let at = 0; at < 12; at++) {
      await cluster.finish(limiter(at).take('api', RATE));
      times.push(cluster.now - startedAt);
    }
    expect(times).toEqual(Array.from({ length: 12 }, (_, at) => at * 100));
  });

  it('ends a wait when its signal aborts, and when its node stops', async () => {
    await limiter(0).pause('api', 3_000_000);
    const ending = new AbortController();
    const options = { ...RATE, waitMs: 4_000_000 };
    const results = Promise.allSettled([
      limiter(0).take('api', { ...options, signal: ending.signal }),
      limiter(0).take('api', options),
    ]);
    await cluster.advance(10);
    ending.abort('no longer needed');
    await node(0).stop();
    expect(await results).toMatchObject([
      { reason: 'no longer needed' },
      { reason: { code: 'CLUSTER_STOPPED' } },
    ]);
  });

  it('bounds the calls that wait', async () => {
    const own = limiter(0);
    await own.pause('api', 1_000);
    const calls = Array.from({ length: 32_768 }, () => own.tryTake('api', RATE));
    await expect(own.take('other', RATE)).rejects.toMatchObject({ code: 'CLUSTER_BUSY' });
    await Promise.all(calls);
  });

  it('fails without a decision, unless it may count alone (Z5)', async () => {
    isolateFirst();
    await expect(tryTake(0)).rejects.toMatchObject({
      code: expect.stringMatching(/NO_LEADER|UNAVAILABLE/) as string,
    });
    const times = await cluster.finish(takeMany(4, { ...RATE, localLimit: 2 }, 1));
    expect(Number(times[3]) - Number(times[2])).toBe(500);
    expect(limiter(0).counters()).toMatchObject({ failed: 1, local: 4 });
    cluster.heal();
    await cluster.settled();
    await cluster.finish(takeMany(1, { ...RATE, localLimit: 2 }));
    expect(limiter(0).counters().local).toBe(4);
  });

  it('reads and writes format 1, removes it after its use, and leaves a later format alone', async () => {
    const [key, { store }] = ['nest-cluster:rate:api', node(0)];
    await store.set(key, { format: 1, at: startedAt - 100, debtMs: 400, pausedUntil: 7 });
    expect(await cluster.finish(takeMany(1))).toEqual([300]);
    expect(store.peek(key)).toEqual({
      format: 1,
      at: startedAt + 280,
      debtMs: 120,
      pausedUntil: 7,
      rate: { turnMs: 100, burst: 1 },
      line: [],
    });
    await cluster.eventually('the entry has expired', () => !store.has(key));
    await store.set(key, { format: 2 });
    await expect(tryTake(0)).rejects.toMatchObject({ code: 'CLUSTER_ENTRY_UNREADABLE' });
    await limiter(0).take('k'.repeat(512), RATE);
  });

  it('runs a decorated method in the context of its caller, and paces the retries of an Observable (N9)', async () => {
    const payments = node(0).get(Payments);
    const charges = ['a', 'b'].map((name) => tenant.run(name, () => payments.charge('7')));
    expect(await cluster.finish(Promise.all(charges))).toEqual(['7 a', '7 b']);
    const times: number[] = [];
    const flaky = defer(async () =>
      times.push(cluster.now - startedAt) < 3 ? Promise.reject(new Error('busy')) : 1,
    );
    await cluster.finish(lastValueFrom((await payments.stream(flaky)).pipe(retry())));
    expect(times).toEqual([100, 200, 300]);
  });
});

it.each<[unknown, string]>([
  [undefined, 'an object such as'],
  [{ limit: 10 }, 'intervalMs is undefined'],
  [{ ...RATE, limit: 0 }, 'limit is 0'],
  [{ ...RATE, limit: Infinity }, 'limit is Infinity'],
  [{ ...RATE, limit: 1e-12 }, 'ten years'],
  [{ ...RATE, burst: NaN }, 'burst is NaN'],
  [{ ...RATE, cost: 2 }, 'raise burst'],
  [{ ...RATE, waitMs: -1 }, 'waitMs is -1'],
  [{ ...RATE, localLimit: true }, 'localLimit is true'],
  [{ ...RATE, signal: new AbortController() }, 'an AbortSignal'],
])('refuses the options %j', async (options, message) => {
  await expect(fakeRateLimiter().take('api', options as RateLimitOptions)).rejects.toThrow(message);
  expect(() => WithRateLimit('api', options as RateLimitOptions)).toThrow(message);
});

it('has a fake that records and refuses calls', async () => {
  const limiter = fakeRateLimiter();
  const payments = limiter.bind(new Payments());
  const allow = limiter.refuse('api:7');
  await expect(payments.charge('7')).rejects.toBeInstanceOf(RateLimitError);
  allow();
  await payments.charge('7');
  limiter.refuse('api:7');
  await limiter.reset('api:7');
  await payments.charge('7');
  await limiter.pause('api:7', 5);
  expect(limiter).toMatchObject({ granted: ['api:7', 'api:7'], pauses: [{ key: 'api:7', ms: 5 }] });
});

it.each([{}, { take: jest.fn() }])('runs a decorated method with an automatic mock', async (mock) => {
  const module = await Test.createTestingModule({ providers: [Payments] })
    .useMocker(() => mock)
    .compile();
  expect(await module.get(Payments).charge('7')).toBe('7 nobody');
});
