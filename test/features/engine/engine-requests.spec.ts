/** What the store and the throttler cost an engine (G4). */
import { Cluster } from '@nest-cluster/core';
import { ClusterTestingModule } from '@nest-cluster/testing';
import { ClusterThrottlerStorage } from '@nest-cluster/throttler';

const NODES = 20;

let cluster: ClusterTestingModule;
let requests: number;

beforeAll(async () => {
  cluster = await ClusterTestingModule.start({
    backend: 'engine',
    time: 'virtual',
    nodes: NODES,
    module: (node) => ({ imports: [node] }),
  });
  cluster.engine.fault = ({ part, type }) => {
    if (part === 'store' && type !== 'event') requests++;
    return { delayMs: 1 };
  };
});
beforeEach(() => void (requests = 0));
afterAll(() => cluster.close());

it('takes a fixed number of requests for each update of a key that all nodes change at once', async () => {
  const updates = cluster.nodes.map(({ store }) => store.update<number>('count', (count = 0) => count + 1));
  expect(new Set(await cluster.finish(Promise.all(updates))).size).toBe(NODES);
  expect(requests).toBeLessThan(8 * NODES);
});

it('takes one request for each allowed request of a throttled client', async () => {
  const [storage] = cluster.nodes.map((node) => new ClusterThrottlerStorage(node.store, node.get(Cluster)));
  const askOften = async (): Promise<void> => {
    for (let count = 0; count < 20; count++) await storage?.increment('bob', 60_000, 100, 0, 'default');
  };
  await cluster.finish(askOften());
  expect(requests).toBe(20);
});

it('with `exact: false`, writes the counts of many throttled requests together, and all nodes learn them', async () => {
  const [busy, other] = cluster.nodes.map(
    (node) => new ClusterThrottlerStorage(node.store, node.get(Cluster), { exact: false }),
  );
  const hits = async (storage = busy) =>
    (await storage?.increment('ada', 60_000, 10_000, 0, 'default'))?.totalHits;
  const flood = async (): Promise<void> => {
    for (let request = 0; request < 500; request++) await hits();
  };
  await cluster.finish(flood());
  await cluster.advance(110);
  expect(requests).toBeLessThan(50);
  expect(await cluster.finish(hits(other))).toBe(501);
});
