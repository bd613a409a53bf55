/** The budget of the store, the cache within it, and what users pass to calls: three nodes in virtual time. */
import { Logger } from '@nestjs/common';
import { HealthIndicatorService } from '@nestjs/terminus';
import { ClusterCacheLoader, ClusterKeyv, type ClusterKeyvOptions } from '@nest-cluster/cache';
import {
  ClusterBus,
  ClusterCrons,
  ClusterLocks,
  type ClusterError,
  type ClusterOptions,
} from '@nest-cluster/core';
import { ClusterHealthIndicator } from '@nest-cluster/terminus';
import { ClusterTestingModule } from '@nest-cluster/testing';
import { Keyv } from 'keyv';
import { Keyv as Keyv5 } from 'keyv-5';

const BUDGET = 100_000;
const PAGE = 'x'.repeat(2_000);
let cluster: ClusterTestingModule;
let warnings: jest.SpyInstance;

const storeOf = (name: string) => cluster.node(name).store;
const cacheOf = (name: string, options?: ClusterKeyvOptions) => new ClusterKeyv(storeOf(name), options);
const sizes = () => cluster.nodes.map(({ store }) => store.size);
const logged = (pattern: RegExp) => warnings.mock.calls.flat().filter((line) => pattern.test(String(line)));
const outcome = (call: Promise<unknown>) =>
  cluster.finish(
    call.then(
      () => 'ok',
      (error: ClusterError) => error.code,
    ),
  );

async function start(store: ClusterOptions['store'] = { bytesMax: BUDGET }): Promise<void> {
  cluster = await ClusterTestingModule.start({
    time: 'virtual',
    nodes: ['a', 'b', 'c'],
    options: { store },
    module: (node) => ({ imports: [node], providers: [HealthIndicatorService, ClusterHealthIndicator] }),
  });
  warnings = jest.spyOn(Logger.prototype, 'warn').mockImplementation();
}

async function fill(name: string, count = Infinity): Promise<void> {
  for (let index = 0; index < count; index++) {
    const result = await outcome(storeOf(name).set(`${name}:${index}`, PAGE, { ack: 'local' }));
    if (result !== 'ok') return expect(result).toBe('CLUSTER_STORE_FULL');
    expect(index).toBeLessThan(100);
  }
}

async function expectEverywhere(health: string, codes: readonly string[]): Promise<void> {
  await cluster.advance(1_500);
  for (const node of cluster.nodes) {
    expect(node.cluster.warnings.map(({ code }) => code).filter((code) => /FULL|LIMIT/.test(code))).toEqual(
      codes,
    );
    const indicator = node.get(ClusterHealthIndicator);
    expect((await cluster.finish(indicator.isHealthy('it'))).it.status).toBe(health);
    expect((await cluster.finish(indicator.isReady('it'))).it.status).toBe('up');
  }
}

afterEach(async () => {
  delete process.env['CLUSTER_STORE_BYTES_MAX'];
  await cluster.close();
  jest.restoreAllMocks();
});

describe('the budget of the store', () => {
  it('warns, then refuses only what adds bytes, and recovers', async () => {
    await start();
    await fill('a', 38);
    await expectEverywhere('up', ['CLUSTER_STORE_NEARLY_FULL']);
    await fill('a');
    await expectEverywhere('degraded', ['CLUSTER_STORE_NEARLY_FULL', 'CLUSTER_STORE_FULL']);
    const store = storeOf('b');
    expect(await outcome(store.set('seat', PAGE, { if: 'absent' }))).toBe('CLUSTER_STORE_FULL');
    expect(await outcome(store.update('seat', () => PAGE))).toBe('CLUSTER_STORE_FULL');
    expect(await outcome(store.set('a:0', PAGE.toUpperCase()))).toBe('ok');
    expect(
      await outcome(
        cluster
          .node('b')
          .get(ClusterLocks)
          .run('invoice', () => 1),
      ),
    ).toBe('ok');
    await cluster.finish(store.clear());
    await expectEverywhere('up', []);
  });

  it('loses nothing when full sides merge and a node joins', async () => {
    await start();
    cluster.split(['a'], ['b', 'c']);
    for (const name of ['a', 'b']) {
      await cluster.finish(storeOf(name).set('both', name, { ack: 'local' }));
      await fill(name);
    }
    cluster.heal();
    await cluster.settled();
    await cluster.node('c').stop();
    await cluster.node('c').start();
    await cluster.advance(10_000);
    expect(sizes()).toEqual([91, 91, 91]);
    await cluster.finish(storeOf('c').clear({ ack: 'all' }));
    expect(cluster.nodes.map(({ store }) => store.status.bytes)).toEqual([0, 0, 0]);
  });

  it('is that of the smallest live node', async () => {
    await start({});
    await cluster.node('c').stop();
    process.env['CLUSTER_STORE_BYTES_MAX'] = '10kB';
    await cluster.node('c').start();
    await cluster.settled();
    await fill('a');
    expect(storeOf('a').status).toMatchObject({ size: 4, bytesMax: 10_000 });
    await cluster.node('c').stop();
    await cluster.advance(1_000);
    expect(await outcome(storeOf('a').set('more', PAGE))).toBe('ok');
  });
});

it('shows another limit on every node for a while', async () => {
  await start({ writesMax: 1 });
  expect(await outcome(Promise.all([storeOf('a').set('1', 1), storeOf('a').set('2', 2)]))).toBe(
    'CLUSTER_STORE_BUSY',
  );
  await expectEverywhere('degraded', ['CLUSTER_LIMIT_REACHED']);
  await cluster.advance(30_000);
  await expectEverywhere('up', []);
});

it('shows the limit of schedules on every node', async () => {
  await start({});
  const crons = cluster.node('a').get(ClusterCrons);
  const later = { at: cluster.now + 1e9, data: 'x'.repeat(16_000) };
  const all = Array.from({ length: 540 }, (_, index) =>
    crons.schedule('mail', { name: `${index}`, ...later }),
  );
  expect(await outcome(Promise.all(all))).toBe('CLUSTER_BUSY');
  await expectEverywhere('degraded', ['CLUSTER_LIMIT_REACHED']);
});

describe('the cache', () => {
  beforeEach(() => start());

  it('evicts cold entries, and keeps one that another node reads', async () => {
    for (let index = 0; index < 60; index++) {
      expect(await cluster.finish(cacheOf('a').set(`${index}`, PAGE))).toBe(true);
      await cluster.advance(20);
      expect(await cluster.finish(cacheOf('b').get('0'))).toBe(PAGE);
    }
    expect(sizes()).toEqual([11, 11, 11]);
    expect(['49', '50', '59'].map((key) => storeOf('c').has(`cache:${key}`))).toEqual([false, true, true]);
  });

  it.each([{ bytesMax: 1e9 }, { prefix: '' }])(
    'with %j neither fills the store nor evicts other entries',
    async (options) => {
      await fill('a', 20);
      const cache = cacheOf('a', options);
      await cluster.finish(
        Promise.all(Array.from({ length: 200 }, (_, index) => cache.set(`${index}`, PAGE))),
      );
      expect(storeOf('a').status.bytes).toBeLessThanOrEqual(0.75 * BUDGET);
      expect([...storeOf('a').keys('a:*')]).toHaveLength(20);
      expect(logged(/STORE_\w*FULL/)).toEqual([]);
    },
  );

  it('gives way to entries of the application without a further write', async () => {
    for (let index = 0; index < 11; index++) await cluster.finish(cacheOf('a').set(`${index}`, PAGE));
    await fill('b', 30);
    await cluster.advance(2_000);
    expect(sizes()).toEqual([33, 33, 33]);
  });

  it('counts the entries from before a node returned', async () => {
    const cache = cacheOf('a', { entriesMax: 2 });
    await cluster.finish(cache.set('first', 1));
    await cluster.finish(cluster.node('a').cluster.leave());
    for (const key of 'wxyz') await cluster.finish(cacheOf('b').set(key, 1));
    await cluster.finish(cluster.node('a').cluster.rejoin());
    await cluster.settled();
    await cluster.finish(cache.set('last', 1));
    expect([storeOf('a').size, storeOf('a').has('cache:last')]).toEqual([2, true]);
  });

  it('loads once for all nodes, and again if that fails', async () => {
    const load = jest.fn().mockRejectedValueOnce(new Error('down')).mockResolvedValue(7);
    const calls = cluster.nodes.flatMap(({ name, store }) => {
      const loader = new ClusterCacheLoader(new Keyv({ store: cacheOf(name) }), store);
      return [1, 2].map(() => loader.wrap('price', load).then(String, String));
    });
    expect((await cluster.finish(Promise.all(calls))).sort()).toEqual([
      '7',
      '7',
      '7',
      '7',
      'Error: down',
      'Error: down',
    ]);
    expect(load).toHaveBeenCalledTimes(2);
  });

  it('loads without a leader', async () => {
    cluster.split(['a'], ['b', 'c']);
    await cluster.advance(15_000);
    expect(
      await cluster.finish(new ClusterCacheLoader(cacheOf('a'), storeOf('a')).wrap('price', () => 7)),
    ).toBe(7);
    expect(logged(/several nodes may load/)).toHaveLength(1);
  });

  // Only Keyv 6 says for which namespace it clears.
  it.each([
    [5, Keyv5 as unknown as typeof Keyv, ['cache:teas:7'], 1],
    [6, Keyv, ['cache:orders::7', 'cache:teas::7'], 0],
  ])(
    'keeps nothing that Keyv %i has cleared if namespaces share an adapter',
    async (_, Cache, left, warnings) => {
      const store = cacheOf('a');
      const users = new Cache({ store, namespace: 'users' });
      const others = [
        new Cache({ store, namespace: 'orders' }),
        new Cache({ store: cacheOf('a'), namespace: 'teas' }),
      ];
      for (const keyv of [users, ...others]) await cluster.finish(keyv.set('7', 1));
      await cluster.finish(users.clear());
      expect([...storeOf('a').keys()].toSorted()).toEqual(left);
      expect(logged(/several namespaces/)).toHaveLength(warnings);
    },
  );
});

describe('what users pass', () => {
  beforeEach(() => start());

  it('may be text, and a misspelt option is logged once', async () => {
    await cluster.finish(cacheOf('a').set('price', 1, '2000' as never));
    for (const key of 'xy')
      await cluster.finish(storeOf('a').set(key, 1, { ttl: '2s', ack: 'All', ttlMs: 1 } as object));
    await cluster.advance(1_500);
    expect(sizes()).toEqual([3, 3, 3]);
    await cluster.advance(1_000);
    expect(sizes()).toEqual([0, 0, 0]);
    expect(logged(/^ttlMs .* did you mean ttl\?/)).toHaveLength(1);
    expect(
      await outcome(
        cluster
          .node('a')
          .get(ClusterLocks)
          .run('k', () => 1, { ttlMs: '5s' } as object),
      ),
    ).toBe('ok');
  });

  it('adds no line and no terminal escape to the log', async () => {
    const errors = jest.spyOn(Logger.prototype, 'error').mockImplementation();
    const text = 'x\n    at forged\x1b[2J';
    const bus = cluster.node('a').get(ClusterBus);
    bus.handle(text, () => Promise.reject(new Error(text)));
    bus.publish(text);
    await cluster.advance(100);
    const lines = [...errors.mock.calls, ...warnings.mock.calls].flat().join('\n').split('\n');
    const shown = expect.stringContaining('x\\n    at forged\\u001b[2J');
    expect(lines.filter((line) => line.includes('forged'))).toEqual([shown, shown]);
  });
});
