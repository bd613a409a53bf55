/** Keys of caches, ids of sessions and trackers of the throttler are often secrets. */
import { inspect, promisify } from 'node:util';
import { ClusterKeyv } from '@nest-cluster/cache';
import { ClusterSessions } from '@nest-cluster/session';
import { ClusterTestingModule, type MemoryEngine, type TestNode } from '@nest-cluster/testing';
import { ClusterThrottlerStorage } from '@nest-cluster/throttler';

const SECRET = 'token-of-ada';

let cluster: ClusterTestingModule;
let node: TestNode;
let seen: unknown[];

const note = (...told: unknown[]): void => void seen.push(...told);

/** Returns all that was logged or thrown. */
async function runInOutage(act: () => Promise<unknown>): Promise<string> {
  (cluster.engine as MemoryEngine).isAvailable = false;
  await cluster.finish(act().catch(note));
  await cluster.advance(30_000);
  return inspect(seen, { depth: null, maxStringLength: null, maxArrayLength: null });
}

beforeEach(async () => {
  seen = [];
  cluster = await ClusterTestingModule.start({
    time: 'virtual',
    backend: 'engine',
    nodes: ['a'],
    logger: { log: note, warn: note, error: note },
    module: (own) => ({ imports: [own] }),
  });
  node = cluster.node('a');
});
afterEach(() => cluster.close());

it.each<[string, (cache: ClusterKeyv) => Promise<unknown>]>([
  ['A value was not cached', (cache) => cache.set(SECRET, SECRET)],
  ['ttl is NaN', (cache) => cache.set(SECRET, SECRET, NaN)],
  ['A value was not deleted', (cache) => cache.delete(SECRET)],
])('the warning "%s" names no key', async (warning, act) => {
  // Without a prefix, the store cannot tell that the key belongs to a cache.
  const cache = new ClusterKeyv(node.store, { prefix: '' });
  await cluster.finish(cache.set(SECRET, SECRET));
  const told = await runInOutage(() => act(cache));
  expect(told).toContain(warning);
  expect(told).not.toContain(SECRET);
});

it('a failed eviction names no key', async () => {
  await cluster.finish(new ClusterKeyv(node.store, { prefix: 'pages/' }).set(SECRET, 1));
  const told = await runInOutage(() =>
    new ClusterKeyv(node.store, { prefix: 'pages/', entriesMax: 0 }).set('other', 1),
  );
  expect(told).toContain('were not evicted');
  expect(told).not.toContain(SECRET);
});

it('a failed save of a session of version 0.1 names no id', async () => {
  const sessions = new ClusterSessions(node.store);
  const session = { cookie: { originalMaxAge: 60_000 } };
  await cluster.finish(node.store.set(`session:${SECRET}`, JSON.stringify(session)));
  const changeEntry = node.store.internals.changeEntry.bind(node.store.internals);
  // The engine fails between the read and the write.
  jest.spyOn(node.store.internals, 'changeEntry').mockImplementation((key, change, ttlOf) => {
    const failLater = (value: unknown): unknown => {
      if (key.includes(SECRET)) (cluster.engine as MemoryEngine).isAvailable = false;
      return change(value);
    };
    return changeEntry(key, failLater, ttlOf);
  });
  await cluster.finish(promisify(sessions.set.bind(sessions))(SECRET, session).catch(note));
  const told = inspect(seen, { depth: null });
  expect(told).toMatch(/session:#\w+ (was not|may have been) written/u);
  expect(told).not.toContain(SECRET);
});

it.each([true, false])('the throttler with exact: %s names no tracker', async (exact) => {
  const storage = new ClusterThrottlerStorage(node.store, node.cluster, { exact });
  const told = await runInOutage(() => storage.increment(SECRET, 60_000, 5, 60_000, 'default'));
  expect(told).toContain('counts requests alone');
  expect(told).not.toContain(SECRET);
});
