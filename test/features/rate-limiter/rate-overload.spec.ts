// The rate limiter with more calls than turns, and with limits that change (Z7, Z8).
import { ClusterRateLimiter, RateLimitError, type RateLimitOptions } from '@nest-cluster/core';
import { RUNTIME, type Runtime } from '@nest-cluster/core/internal';
import { seededRandom } from '@nest-cluster/protocol';
import { ClusterTestingModule, type TestNode } from '@nest-cluster/testing';

const RATE = { limit: 10, intervalMs: 1_000 };
const DAILY = { limit: 75, burst: 20, intervalMs: 86_400_000 };

interface Start {
  readonly node: number;
  readonly at: number;
  readonly cost: number;
}

describe.each(['mesh', 'engine'] as const)('a rate limit on the %s', (backend) => {
  let cluster: ClusterTestingModule;
  let key = 0;
  let starts: Start[];
  /** How long each refused call has waited. */
  let refusedAfter: number[];
  let since: number;

  const node = (at: number): TestNode => cluster.nodes[at] as TestNode;
  const limiter = (at: number): ClusterRateLimiter => node(at).get(ClusterRateLimiter);
  const tryTake = (at: number, options: RateLimitOptions) =>
    cluster.finish(limiter(at).tryTake(`api${key}`, options));
  const costOf = (some: readonly Start[]): number => some.reduce((sum, { cost }) => sum + cost, 0);

  function take(at: number, options: RateLimitOptions, timeoutMs?: number): void {
    const [ending, askedAt] = [new AbortController(), cluster.now];
    if (timeoutMs !== undefined) runtime().after(timeoutMs, () => ending.abort('timeout'));
    limiter(at)
      .take(`api${key}`, { ...options, signal: ending.signal })
      .then(
        () => starts.push({ node: at, at: cluster.now - since, cost: options.cost ?? 1 }),
        (error: unknown) => error instanceof RateLimitError && refusedAfter.push(cluster.now - askedAt),
      );
  }
  const runtime = (): Runtime => node(0).get<Runtime>(RUNTIME);
  const takeMany = (at: number, count: number, options: RateLimitOptions, timeoutMs?: number): void =>
    Array.from({ length: count }).forEach(() => take(at, options, timeoutMs));

  /** Calls arrive at random times on random nodes. */
  async function offerCalls(perSecond: number, ms: number, call: (at: number, dice: number) => void) {
    const random = seededRandom(perSecond);
    for (let at = 0; at < ms; at -= (Math.log(random()) * 1_000) / perSecond)
      runtime().after(Math.floor(at), () => call(Math.floor(random() * 3), random()));
    await cluster.advance(ms);
  }

  /** Each write takes this long before and after its decision. */
  function delayWrites(at: number, ms: number): void {
    const { store } = node(at);
    const change = store.internals.changeEntry.bind(store.internals);
    const sleep = () => new Promise<void>((resolve) => runtime().after(ms, resolve));
    jest.spyOn(store.internals, 'changeEntry').mockImplementation(async (...args) => {
      await sleep();
      const isWritten = await change(...args);
      await sleep();
      return isWritten;
    });
  }

  beforeAll(async () => {
    cluster = await ClusterTestingModule.start({
      backend,
      time: 'virtual',
      options: { shutdownTimeoutMs: 100 },
      module: (module) => ({ imports: [module] }),
    });
  });
  afterAll(() => cluster.close());
  beforeEach(() => {
    [starts, refusedAfter, since] = [[], [], cluster.now];
    key++;
  });
  afterEach(async () => {
    jest.restoreAllMocks();
    await cluster.finish(limiter(0).pause(`api${key}`, 3e10));
    await cluster.eventually('no call waits', () => [0, 1, 2].every((at) => !limiter(at).counters().waiting));
  });

  it.each([
    { limit: 10, demand: 2, timeoutMs: 2_000, latencyMs: 0, ms: 12_000 },
    { limit: 10, demand: 2, timeoutMs: 300, latencyMs: 2, ms: 12_000 },
    { limit: 10, demand: 10, timeoutMs: 2_000, latencyMs: 30, ms: 8_000 },
    { limit: 200, demand: 2, timeoutMs: 500, latencyMs: 10, ms: 2_000 },
    { limit: 200, demand: 10, timeoutMs: 100, latencyMs: 2, ms: 1_000 },
  ])(
    'keeps its rate while callers time out: %j (Z7)',
    async ({ limit, demand, timeoutMs, latencyMs, ms }) => {
      for (const at of [1, 2]) delayWrites(at, latencyMs);
      await offerCalls(limit * demand, ms, (at) => take(at, { limit, intervalMs: 1_000 }, timeoutMs));
      const later = starts.filter(({ at }) => at >= ms / 2 && at < ms);
      const turns = (limit * ms) / 2_000;
      expect(later.length).toBeGreaterThanOrEqual(0.9 * turns);
      expect(starts.length).toBeLessThanOrEqual(2 * turns + 1);
      for (const at of [0, 1, 2])
        expect(later.filter(({ node }) => node === at).length).toBeGreaterThan(turns / 6);
    },
  );

  it('keeps its rate with different costs (Z7)', async () => {
    await offerCalls(40, 10_000, (at, dice) =>
      take(at, { ...RATE, burst: 5, cost: dice < 0.4 ? 5 : 1 }, 1_000),
    );
    expect(costOf(starts)).toBeGreaterThanOrEqual(95);
    expect(costOf(starts)).toBeLessThanOrEqual(105);
  });

  it('refuses calls beyond waitMs within one round of the three nodes, and not at their deadline', async () => {
    await offerCalls(30, 12_000, (at) => take(at, { ...RATE, waitMs: 2_000 }));
    expect(starts.length).toBeGreaterThanOrEqual(115);
    expect(refusedAfter.length).toBeGreaterThan(150);
    expect(refusedAfter.filter((ms) => ms > 300).length).toBeLessThan(refusedAfter.length / 10);
  });

  it('loses only a few turns when 200 calls abort, and when a node with 200 calls is gone (Z7)', async () => {
    takeMany(0, 200, RATE, 1_000);
    await cluster.advance(1_100);
    expect((await tryTake(1, RATE)).allowed).toBe(true);
    takeMany(2, 200, RATE);
    takeMany(1, 100, RATE);
    await cluster.advance(1_000);
    // Like a node that has crashed, it cannot give up its place.
    jest.spyOn(node(2).store.internals, 'changeEntry').mockRejectedValue(new Error('gone'));
    starts = [];
    await cluster.advance(3_000);
    expect(starts.filter(({ node }) => node === 1).length).toBeGreaterThanOrEqual(27);
  });

  it('gives a call the next turns beside the long queue of another node (Z7)', async () => {
    takeMany(0, 2_000, { limit: 100, intervalMs: 1_000 });
    await cluster.advance(1_000);
    take(1, { limit: 100, intervalMs: 1_000, waitMs: 200 });
    await cluster.advance(200);
    expect(starts.filter(({ node }) => node === 1)).toHaveLength(1);
  });

  it('applies a raised limit to the calls that wait on all nodes, without a new burst (Z8)', async () => {
    const patient = { ...DAILY, waitMs: 86_400_000 };
    takeMany(0, 23, patient);
    await cluster.advance(10);
    takeMany(1, 3, patient);
    await cluster.advance(2_000);
    expect(starts).toHaveLength(20);
    expect(await tryTake(2, { ...RATE, burst: 50 })).toMatchObject({ allowed: false });
    await cluster.advance(99);
    expect(starts).toHaveLength(20);
    await cluster.advance(1_000);
    expect(starts).toHaveLength(26);
  });

  it('applies a lowered limit at once, and blocks for only one of its turns (Z8)', async () => {
    takeMany(0, 100, { limit: 100, burst: 100, intervalMs: 60_000 });
    await cluster.advance(0);
    expect(await tryTake(1, { limit: 24, burst: 5, intervalMs: 86_400_000 })).toEqual({
      allowed: false,
      retryAfterMs: 3_600_000,
    });
  });

  it('gives no more than the higher limit while two nodes disagree (Z8)', async () => {
    const rates = [{ ...RATE, burst: 20 }, { limit: 5, intervalMs: 1_000 }, RATE];
    await offerCalls(50, 4_000, (at) => take(at, { ...(rates[at] ?? RATE), waitMs: 0 }));
    expect(starts.length).toBeGreaterThanOrEqual(20);
    expect(starts.length).toBeLessThanOrEqual(60);
  });

  it('forgets the turns and the pause of a key on all nodes with reset()', async () => {
    takeMany(0, 22, { ...DAILY, waitMs: 86_400_000 });
    await cluster.advance(10);
    await cluster.finish(limiter(1).pause(`api${key}`, 600_000));
    await cluster.finish(limiter(2).reset(`api${key}`));
    await cluster.advance(500);
    expect(starts).toHaveLength(22);
    takeMany(1, 30, { ...DAILY, waitMs: 0 });
    await cluster.advance(10);
    expect(starts).toHaveLength(40);
    await cluster.finish(limiter(0).reset('unused'));
    expect(node(0).store.has('nest-cluster:rate:unused')).toBe(false);
    await expect(limiter(0).reset('')).rejects.toMatchObject({ code: 'CLUSTER_KEY_INVALID' });
  });
});

describe('a rate limit on a congested engine', () => {
  const QUOTA = { limit: 5, intervalMs: 1_000, waitMs: 1_000 };
  /** A node has to see that its writes are slow. */
  const LEARNING_MS = 10_000;
  const MEASURED_MS = 40_000;
  let cluster: ClusterTestingModule;

  beforeEach(async () => {
    cluster = await ClusterTestingModule.start({
      backend: 'engine',
      time: 'virtual',
      options: { shutdownTimeoutMs: 100 },
      module: (module) => ({ imports: [module] }),
    });
  });
  afterEach(() => cluster.close());

  it.each([
    { minMs: 200, maxMs: 500, share: 0.6 },
    { minMs: 300, maxMs: 1_000, share: 0.4 },
  ])('gives turns, and ends each call soon after its waitMs: %j (Z3)', async ({ minMs, maxMs, share }) => {
    const random = seededRandom(maxMs);
    const wayMs = (): number => (minMs + random() * (maxMs - minMs)) / 2;
    const since = cluster.now;
    const calls: Promise<{ askedAt: number; endedAt: number; isAllowed: boolean }>[] = [];
    cluster.engine.fault = ({ part }) =>
      part === 'store' ? { delayMs: wayMs(), answerMs: wayMs() } : undefined;
    while (cluster.now - since < LEARNING_MS + MEASURED_MS)
      for (const node of cluster.nodes) {
        const askedAt = cluster.now - since;
        const end = (isAllowed: boolean) => () => ({ askedAt, endedAt: cluster.now - since, isAllowed });
        calls.push(node.get(ClusterRateLimiter).take('quotes', QUOTA).then(end(true), end(false)));
        await cluster.advance(111);
      }
    const ended = await cluster.finish(Promise.all(calls));
    cluster.engine.fault = undefined;
    const later = ended.filter(({ askedAt }) => askedAt >= LEARNING_MS);
    const longestMs = Math.max(...later.map(({ askedAt, endedAt }) => endedAt - askedAt));
    const turnMs = QUOTA.intervalMs / QUOTA.limit;
    expect(later.filter(({ isAllowed }) => isAllowed).length).toBeGreaterThan((share * MEASURED_MS) / turnMs);
    expect(longestMs).toBeLessThan(QUOTA.waitMs + 1_200 + maxMs);
    // A call may begin late by less than one turn.
    const starts = ended.filter(({ isAllowed }) => isAllowed).map(({ endedAt }) => endedAt);
    starts.sort((one, other) => one - other);
    for (const [first, from] of starts.entries())
      expect(starts.slice(first).filter((at, count) => at - from < (count - 1) * turnMs)).toEqual([]);
  });
});
