import type {
  ClusterStrategy,
  ContactPoint,
  StrategyContext,
  StrategyDefinition,
} from '../../backend/cluster-strategy.js';
import { combine } from './combine.js';

const NEVER = new Promise<never>(() => undefined);

const strategy = (name: string, more: Partial<ClusterStrategy> = {}): ClusterStrategy => ({
  name,
  discover: () => Promise.resolve([`${name}:1`]),
  ...more,
});

describe('combined strategies', () => {
  let found: ContactPoint[];
  const context: StrategyContext = {
    cluster: 'shop',
    secrets: [],
    self: { name: 'self', incarnation: '1', host: '127.0.0.1', port: 1 },
    loopbackOnly: false,
    timeoutMs: 100,
    found: (contacts) => found.push(...contacts),
    wake: () => undefined,
    rejected: () => undefined,
  };
  const started = async (...parts: readonly ClusterStrategy[]): Promise<ClusterStrategy> => {
    const combined = combine(...parts).create({});
    await combined.start?.(context);
    return combined;
  };
  const discover = (combined: ClusterStrategy) => combined.discover(new AbortController().signal);

  beforeEach(() => void (found = []));

  it('find what any of them finds (D1)', async () => {
    const combined = await started(strategy('a'), strategy('b'));
    expect(await discover(combined)).toEqual(['a:1', 'b:1']);
    expect(combined.name).toBe('a-b');
  });

  it.each<[string, Partial<ClusterStrategy>, string]>([
    ['fails', { discover: () => Promise.reject(new Error('no route')) }, 'b: no route'],
    ['does not answer', { discover: () => NEVER }, 'b: no answer within 90 ms'],
    ['cannot start', { start: () => Promise.reject(new Error('no port')) }, 'b: no port'],
    ['does not finish its start', { start: () => NEVER }, 'b: no answer within 90 ms'],
  ])('report what the others find and the reason if one %s (D3)', async (_, more, reason) => {
    const combined = await started(strategy('a'), strategy('b', more), strategy('c'));
    await expect(discover(combined)).rejects.toThrow(reason);
    expect(found).toEqual(['a:1', 'c:1']);
  });

  it('start again what could not start, and stop only what has started (D4)', async () => {
    const calls: string[] = [];
    const start = jest
      .fn(() => void calls.push('start'))
      .mockRejectedValueOnce(new Error('no port') as never);
    const combined = await started(strategy('a', { start, stop: () => void calls.push('stop') }));
    await expect(discover(combined)).rejects.toThrow('no port');
    await combined.stop?.();
    expect(calls).toEqual([]);
    await combined.start?.(context);
    await discover(combined);
    await discover(combined);
    await combined.stop?.();
    await combined.stop?.();
    expect(calls).toEqual(['start', 'stop']);
    expect(await discover(combined)).toEqual([]);
  });

  it('stop all, also if one of them fails to stop', async () => {
    const stop = jest.fn();
    const failing = strategy('a', { stop: () => Promise.reject(new Error('stuck')) });
    const combined = await started(failing, strategy('b', { stop }));
    await discover(combined);
    await expect(combined.stop?.()).rejects.toThrow('stuck');
    expect(stop).toHaveBeenCalled();
  });

  it('take the voters and the identity from the first that knows them (L5)', async () => {
    const pods = strategy('pods', { voters: () => ['shop-0'], identity: () => ({ name: 'shop-0' }) });
    const hosts = strategy('hosts', { voters: () => ['h:1'], identity: () => ({ name: 'x', host: 'h' }) });
    const combined = await started(strategy('a'), pods, hosts);
    expect(combined.voters?.()).toEqual(['shop-0']);
    expect(await combined.identity?.()).toEqual({ name: 'shop-0', host: 'h' });
    expect((await started(strategy('a'))).voters).toBeUndefined();
  });

  it('let a node use any free port only if all of them carry it', async () => {
    const carrier = strategy('a', { carriesPort: true });
    expect((await started(carrier, carrier)).carriesPort).toBe(true);
    expect((await started(carrier, strategy('b'))).carriesPort).toBe(false);
  });

  it('report the problems with the options of each', () => {
    const invalid = (option: string): StrategyDefinition => ({
      name: 'dns',
      problems: ({ PORT: value }) => [{ option, value, rule: 'a port' }],
      create: () => strategy('dns'),
    });
    const combined = combine(invalid('a.port'), strategy('b'), invalid('c.port'));
    expect(combined.problems({ PORT: '?' })).toEqual([
      { option: 'a.port', value: '?', rule: 'a port' },
      { option: 'c.port', value: '?', rule: 'a port' },
    ]);
  });
});
