/** A node does not take its own blocked event loop for a slow engine (S14, G9). `skip()` stands for the block. */
import { ClusterKeyv } from '@nest-cluster/cache';
import { ClusterCrons, ClusterLocks, ClusterRateLimiter } from '@nest-cluster/core';
import { ClusterTestingModule, type TestNode } from '@nest-cluster/testing';

let cluster: ClusterTestingModule;
let node: TestNode;

/** Resolves with the different errors of the calls. */
async function callMany(count: number, call: (name: string) => Promise<unknown>): Promise<string[]> {
  const results = await Promise.allSettled(Array.from({ length: count }, (_, at) => call(`name-${at}`)));
  return [
    ...new Set(results.flatMap((result) => (result.status === 'rejected' ? [String(result.reason)] : []))),
  ];
}

beforeEach(async () => {
  cluster = await ClusterTestingModule.start({
    backend: 'engine',
    time: 'virtual',
    nodes: 1,
    options: { schedules: 'indexed' },
    module: (module) => ({ imports: [module] }),
  });
  node = cluster.nodes[0] as TestNode;
  await cluster.advance(12_000);
  cluster.engine.fault = () => ({ delayMs: 2, answerMs: 2 });
});
afterEach(() => cluster.close());

it.each([2_400, 6_000])('writes all entries after a block of %d ms', async (ms) => {
  const errors = callMany(700, (key) => node.store.set(key, 1));
  await cluster.skip(ms);
  expect(await cluster.finish(errors)).toEqual([]);
});

it('still gives up on an engine that does not answer', async () => {
  cluster.engine.fault = ({ part }) => ({ delayMs: part === 'store' ? 60_000 : 0 });
  let errors: string[] = [];
  void callMany(1, (key) => node.store.set(key, 1)).then((found) => (errors = found));
  await cluster.skip(2_000);
  await cluster.advance(5_100);
  expect(errors).toEqual([expect.stringContaining('did not answer within 5000 ms')]);
  cluster.engine.fault = () => ({});
});

it('writes all schedules', async () => {
  const errors = callMany(300, (name) => node.get(ClusterCrons).schedule('mail', { name, cron: '@yearly' }));
  await cluster.skip(6_000);
  expect(await cluster.finish(errors)).toEqual([]);
});

it('takes further calls for locks', async () => {
  const lock = (name: string) => node.get(ClusterLocks).run(name, () => undefined, { waitMs: 0 });
  const earlier = callMany(400, lock);
  await cluster.skip(1_500);
  await cluster.advance(3);
  const later = callMany(1, () => lock('later'));
  expect(await cluster.finish(Promise.all([earlier, later]))).toEqual([[], []]);
});

it('waits for the write of a cache', async () => {
  const cache = new ClusterKeyv(node.store);
  const read = cache.set('page', 'text').then(() => cache.get('page'));
  await cluster.skip(1_000);
  expect(await cluster.finish(read)).toBe('text');
});

it('gives the turns of a rate limit after repeated blocks', async () => {
  for (const key of ['first', 'second', 'third']) {
    const errors = callMany(1, () =>
      node.get(ClusterRateLimiter).take(key, { limit: 100, intervalMs: 1_000, waitMs: 100 }),
    );
    await cluster.skip(1_500);
    expect(await cluster.finish(errors)).toEqual([]);
  }
});
