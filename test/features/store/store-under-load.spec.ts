/** The store, the cache and the throttler on an engine that is busy, silent or full, in virtual time. */
import { Logger } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { ClusterCacheLoader, ClusterKeyv } from '@nest-cluster/cache';
import {
  ClusterCrons,
  ClusterModule,
  ClusterStore,
  type ClusterError,
  type ClusterOptions,
} from '@nest-cluster/core';
import { WEB_SESSION_PREFIX } from '@nest-cluster/core/internal';
import { ClusterTestingModule } from '@nest-cluster/testing';
import { ClusterThrottlerStorage } from '@nest-cluster/throttler';

const CLUSTER = 'shop';
const PAGE = 'x'.repeat(2_000);
let cluster: ClusterTestingModule;

const storeOf = (name: string): ClusterStore => cluster.node(name).store;
const codeOf = (call: Promise<unknown>): Promise<string> =>
  call.then(
    () => 'ok',
    (error: ClusterError) => error.code,
  );
const warningsOf = (name: string, code: string): string[] =>
  cluster
    .node(name)
    .cluster.warnings.filter((warning) => warning.code === code)
    .map(({ message }) => message);

async function start(nodes: readonly string[], options: ClusterOptions = {}): Promise<void> {
  cluster = await ClusterTestingModule.start({
    time: 'virtual',
    backend: 'engine',
    nodes,
    options: { cluster: CLUSTER, ...options },
    module: (node) => ({ imports: [node] }),
  });
}

/** Resolves with the virtual milliseconds that the call takes. */
async function measure(call: () => Promise<unknown>): Promise<number> {
  const since = cluster.now;
  return cluster.finish(call().then(() => cluster.now - since));
}

beforeEach(() => void jest.spyOn(Logger.prototype, 'warn').mockImplementation());
afterEach(async () => {
  cluster.engine.fault = undefined;
  await cluster.close();
  jest.restoreAllMocks();
});

describe('writes (S14)', () => {
  it('of all nodes to one key succeed, and end with one of the last values', async () => {
    await start(['a', 'b', 'c', 'd']);
    let writes = 0;
    cluster.engine.fault = ({ part, type }) => {
      if (part === 'store' && type === 'write') writes++;
      return { delayMs: 30, answerMs: 30 };
    };
    const calls: Promise<string>[] = [];
    for (let step = 0; step < 300; step++) {
      for (const { store } of cluster.nodes) calls.push(codeOf(store.set('price', step)));
      await cluster.advance(20);
    }
    expect(new Set(await cluster.finish(Promise.all(calls)))).toEqual(new Set(['ok']));
    await cluster.advance(100);
    expect(cluster.nodes.map(({ store }) => store.peek('price'))).toEqual([299, 299, 299, 299]);
    expect(writes).toBeLessThan(calls.length / 3);
  });

  it('without a condition are not lost to updates that never stop (K1)', async () => {
    await start(['a', 'b']);
    cluster.engine.fault = (_, from) => ({ delayMs: from === cluster.engine.connections[0] ? 1 : 30 });
    let isOver = false;
    const counting = (async () => {
      for (;;) if ((await storeOf('a').update<number>('count', (count = 0) => count + 1)) && isOver) return;
    })();
    await cluster.advance(100);
    await cluster.finish(storeOf('b').set('count', 1_000_000));
    isOver = true;
    await cluster.finish(counting);
    expect(storeOf('a').peek('count')).toBeGreaterThanOrEqual(1_000_000);
  });

  it('of updates on a slow engine take short turns, also beside an import', async () => {
    await start(['a', 'b', 'c']);
    const counts = { read: 0, write: 0, list: 0, subscribe: 0, event: 0 };
    cluster.engine.fault = ({ type, key }) => {
      if (key === 'count') counts[type]++;
      return { delayMs: 300, answerMs: 300 };
    };
    const calls: Promise<number>[] = [];
    const value = 'x'.repeat(100_000);
    for (let step = 0; step < 100; step++) {
      const since = cluster.now;
      for (const { store } of cluster.nodes)
        calls.push(store.update<number>('count', (count = 0) => count + 1).then(() => cluster.now - since));
      for (let row = 0; row < 4; row++) void codeOf(storeOf('a').set(`row-${row}-${step % 20}`, value));
      await cluster.advance(200);
    }
    const durations = await cluster.finish(Promise.all(calls));
    // The turns of three nodes take 2.7 s, and a call may have to wait for the write of the calls before it.
    expect(Math.max(...durations)).toBeLessThanOrEqual(2 * 2_700);
    expect(counts.read).toBeLessThan(counts.write / 3);
    expect(await cluster.finish(storeOf('a').read('count'))).toMatchObject({ value: 300 });
  });

  it('that wait are not refused because a contested write has taken long', async () => {
    await start(['a', 'b']);
    const [store, value] = [storeOf('a'), 'x'.repeat(100_000)];
    cluster.engine.fault = ({ type, key }, from) =>
      type === 'write' && from === cluster.engine.connections[0]
        ? { delayMs: key === 'price' ? 1_400 : 1_000 }
        : {};
    const calls = [codeOf(store.set('price', value)), codeOf(storeOf('b').set('price', 2))];
    await cluster.advance(2_000);
    // Ten rows and the price fill the window, so the answer to the price lets the last row go.
    for (let row = 0; row < 11; row++) calls.push(codeOf(store.set(`row-${row}`, value)));
    expect(new Set(await cluster.finish(Promise.all(calls)))).toEqual(new Set(['ok']));
  });

  it('beyond the pace of the engine are refused at once, and leave room for schedules and sessions', async () => {
    await start(['a'], { store: { writeTimeoutMs: 1_000 } });
    cluster.engine.fault = () => ({ delayMs: 100 });
    const [store, value] = [storeOf('a'), 'x'.repeat(100_000)];
    const calls: Promise<string>[] = [];
    let lateRefusals = 0;
    for (let step = 0; step < 300; step++) {
      const since = cluster.now;
      for (const key of 'xy') {
        const call = codeOf(store.set(`${key}${step}`, value));
        calls.push(call);
        void call.then((code) => (lateRefusals += Number(code !== 'ok' && cluster.now > since)));
      }
      await cluster.advance(10);
    }
    const crons = cluster.node('a').get(ClusterCrons);
    const others = [
      store.set(`${WEB_SESSION_PREFIX}7`, 1),
      crons.schedule('mail', { name: '7', at: cluster.now + 1e6 }),
    ];
    expect(await measure(() => Promise.all(others))).toBeLessThan(500);
    const codes = await cluster.finish(Promise.all(calls));
    expect(new Set(codes)).toEqual(new Set(['ok', 'CLUSTER_STORE_BUSY']));
    // The pace is only known after some answers, so the calls of the first 400 ms may wait in vain.
    expect(lateRefusals).toBeLessThanOrEqual((2 * 400) / 10);
    // The window holds eleven of these values, and a write and its change take 200 ms. The queue takes 600 ms more.
    expect(codes.filter((code) => code === 'ok').length).toBeGreaterThanOrEqual((11 * 3_600) / 200);
  });

  it('with ack all resolve when each node has them (S1)', async () => {
    await start(['a', 'b']);
    cluster.engine.fault = ({ part, type }, from) =>
      part === 'store' && type === 'event' && from === cluster.engine.connections[1] ? { delayMs: 900 } : {};
    const cache = new ClusterKeyv(storeOf('a'), { ack: 'all' });
    const seen = () => storeOf('b').peek('cache:tea');
    expect(await cluster.finish(cache.set('tea', 3).then(seen))).toBe(3);
    expect(await cluster.finish(cache.delete('tea').then(seen))).toBeUndefined();
  });
});

describe('a silent engine', () => {
  beforeEach(async () => {
    await start(['a']);
    await cluster.finish(storeOf('a').set('cache:old', 1));
    cluster.engine.fault = ({ type }) => (type === 'event' ? {} : { delayMs: 4_000 });
  });

  it('holds only the first write to a cache, and a deleted value is not served meanwhile', async () => {
    const cache = new ClusterKeyv(storeOf('a'));
    expect(await measure(() => cache.set('one', 1))).toBe(500);
    expect(await measure(() => cache.delete('old'))).toBeLessThan(10);
    expect(await cluster.finish(cache.get('old'))).toBeUndefined();
    await cluster.advance(4_500);
    expect(await cluster.finish(cache.get('one'))).toBe(1);
  });

  it('holds only the first clear, which hides the entries here, and reaches all when the engine answers', async () => {
    const cache = new ClusterKeyv(storeOf('a'));
    const engine = cluster.engine.connect(CLUSTER).space('store');
    const { signal } = new AbortController();
    cluster.engine.fault = ({ part, type }) =>
      part === 'store' && type === 'write' ? { delayMs: 60_000, loses: 'request' } : {};
    expect(await measure(() => cache.clear())).toBe(500);
    expect(await measure(() => cache.clear())).toBeLessThan(10);
    expect(Logger.prototype.warn).toHaveBeenCalledWith(expect.stringContaining('repeats the clear'));
    await cluster.advance(20_000);
    expect([await cache.get('old'), await cache.iterator().next()]).toMatchObject([
      undefined,
      { done: true },
    ]);
    expect(await engine.read('cache:old', signal)).toBeDefined();
    cluster.engine.fault = undefined;
    await cluster.advance(7_000);
    expect(await engine.read('cache:old', signal)).toBeUndefined();
    await cluster.finish(cache.set('new', 2));
    await cluster.advance(7_000);
    expect(await cache.get('new')).toBe(2);
  });

  it('lets the loader load by itself', async () => {
    const loader = new ClusterCacheLoader(new ClusterKeyv(storeOf('a')), storeOf('a'));
    expect(await measure(() => loader.wrap('one', () => 1))).toBeLessThanOrEqual(1_500);
    expect(await measure(() => loader.wrap('two', () => 2))).toBeLessThan(10);
  });

  it('does not hold the default throttler, and the exact one warns that it counts alone', async () => {
    const { store, cluster: self } = cluster.node('a');
    const count = (exact: boolean) =>
      new ClusterThrottlerStorage(store, self, { exact }).increment('ada', 60_000, 10, 0, 'default');
    expect(await measure(() => count(false))).toBeLessThan(10);
    expect(warningsOf('a', 'CLUSTER_COUNTS_ALONE')).toEqual([]);
    await cluster.finish(count(true));
    expect(warningsOf('a', 'CLUSTER_COUNTS_ALONE')).toHaveLength(1);
  });
});

it('lets caches give way first, and warns before it refuses counts, sessions and entries (S12)', async () => {
  await start(['a'], { store: { bytesMax: 200_000 } });
  const store = storeOf('a');
  const cache = new ClusterKeyv(store, { bytesMax: 1e9 });
  for (let page = 0; page < 80; page++) await cluster.finish(cache.set(`${page}`, PAGE));
  const first = new Map<string, number>();
  for (let step = 0; step < 95; step++) {
    if (warningsOf('a', 'CLUSTER_STORE_NEARLY_FULL').length > 0 && !first.has('warning'))
      first.set('warning', step);
    for (const prefix of ['throttler:', WEB_SESSION_PREFIX, 'entry:']) {
      const code = await cluster.finish(codeOf(store.set(prefix + step, PAGE)));
      if (code !== 'ok' && !first.has(prefix)) first.set(prefix, step);
      if (prefix !== 'entry:') await cluster.finish(store.delete(prefix + step));
    }
  }
  expect([...first.keys()]).toEqual(['warning', 'throttler:', WEB_SESSION_PREFIX, 'entry:']);
  expect([[...store.keys('cache:*')].length, first.get('entry:')]).toEqual([0, 90]);
});

it('clears a cached value whose write is still on its way', async () => {
  await start(['a']);
  const cache = new ClusterKeyv(storeOf('a'));
  cluster.engine.fault = ({ part, type }) =>
    part === 'store' && type === 'write' ? { delayMs: 1_000 } : undefined;
  expect(await cluster.finish(cache.set('page', 'outdated'))).toBe(false);
  await cluster.finish(cache.clear());
  await cluster.advance(3_000);
  expect(await cache.get('page')).toBeUndefined();
});

it('clears the cached values that a node has not got because it is cut off', async () => {
  await start(['a', 'b']);
  cluster.split(['a'], ['b']);
  await cluster.finish(new ClusterKeyv(storeOf('a')).set('page', 'outdated'));
  await cluster.finish(new ClusterKeyv(storeOf('b')).clear());
  await cluster.advance(2_000);
  expect(storeOf('a').has('cache:page')).toBe(true);
  cluster.heal();
  await cluster.eventually('the value is gone', () => !storeOf('a').has('cache:page'));
});

it('waits for a long clear while the engine answers', async () => {
  await start(['a']);
  const cache = new ClusterKeyv(storeOf('a'));
  await cluster.finish(Promise.all(Array.from({ length: 600 }, (_, page) => cache.set(`${page}`, 1))));
  cluster.engine.fault = ({ type }) => (type === 'write' ? { delayMs: 400 } : {});
  expect(await measure(() => cache.clear())).toBeGreaterThan(1_000);
  expect(storeOf('a').size).toBe(0);
});

describe('reports of a loss (S13)', () => {
  const reported = async (name: string): Promise<string[]> => {
    await cluster.advance(5_000);
    return warningsOf(name, 'CLUSTER_STORE_INCOMPLETE');
  };

  it('name a lost schedule, and count an entry that is back', async () => {
    await start(['a']);
    await cluster.finish(storeOf('a').set('revoked', 1));
    const failOver = cluster.engine.cutReplica();
    await cluster.finish(storeOf('a').delete('revoked'));
    const crons = cluster.node('a').get(ClusterCrons);
    await cluster.finish(crons.schedule('mail', { name: '7', at: cluster.now + 1e6 }));
    failOver();
    expect(await reported('a')).toEqual([
      expect.stringMatching(/of 1 key and of 1 record .*schedule:mail\/7/),
    ]);
  });

  it('leave out what was deleted while this node reconnected', async () => {
    await start(['a', 'b']);
    await cluster.finish(storeOf('a').set('done', 1, { ack: 'all' }));
    cluster.split(['a'], ['b']);
    cluster.engine.restart();
    await cluster.finish(storeOf('a').delete('done'));
    cluster.heal();
    expect([await reported('b'), storeOf('b').has('done')]).toEqual([[], false]);
  });
});

describe('expired entries (S5)', () => {
  it('of a node that has left are deleted by one node', async () => {
    await start(['a', 'b', 'c', 'd']);
    await cluster.finish(storeOf('a').set('brief', 1, { ttl: 20_000 }));
    await cluster.node('a').stop();
    let deletes = 0;
    cluster.engine.fault = ({ type, key }) => {
      if (type === 'write' && key === 'brief') deletes++;
      return { delayMs: 300 };
    };
    await cluster.advance(45_000);
    expect(deletes).toBe(1);
  });

  it('do not end early because the clock of one node is ahead', async () => {
    await start(['a']);
    const { runtime } = storeOf('a').internals;
    await cluster.finish(storeOf('a').set('session', 1, { ttl: 600_000 }));
    // It starts an hour early, too, and so counts as the oldest node.
    let aheadMs = -3_600_000;
    const wall = (): number => runtime.wall() + aheadMs;
    const clocks = () => ({ ...runtime.clocks(), wall: wall() });
    const options = { engine: cluster.engine, cluster: CLUSTER, runtime: { ...runtime, wall, clocks } };
    const root = { module: class Fast {}, imports: [ClusterModule.forRoot(options)] };
    const fast = await cluster.finish(NestFactory.createApplicationContext(root, { logger: false }));
    try {
      await cluster.advance(1_000);
      aheadMs = 3_600_000;
      expect(await cluster.finish(fast.get(ClusterStore).read('session'))).toMatchObject({ value: 1 });
      await cluster.advance(40_000);
      expect(storeOf('a').has('session')).toBe(true);
    } finally {
      await cluster.finish(fast.close());
    }
  });
});
