/** Nest's `CacheModule` on three nodes in one process. */
import { Logger } from '@nestjs/common';
import { CACHE_MANAGER, CacheModule, type Cache } from '@nestjs/cache-manager';
import { ClusterKeyv } from '@nest-cluster/cache';
import { ClusterStore } from '@nest-cluster/core';
import { ClusterTestingModule, type TestNode } from '@nest-cluster/testing';
import { Keyv } from 'keyv';
import { IS_KEYV_6 } from '../support/keyv.js';

const ENTRIES_MAX = 50;

describe('ClusterKeyv', () => {
  let cluster: ClusterTestingModule;
  let warnings: jest.SpyInstance;
  const cacheOf = (name: string): Cache => cluster.node(name).get<Cache>(CACHE_MANAGER);
  const storeOf = (name: string): ClusterStore => cluster.node(name).store;
  // Keyv 6 drops a ttl that is negative or NaN, so that only a direct call brings one.
  const oddCacheOf = (name: string) => (IS_KEYV_6 ? new ClusterKeyv(storeOf(name)) : cacheOf(name));
  const everywhere = (what: string, holds: (node: TestNode) => boolean) =>
    cluster.eventually(what, () => cluster.nodes.every(holds));

  beforeAll(async () => {
    cluster = await ClusterTestingModule.start({
      time: 'virtual',
      nodes: ['a', 'b', 'c'],
      options: { store: { maxValueBytes: 10_000 } },
      module: (node) => ({
        imports: [
          node,
          CacheModule.registerAsync({
            inject: [ClusterStore],
            useFactory: (store: ClusterStore) => ({
              stores: [new ClusterKeyv(store, { entriesMax: ENTRIES_MAX })],
            }),
          }),
        ],
      }),
    });
    await everywhere('all have the store', ({ store }) => store.ready);
  });

  beforeEach(() => (warnings = jest.spyOn(Logger.prototype, 'warn').mockImplementation()));
  afterEach(async () => {
    await cluster.finish(storeOf('a').clear());
    await everywhere('it is empty', ({ store }) => store.size === 0);
    warnings.mockRestore();
  });
  afterAll(() => cluster.close());

  it('returns on each node what another one has cached, until it is deleted', async () => {
    await cacheOf('a').set('user:7', { name: 'Ada' });
    await everywhere('all have it', ({ store }) => store.has('cache:user:7'));
    expect(await cacheOf('b').get('user:7')).toEqual({ name: 'Ada' });
    await cacheOf('c').del('user:7');
    await everywhere('it is gone', ({ store }) => !store.has('cache:user:7'));
    expect(await cacheOf('a').get('user:7')).toBeUndefined();
  });

  it('deletes a value on all nodes after its ttl, in milliseconds', async () => {
    await cacheOf('a').set('short', 1, 300);
    await cluster.advance(250);
    expect(cluster.nodes.map(({ store }) => store.size)).toEqual([1, 1, 1]);
    await cluster.advance(100);
    expect(cluster.nodes.map(({ store }) => store.has('cache:short'))).toEqual([false, false, false]);
    // The copy of an engine frees expired entries in batches.
    if (cluster.node('a').cluster.engine) await cluster.advance(1_000);
    expect(cluster.nodes.map(({ store }) => store.size)).toEqual([0, 0, 0]);
  });

  it('clears the cache, and keeps the other entries of the application', async () => {
    await storeOf('a').set('user:7', 'Ada');
    await cacheOf('a').set('user:7', 'cached');
    await everywhere('all have it', ({ store }) => store.size === 2);
    await cacheOf('b').clear();
    await everywhere('one entry is left', ({ store }) => store.size === 1);
    expect(storeOf('c').peek('user:7')).toBe('Ada');
  });

  it('clears only its namespace', async () => {
    const [teas, coffees] = ['tea', 'coffee'].map(
      (namespace) => new Keyv({ store: new ClusterKeyv(storeOf('a')), namespace }),
    );
    await teas?.set('price', 3);
    await coffees?.set('price', 4);
    await teas?.clear();
    expect([await teas?.get('price'), await coffees?.get('price')]).toEqual([undefined, 4]);
  });

  it('keeps the types of values if Keyv does not serialize them', async () => {
    const plain = { serialization: false, serialize: undefined, deserialize: undefined };
    const at = new Date(0);
    await new Keyv({ store: new ClusterKeyv(storeOf('a')), ...plain }).set('at', at);
    await everywhere('all have it', ({ store }) => store.size === 1);
    expect(await new Keyv({ store: new ClusterKeyv(storeOf('b')), ...plain }).get('at')).toEqual(at);
  });

  it('does not cache a value that is too large, and warns once', async () => {
    for (const key of ['large', 'larger']) await cacheOf('a').set(key, 'x'.repeat(20_000));
    expect(await cacheOf('a').get('large')).toBeUndefined();
    expect(warnings.mock.calls).toEqual([[expect.stringMatching(/^A value was not cached: .*bytes/u)]]);
  });

  it('deletes the outdated value on all nodes if the new one cannot be cached', async () => {
    for (const [key, value, ttl] of [
      ['large', 'x'.repeat(20_000), 60_000],
      ['expired', 'new', -1],
    ] as const) {
      await cacheOf('a').set(key, 'old');
      await everywhere('all have it', ({ store }) => store.has(`cache:${key}`));
      await (ttl < 0 ? oddCacheOf : cacheOf)('b').set(key, value, ttl);
      await everywhere('it is gone', ({ store }) => !store.has(`cache:${key}`));
      expect(await cacheOf('c').get(key)).toBeUndefined();
    }
  });

  it('keeps a value whose ttl is Infinity', async () => {
    await cacheOf('a').set('lasting', 1, Infinity);
    expect([await cacheOf('a').get('lasting'), warnings.mock.calls]).toEqual([1, []]);
  });

  it('caches no value whose ttl is NaN, because it would never expire', async () => {
    await oddCacheOf('a').set('price', 1, NaN);
    expect(storeOf('a').has('cache:price')).toBe(false);
    expect(warnings.mock.calls).toEqual([[expect.stringMatching(/^A value was not cached: ttl is NaN/u)]]);
  });

  it('keeps what its node sets after the call of clear()', async () => {
    const [cache, other] = [new ClusterKeyv(storeOf('a')), new ClusterKeyv(storeOf('a'))];
    await cluster.finish(Promise.all([cache.set('old', 1), cache.set('replaced', 1)]));
    await cluster.finish(
      Promise.all([cache.set('earlier', 1), cache.clear(), cache.set('replaced', 2), other.set('new', 3)]),
    );
    await cluster.advance(1_000);
    const reader = new ClusterKeyv(storeOf('b'));
    const values = Promise.all(['old', 'earlier', 'replaced', 'new'].map((key) => reader.get(key)));
    expect(await cluster.finish(values)).toEqual([undefined, undefined, 2, 3]);
  });

  it('evicts the oldest keys when it is full', async () => {
    for (let key = 0; key <= ENTRIES_MAX + 1; key++) await cacheOf('a').set(`key:${key}`, key);
    expect(await cacheOf('a').mget(['key:1', 'key:2', 'key:51'])).toEqual([undefined, 2, 51]);
    expect(storeOf('a').size).toBe(ENTRIES_MAX);
    expect(warnings.mock.calls).toEqual([]);
  });

  it('misses while the node does not have the store, and the application goes on', async () => {
    await cacheOf('a').set('key', 1);
    await cluster.finish(cluster.node('a').cluster.leave());
    expect(await cacheOf('a').get('key')).toBeUndefined();
    await cacheOf('a').set('key', 2);
    await cacheOf('a').del('key');
    await cacheOf('a').clear();
    const own = warnings.mock.calls.flat().filter((text) => /\bcached?\b/u.test(String(text)));
    expect(own).toEqual([expect.stringMatching(/^A value was not cached: the store is not running/u)]);
    await cluster.finish(cluster.node('a').cluster.rejoin());
    await everywhere('all have the store', ({ store }) => store.ready);
    expect(await cacheOf('a').get('key')).toBe(1);
  });
});
