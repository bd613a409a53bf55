/** A process whose calls keep missing their turns says so once (Z3). */
import { ClusterRateLimiter } from '@nest-cluster/core';
import { ClusterTestingModule } from '@nest-cluster/testing';

it.each([
  ['keeps blocking', 100, 80, 1],
  ['blocks once', 1, 800, 0],
  ['is idle', 100, 0, 0],
])('a process that %s', async (_what, rounds, blockMs, count) => {
  const lines: string[] = [];
  const cluster = await ClusterTestingModule.start({
    backend: 'engine',
    time: 'virtual',
    nodes: 1,
    module: (node) => ({ imports: [node] }),
    logger: { log() {}, error() {}, warn: (line: string) => lines.push(line) },
  });
  const limiter = cluster.nodes[0]!.get(ClusterRateLimiter);
  const calls = Array.from({ length: 300 }, () => limiter.take('api', { limit: 50, intervalMs: 1_000 }));
  for (let round = 0; round < rounds; round++) {
    await cluster.advance(15);
    if (blockMs > 0) await cluster.skip(blockMs);
  }
  await cluster.finish(Promise.all(calls));
  await cluster.close();
  expect(lines.filter((line) => line.includes('missing their turns'))).toEqual(
    Array(count).fill(expect.stringMatching(/rate limit api.*burst/)),
  );
});
