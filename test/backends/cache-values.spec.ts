/** `CacheModule` returns on each node what its default cache would. test/package has the cases with class-transformer and Keyv 6. */
import { CACHE_MANAGER, CacheModule, type Cache } from '@nestjs/cache-manager';
import { ClusterKeyv } from '@nest-cluster/cache';
import { ClusterStore } from '@nest-cluster/core';
import { ClusterTestingModule } from '@nest-cluster/testing';
import { Keyv } from 'keyv';
import { IS_KEYV_6 } from '../support/keyv.js';

let cluster: ClusterTestingModule;
const cacheOf = (name: string): Cache => cluster.node(name).get<Cache>(CACHE_MANAGER);

async function start(
  wrap: (adapter: ClusterKeyv) => ClusterKeyv | Keyv = (adapter) => adapter,
): Promise<void> {
  const useFactory = (store: ClusterStore) => ({ stores: [wrap(new ClusterKeyv(store))] });
  cluster = await ClusterTestingModule.start({
    time: 'virtual',
    nodes: ['a', 'b'],
    module: (node) => ({
      imports: [node, CacheModule.registerAsync({ inject: [ClusterStore], useFactory })],
    }),
  });
}

async function passOn(value: unknown): Promise<unknown> {
  await cluster.finish(cacheOf('a').set('key', value));
  await cluster.advance(1_000);
  return cacheOf('b').get('key');
}

afterEach(() => cluster.close());

it('keeps the built-in types, from the first write on', async () => {
  await start();
  const value = {
    at: new Date(5),
    numbers: [1.5, NaN, -Infinity, 2n ** 70n, undefined, null],
    byDay: new Map([[new Date(6), new Set(['ż', /a+/giu])]]),
    bytes: [Buffer.from('ab'), new Uint16Array([1, 300]).subarray(1), new Uint8Array([7]).buffer],
    lookalike: { $: 'Date', of: 5 },
    text: ':base64:YQ==',
  };
  expect(await passOn(value)).toEqual(value);
  expect(await cacheOf('b').mget(['key', 'none'])).toEqual([value, undefined]);
  expect(await cacheOf('b').wrap('key', () => 'loaded')).toEqual(value);
});

it('keeps a field that is named __proto__', async () => {
  await start();
  const text = '{"__proto__":{"isAdmin":true},"name":"ada"}';
  expect(JSON.stringify(await passOn(JSON.parse(text)))).toBe(text);
});

it('keeps circular references', async () => {
  await start();
  const author = { tags: new Set(), posts: [] as object[] };
  author.posts.push({ author, tags: author.tags });
  const copy = (await passOn(author)) as { tags: unknown; posts: [{ author: unknown; tags: unknown }] };
  expect(copy.posts[0].author).toBe(copy);
  expect(copy.posts[0].tags).toBe(copy.tags);
});

it('returns instances without decorators as plain data', async () => {
  class Order {
    readonly at = new Date(5);
    readonly link = new URL('http://localhost/7');
    readonly document = { secret: 1, toJSON: () => ({ at: new Date(6) }) };
    readonly empty = { toJSON: () => null };
  }
  await start();
  const copy = await passOn(new Order());
  expect(copy).toEqual({
    at: new Date(5),
    link: 'http://localhost/7',
    document: { at: new Date(6) },
    empty: null,
  });
  expect(copy).not.toBeInstanceOf(Order);
});

it("keeps dates with the application's own Keyv", async () => {
  await start((store) => new Keyv({ store, namespace: 'shop' }));
  expect(await passOn(new Date(5))).toEqual(new Date(5));
});

it('leaves a serializer that the application has chosen', async () => {
  const [stringify, parse] = [
    (data: unknown) => `own ${JSON.stringify(data)}`,
    (text: string) => JSON.parse(text.slice(4)),
  ];
  const options = IS_KEYV_6
    ? { serialization: { stringify, parse } }
    : { serialize: stringify, deserialize: parse };
  await start((store) => new Keyv({ store, ...options }));
  expect(await passOn(new Date(5))).toBe(new Date(5).toISOString());
});

it.each([
  ['a text of another serializer', 'own {"value":1}'],
  ['an object of 0.8.0, which has lost its classes', { value: { password: 'hash' } }],
])('misses %s', async (_, stored) => {
  await start();
  await cluster.finish(cluster.node('a').store.set('cache:key', stored));
  expect(await cacheOf('a').get('key')).toBeUndefined();
  expect(await cluster.finish(cacheOf('a').wrap('key', () => 'loaded'))).toBe('loaded');
});

it.each([
  ['serializes', {}, new Date(5).toISOString()],
  ['does not serialize', { serialize: undefined, deserialize: undefined, serialization: false }, new Date(5)],
])('lists its values to a Keyv that %s, and has never written', async (_, options, at) => {
  await start((store) => new Keyv({ store, namespace: 'shop' }));
  await passOn(new Date(5));
  const plain = Object.assign(
    new Keyv({ store: new ClusterKeyv(cluster.node('b').store), namespace: 'shop' }),
    options,
  );
  const listed: unknown[] = [];
  for await (const entry of plain.iterator()) listed.push(entry);
  expect(listed).toEqual([['key', IS_KEYV_6 ? new Date(5) : at]]);
});
