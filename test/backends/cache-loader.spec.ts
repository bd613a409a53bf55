import { ClusterCacheLoader, ClusterKeyv } from '@nest-cluster/cache';
import { ClusterTestingModule } from '@nest-cluster/testing';
import { createCache, type Cache } from 'cache-manager';
import { Keyv } from 'keyv';
import { IS_ENGINE, itOnMesh } from '../support/backend.js';
import { IS_KEYV_6 } from '../support/keyv.js';

let cluster: ClusterTestingModule;
beforeEach(async () => {
  cluster = await ClusterTestingModule.start({
    time: 'virtual',
    nodes: ['a', 'b', 'c'],
    module: (node) => ({ imports: [node] }),
  });
});
afterEach(() => cluster.close());

const cacheOf = (node: string, namespace = 'users') =>
  createCache({ stores: [new Keyv({ namespace, store: new ClusterKeyv(cluster.node(node).store) })] });
const loaderOf = (cache: Pick<Cache, 'set'> & { get(key: string): Promise<unknown> }) =>
  new ClusterCacheLoader(cache, cluster.node('a').store);

// With an engine, the write takes longer than that turn.
itOnMesh(
  'lets only the misses of a busy node wait for the next turn, and returns what was cached meanwhile',
  async () => {
    const keyv = new ClusterKeyv(cluster.node('a').store);
    const missThenSet = async (key: string): Promise<unknown> => {
      await cluster.advance(0);
      const [value] = await cluster.finish(Promise.all([keyv.get(key), keyv.set(key, 'new')]));
      return value;
    };
    expect(await missThenSet('quiet')).toBeUndefined();
    for (let miss = 0; miss < 300; miss++) await keyv.get('none');
    expect(await missThenSet('busy')).toBe('new');
  },
);

describe('ClusterCacheLoader', () => {
  it('loads each value once for all nodes, and writes nothing else (X6)', async () => {
    // The lock then reaches the next node before the value does.
    if (IS_ENGINE)
      cluster.engine.fault = ({ part, type }) => ({
        delayMs: part === 'store' && type === 'event' ? 200 : 1,
      });
    const countWrites = () => cluster.nodes.reduce((sum, { store }) => sum + store.counters().writes, 0);
    const before = countWrites();
    const load = jest.fn(() => 'Ada');
    const calls = cluster.nodes.flatMap(({ name, store }) => {
      const loader = new ClusterCacheLoader(cacheOf(name), store);
      return ['1', '2', '3', '4'].map((key) => loader.wrap(key, load));
    });
    expect(await cluster.finish(Promise.all(calls))).toEqual(Array(12).fill('Ada'));
    expect(load).toHaveBeenCalledTimes(4);
    expect(countWrites() - before).toBe(4);
  });

  it('takes the ttl from the loaded value, like wrap() of cache-manager', async () => {
    await cluster.finish(
      loaderOf(cacheOf('a')).wrap(
        'token',
        () => ({ validMs: 60_000 }),
        ({ validMs }) => validMs,
      ),
    );
    expect(cluster.node('a').store.ttl(`cache:users${IS_KEYV_6 ? '::' : ':'}token`)).toBeCloseTo(60_000, -3);
  });

  it('caches the value of a long key, unless that is deleted during the load', async () => {
    const [cache, kept, deleted] = [cacheOf('a'), 'k'.repeat(600), 'k'.repeat(601)];
    await cluster.finish(loaderOf(cache).wrap(kept, () => true));
    await cluster.finish(loaderOf(cache).wrap(deleted, () => cache.del(deleted)));
    expect(await cache.mget([kept, deleted])).toEqual([true, undefined]);
  });

  it('loads the same key of two caches at once', async () => {
    const since = cluster.now;
    const loadUser = () => loaderOf(cacheOf('a')).wrap('7', () => 'Ada');
    expect(await cluster.finish(loaderOf(cacheOf('a', 'profiles')).wrap('7', loadUser))).toBe('Ada');
    expect(cluster.now - since).toBeLessThan(1_000);
  });

  it('tells a cached null from the miss of cache-manager 6', async () => {
    const cache = cacheOf('a');
    const six = { ...cache, get: async (key: string) => (await cache.get(key)) ?? null };
    await cluster.finish(cache.set('none', null));
    expect(await cluster.finish(loaderOf(cache).wrap('none', () => 'loaded'))).toBeNull();
    expect(await cluster.finish(loaderOf(six).wrap('7', () => 'loaded'))).toBe('loaded');
  });

  it.each<[string, () => Promise<unknown>, unknown]>([
    ['a delete on its node', () => cacheOf('a').del('7'), undefined],
    ['a delete on another node', () => cacheOf('b').del('7'), undefined],
    ['a clear on another node', () => cacheOf('b').clear(), undefined],
    ['a newer value', () => cacheOf('a').set('7', 'new'), 'new'],
    ['no change of another cache', () => cacheOf('b', 'profiles').clear(), 'old'],
  ])('lets %s win over a running load', async (_name, change, expected) => {
    const load = () => change().then(() => 'old');
    expect(await cluster.finish(loaderOf(cacheOf('a')).wrap('7', load))).toBe('old');
    await cluster.advance(1_000);
    for (const { name } of cluster.nodes) expect(await cacheOf(name).get('7')).toBe(expected);
  });
});
