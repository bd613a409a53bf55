import { Logger } from '@nestjs/common';
import type { ClusterStrategy, StrategyContext } from '../../backend/cluster-strategy.js';
import { DiscoveryLoop, type DiscoveryTask } from './cluster-discovery.js';
import { CONTACTS_MAX, readContacts } from './found-contacts.js';
import { combine } from '../../strategies/combined/combine.js';
import { ClusterWarnings } from '../../node/warnings/warnings.js';

const clock = { mono: 0 };
jest.mock('../../support/clock.js', () => ({
  monotonicMs: () => clock.mono,
  wallMs: () => 1_000 + clock.mono,
}));

const INTERVAL_MS = 5_000;
const TIMEOUT_MS = 10_000;

/** Advances the time and runs all due timers. */
async function pass(ms: number, step = 50): Promise<void> {
  for (let passed = 0; passed < ms; passed += step) {
    clock.mono += step;
    await jest.advanceTimersByTimeAsync(step);
  }
}

class Strategy implements ClusterStrategy {
  readonly name = 'mine';
  asked = 0;
  stopped = 0;
  context: StrategyContext | undefined;
  answer: (signal: AbortSignal) => unknown = () => ['10.0.0.1:1'];

  start(context: StrategyContext): void {
    this.context = context;
  }

  async discover(signal: AbortSignal): Promise<readonly string[]> {
    this.asked++;
    return (await this.answer(signal)) as readonly string[];
  }

  stop(): void {
    this.stopped++;
  }
}

describe('ClusterDiscovery', () => {
  let discovery: DiscoveryLoop;
  let strategy: Strategy;
  let found: string[][];
  let isComplete: boolean;
  let warned: jest.SpyInstance;
  let logged: jest.SpyInstance;

  const task = (more: Partial<DiscoveryTask> = {}): DiscoveryTask => ({
    strategy,
    context: {
      cluster: 'default',
      secrets: [],
      loopbackOnly: true,
      self: { name: 'a', incarnation: '1', host: '127.0.0.1', port: 1 },
    },
    intervalMs: INTERVAL_MS,
    timeoutMs: TIMEOUT_MS,
    found: (contacts) => found.push([...contacts]),
    isComplete: () => isComplete,
    ...more,
  });

  beforeEach(() => {
    jest.useFakeTimers();
    jest.spyOn(Math, 'random').mockReturnValue(0.5);
    warned = jest.spyOn(Logger.prototype, 'warn').mockImplementation();
    logged = jest.spyOn(Logger.prototype, 'log').mockImplementation();
    discovery = new DiscoveryLoop(new ClusterWarnings());
    strategy = new Strategy();
    found = [];
    isComplete = false;
  });

  afterEach(async () => {
    await discovery.stop();
    jest.useRealTimers();
    jest.restoreAllMocks();
  });

  it('D2: keeps discovering, more often after the start and while members are missing', async () => {
    discovery.start(task());
    await pass(1_000);
    expect(strategy.asked).toBeGreaterThanOrEqual(3);
    await pass(20_000);
    const before = strategy.asked;
    await pass(60_000);
    expect(strategy.asked - before).toBe(12);
    isComplete = true;
    await pass(15_000);
    const calm = strategy.asked;
    await pass(60_000);
    expect(strategy.asked - calm).toBe(4);
    expect(found.at(-1)).toEqual(['10.0.0.1:1']);
  });

  it('D2: waits for the longest interval, which is more than a timer can do', async () => {
    isComplete = true;
    discovery.start(task({ intervalMs: 2 ** 31 - 1 }));
    await pass(86_400_000, 60_000);
    const before = strategy.asked;
    await pass(86_400_000, 60_000);
    expect(strategy.asked - before).toBeLessThanOrEqual(1);
  });

  it('D2: jitters the intervals', async () => {
    jest.spyOn(Math, 'random').mockRestore();
    const times: number[] = [];
    strategy.answer = () => {
      times.push(clock.mono);
      return [];
    };
    discovery.start(task());
    await pass(120_000);
    const pauses = times.slice(-15).map((time, index, all) => time - (all[index - 1] ?? time));
    expect(new Set(pauses.slice(1)).size).toBeGreaterThan(5);
    expect(Math.max(...pauses)).toBeLessThanOrEqual(INTERVAL_MS * 1.2 + 50);
  });

  it.each([
    ['alone', (own: ClusterStrategy) => own],
    ['beside another one', (own: ClusterStrategy) => combine(new Strategy(), own).create({})],
  ])('waits as long as the error of a strategy asks, %s, also if it is woken', async (_, wrap) => {
    strategy.answer = () => Promise.reject(Object.assign(new Error('429'), { retryAfterMs: 45_000 }));
    discovery.start(task({ strategy: wrap(strategy) }));
    await pass(1_000);
    strategy.context?.wake();
    await pass(43_500);
    expect(strategy.asked).toBe(1);
    await pass(1_000);
    expect(strategy.asked).toBe(2);
  });

  it('D3: retries after errors with backoff up to 30 s, and logs one line per change', async () => {
    const fail = jest.fn(() => {
      throw new Error('no route');
    });
    strategy.answer = fail;
    discovery.start(task());
    await pass(180_000);
    const asked = strategy.asked;
    await pass(60_000);
    expect(strategy.asked - asked).toBe(2);
    expect(warned).toHaveBeenCalledTimes(1);
    expect(discovery.strategies).toEqual([
      expect.objectContaining({
        name: 'mine',
        errors: asked + 2,
        lastError: expect.objectContaining({ message: 'no route' }),
      }),
    ]);
    strategy.answer = () => ['10.0.0.1:1'];
    await pass(31_000);
    expect(logged).toHaveBeenCalledTimes(1);
    expect(found).toContainEqual(['10.0.0.1:1']);
  });

  it('D3: times out, aborts the signal, and retries', async () => {
    let signal: AbortSignal | undefined;
    strategy.answer = (given) => {
      signal = given;
      return new Promise(() => undefined);
    };
    discovery.start(task());
    await pass(TIMEOUT_MS - 100);
    expect(signal?.aborted).toBe(false);
    await pass(200);
    expect(signal?.aborted).toBe(true);
    await pass(2_000);
    expect(strategy.asked).toBe(2);
    expect(discovery.strategies[0]?.lastError?.message).toContain('10000 ms');
  });

  it('D3: retries a failed start of the strategy, never concurrently', async () => {
    let starts = 0;
    strategy.start = () => {
      starts++;
      if (starts < 3) throw new Error('port in use');
    };
    discovery.start(task());
    await pass(5_000);
    expect(starts).toBe(3);
    expect(strategy.asked).toBeGreaterThan(0);
  });

  it.each<[string, unknown, string[]]>([
    ['undefined', undefined, []],
    ['a text', 'host:1', []],
    [
      'valid and invalid entries',
      [1, null, 'a:99999', 'b', 'c:1', '[::1]:2', ' c:1 ', 'x'.repeat(9_999)],
      ['c:1', '[::1]:2'],
    ],
  ])('D3: handles %s', async (_what, answer, expected) => {
    strategy.answer = () => answer;
    discovery.start(task());
    await pass(50);
    expect(found[0]).toEqual(expected);
    expect(discovery.strategies[0]?.errors).toBe(1);
    expect(warned).toHaveBeenCalledTimes(1);
  });

  it('D3: limits the number of contact points', () => {
    const many = Array.from({ length: 5_000 }, (_, index) => `host-${index}:1`);
    const { contacts, problem } = readContacts(many);
    expect(contacts).toHaveLength(CONTACTS_MAX);
    expect(problem).toContain('4000');
  });

  it('accepts contact points from `found`, and runs soon after `wake`, however often it is called', async () => {
    discovery.start(task());
    await pass(30_000);
    const before = strategy.asked;
    strategy.context?.found(['10.0.0.9:9', 'rubbish']);
    expect(found.at(-1)).toEqual(['10.0.0.9:9']);
    expect(discovery.contactPoints).toEqual(['10.0.0.1:1', '10.0.0.9:9']);
    for (let round = 0; round < 20; round++) {
      strategy.context?.wake();
      await pass(50);
    }
    expect(strategy.asked - before).toBeGreaterThan(5);
    expect(strategy.asked - before).toBeLessThanOrEqual(11);
  });

  it('W4: counts rejections of the strategy, and logs the first of each reason', async () => {
    discovery.start(task());
    await pass(50);
    for (let round = 0; round < 5; round++) strategy.context?.rejected('gossipForged', 'from 10.0.0.66');
    expect(discovery.strategies[0]?.rejected).toEqual({ gossipForged: 5 });
    expect(warned).toHaveBeenCalledTimes(1);
  });

  it('discoverNow resolves with the contact points, and rejects with the error or when discovery is not running', async () => {
    await expect(discovery.discoverNow()).rejects.toMatchObject({ code: 'CLUSTER_NOT_STARTED' });
    discovery.start(task());
    await expect(discovery.discoverNow()).resolves.toEqual(['10.0.0.1:1']);
    strategy.answer = () => Promise.reject(new Error('no route'));
    await expect(discovery.discoverNow()).rejects.toThrow('no route');
  });

  it('D4: neither discovers nor accepts contact points after `stop`', async () => {
    discovery.start(task());
    await pass(50);
    await discovery.stop();
    const { asked } = strategy;
    found = [];
    strategy.context?.found(['10.0.0.9:9']);
    strategy.context?.wake();
    await pass(60_000);
    expect(strategy.asked).toBe(asked);
    expect(strategy.stopped).toBe(1);
    expect(jest.getTimerCount()).toBe(0);
    expect(found).toEqual([]);
  });

  it('D4: stops when `discover` hangs, and when `stop` hangs', async () => {
    let signal: AbortSignal | undefined;
    strategy.answer = (given) => {
      signal = given;
      return new Promise(() => undefined);
    };
    strategy.stop = () => new Promise(() => undefined) as never;
    discovery.start(task());
    await pass(100);
    const stopping = discovery.stop();
    await pass(TIMEOUT_MS + 100);
    await stopping;
    expect(signal?.aborted).toBe(true);
  });
});
