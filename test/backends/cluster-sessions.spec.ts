import { text } from 'node:stream/consumers';
import { promisify } from 'node:util';
import { ClusterLocks, ClusterRateLimiter, type ClusterOptions, type ClusterStore } from '@nest-cluster/core';
import { sessionCountsOf } from '@nest-cluster/core/internal';
import { ClusterTestingModule, MemoryEngine, type TestNode } from '@nest-cluster/testing';
import { ClusterSessions } from '@nest-cluster/session';

const cookie = { originalMaxAge: 10_000 };
const ADA = { cookie, user: 'ada' };
const ADA_TEXT = '{"cookie":{"originalMaxAge":10000},"user":"ada"}';
const KEY_OF_7 = 'nest-cluster:session:eQJpm-Qsio5G-7tFAXJlF-hrIsVqGJ92JabaSQgbJFE';

let cluster: ClusterTestingModule;
let stores: ClusterSessions[];

type Method = 'get' | 'set' | 'touch' | 'destroy' | 'all' | 'length' | 'clear' | 'load';

function begin(at: number, method: Method, ...args: unknown[]): Promise<unknown> {
  const sessions = stores[at] as ClusterSessions;
  return Reflect.apply(promisify(sessions[method]), sessions, args) as Promise<unknown>;
}
const call: typeof begin = (...args) => cluster.finish(begin(...args));

/** Without records, the sessions are entries of the store on both backends, as on NATS and etcd. */
async function start(options: ClusterOptions = {}, place: 'store' | 'any' = 'any'): Promise<TestNode> {
  const connect = Reflect.get(MemoryEngine.prototype, 'connect');
  if (place === 'store')
    jest.spyOn(MemoryEngine.prototype, 'connect').mockImplementation(function (this: MemoryEngine, name) {
      return Object.assign(connect.call(this, name), { records: undefined });
    });
  cluster = await ClusterTestingModule.start({
    time: 'virtual',
    options,
    module: (node) => ({ imports: [node] }),
  });
  stores = cluster.nodes.map(({ store }) => new ClusterSessions(store));
  return cluster.node('node-1');
}

afterEach(async () => {
  jest.restoreAllMocks();
  await cluster.close();
});

it('keeps format 1 under a hash of the id, out of exports, and leaves a later format alone', async () => {
  const { store } = await start({}, 'store');
  await call(0, 'set', '7', ADA);
  expect([...store.entries()]).toEqual([[KEY_OF_7, [1, '7', ADA_TEXT]]]);
  expect(await call(1, 'get', '7')).toEqual(ADA);
  expect(await cluster.finish(text(store.export()))).not.toContain('session:');
  await call(0, 'destroy', '7');
  await call(0, 'set', '7', ADA);
  expect(store.peek(KEY_OF_7)).toEqual([1]);
  await store.set(KEY_OF_7, [2]);
  await expect(call(0, 'set', '7', ADA)).rejects.toMatchObject({ code: 'CLUSTER_ENTRY_UNREADABLE' });
  expect(sessionCountsOf(store)).toMatchObject({ saved: 1, destroyed: 1, dropped: 1, failed: 1 });
});

it('touches once in a tenth of the lifetime, keeps the stored data, and never ends a session early', async () => {
  const { store } = await start();
  await call(1, 'set', '7', ADA);
  await cluster.advance(900);
  await call(0, 'touch', '7', { cookie });
  expect(store.counters().writes).toBe(0);
  await cluster.advance(9_999);
  await call(0, 'touch', '7', { cookie });
  await cluster.advance(9_999);
  expect(await call(2, 'get', '7')).toEqual(ADA);
  await cluster.advance(1_500);
  await call(0, 'touch', '7', ADA);
  expect(await call(2, 'get', '7')).toBeNull();
});

it('takes the lifetime from the cookie, or else from its option', async () => {
  const { store } = await start({}, 'store');
  for (const [given, ttl] of [
    [{ originalMaxAge: null }, 95_040_000],
    [{ expires: new Date(cluster.now + 1_000) }, 1_100],
    [{ originalMaxAge: -5 }, 1],
  ] as const) {
    await call(0, 'set', '7', { cookie: given });
    expect(store.ttl(KEY_OF_7)).toBe(ttl);
  }
  expect(() => new ClusterSessions(store, { ttlMs: 0 })).toThrow('ttlMs is 0');
  expect(() => new ClusterSessions({} as ClusterStore)).toThrow('needs the store');
  await expect(call(0, 'get', undefined)).rejects.toThrow('the id of a session');
});

it('does not save a loaded session after the marker of its logout is gone (Z1)', async () => {
  const { store } = await start({}, 'store');
  await call(0, 'set', '7', ADA);
  const loaded = await call(1, 'load', '7');
  await call(0, 'destroy', '7');
  await store.delete(KEY_OF_7);
  await call(1, 'set', '7', loaded);
  expect(await call(2, 'get', '7')).toBeNull();
});

it('shares the sessions of the class that version 0.1 printed, which cannot undo a logout here', async () => {
  const { store } = await start();
  await store.set('session:7', ADA_TEXT, { ttl: 10_000 });
  await store.set('session:plan', 'other data');
  expect(await call(1, 'get', '7')).toEqual(ADA);
  await call(1, 'touch', '7', ADA);
  await call(2, 'set', '7', { cookie, user: 'bob' });
  expect((await store.read('session:7')).value).toContain('bob');
  await call(1, 'set', '8', ADA);
  expect(await call(2, 'all')).toEqual({ 7: { cookie, user: 'bob' }, 8: ADA });
  await call(0, 'clear');
  expect([...store.keys('session:*')]).toEqual(['session:plan']);
  await store.set('session:7', ADA_TEXT, { ttl: 10_000 });
  expect([await call(1, 'get', '7'), await call(1, 'length')]).toEqual([null, 0]);
});

it('saves many simultaneous requests of one session', async () => {
  await start();
  await cluster.finish(Promise.all(Array.from({ length: 600 }, (_, at) => begin(at % 3, 'set', '7', ADA))));
  expect(await call(0, 'length')).toBe(1);
});

it('fails on a node that is cut off, instead of showing an outdated session (Z2)', async () => {
  await start();
  await call(0, 'set', '7', ADA);
  cluster.split(['node-2', 'node-3'], ['node-1']);
  await cluster.advance(10_000);
  await call(1, 'destroy', '7');
  await expect(call(0, 'get', '7')).rejects.toMatchObject({ name: 'ClusterError' });
});

// With the larger budget, the conditional entries of a mesh are full first.
it.each([2, 48])(
  'leaves room for other writes, users and logouts in a flood, with a budget of %i MiB',
  async (mebibytes) => {
    const node = await start({ store: { bytesMax: mebibytes * 2 ** 20 } }, 'store');
    await call(0, 'set', '7', ADA);
    for (const bytes of [500_000, 20_000, 1_000, 0]) {
      const flood = async (): Promise<void> => {
        for (let at = 0; at < 200; at++)
          await call(0, 'set', `${bytes}-${at}`, { cookie, cart: 'x'.repeat(bytes) });
      };
      await expect(flood()).rejects.toThrow('no room for a new session');
    }
    const large = 'x'.repeat(50_000);
    await node.store.set('plain', large);
    await node.store.set('conditional', large, { if: 'absent' });
    await node
      .get(ClusterLocks)
      .run('lock', () => node.get(ClusterRateLimiter).take('api', { limit: 1, intervalMs: 1 }));
    await call(1, 'set', '7', { ...ADA, large });
    for (const id of ['7', 'unknown']) await call(1, 'destroy', id);
    expect(await call(2, 'get', '7')).toBeNull();
  },
);

it('leaves half of the open writes to the application', async () => {
  const { store } = await start({ store: { writesMax: 20 } });
  const flood = Promise.allSettled(Array.from({ length: 100 }, (_, at) => begin(0, 'set', `id-${at}`, ADA)));
  await store.set('order', 1);
  expect((await flood).filter(({ status }) => status === 'fulfilled')).toHaveLength(10);
});

it('shows a request the login and the logout that its node is still writing', async () => {
  await start();
  for (const at of [0, 1]) {
    const readAfter = async (write: Promise<unknown>): Promise<unknown> =>
      (await cluster.finish(Promise.all([write, begin(at, 'get', `id-${at}`)])))[1];
    expect(await readAfter(begin(at, 'set', `id-${at}`, ADA))).toEqual(ADA);
    expect(await readAfter(begin(at, 'destroy', `id-${at}`))).toBeNull();
  }
});
