/** R8: a backup leaves out the keys under `cache:` and `throttler:` only if they belong to an adapter. */
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { ClusterKeyv } from '@nest-cluster/cache';
import { ClusterTestingModule, type TestNode } from '@nest-cluster/testing';
import { ClusterThrottlerStorage } from '@nest-cluster/throttler';
import { Keyv } from 'keyv';

const KEYS = ['cache:ttl', 'prices:7', 'throttler:limit'];

let cluster: ClusterTestingModule;
let [api, script] = [] as unknown as [TestNode, TestNode];

const exportFile = () => cluster.finish(text(script.store.export()));
const listExported = async () =>
  Array.from((await exportFile()).matchAll(/"type":"entry","key":"([^"]*)"/gu), ([, key]) => key).sort();

beforeEach(async () => {
  cluster = await ClusterTestingModule.start({ time: 'virtual', module: (node) => ({ imports: [node] }) });
  [api, script] = cluster.nodes as [TestNode, TestNode];
  for (const key of KEYS) await cluster.finish(api.store.set(key, 60));
});
afterEach(() => cluster.close());

it("saves and restores the application's own keys", async () => {
  const file = await exportFile();
  await cluster.finish(script.store.clear());
  expect(await cluster.finish(script.store.import(() => Readable.from([file])))).toMatchObject({
    written: 3,
  });
  expect([...script.store.keys()].sort()).toEqual(KEYS);
});

it.each<[string, () => unknown]>([
  ['cache:ttl', () => new ClusterKeyv(api.store)],
  ['throttler:limit', () => new ClusterThrottlerStorage(api.store, api.cluster)],
  ['prices:7', () => api.store.markTransient('prices:')],
])('leaves out %s while another node claims its prefix', async (key, claim) => {
  claim();
  await cluster.advance(1_000);
  expect(await listExported()).toEqual(KEYS.filter((other) => other !== key));
  await api.stop();
  await cluster.advance(1_000);
  expect(await listExported()).toEqual(KEYS);
});

it('leaves out what the adapters have written, also when their node has stopped', async () => {
  const cache = new Keyv({ store: new ClusterKeyv(api.store, { ack: 'quorum' }) });
  Object.assign(cache, { serialize: undefined, deserialize: undefined, serialization: false });
  await cluster.finish(cache.set('price', 1));
  await cluster.finish(
    new ClusterThrottlerStorage(api.store, api.cluster).increment('ada', 600_000, 5, 0, 'default'),
  );
  await api.stop();
  await cluster.advance(1_000);
  expect([script.store.size, await listExported()]).toEqual([KEYS.length + 2, KEYS]);
});
