import type { ThrottlerStorage } from '@nestjs/throttler';
import { Cluster, ClusterStore } from '@nest-cluster/core';
import { ClusterThrottlerStorage } from '@nest-cluster/throttler';
import { ThrottlerStorageRedisService } from '@nest-lab/throttler-storage-redis';
import { until } from '../../support/until.js';
import { compareSteps, mapPair, SEEDS, type Pair, type Setup } from './comparison.js';

const HOUR_MS = 3_600_000;
const CLIENTS = ['203.0.113.7', '2001:db8::1', 'żaneta@example.com', 'token'.repeat(200)];
const THROTTLERS = [
  { name: 'default', ttl: HOUR_MS, limit: 5, block: HOUR_MS },
  { name: 'login', ttl: HOUR_MS, limit: 1, block: 24 * HOUR_MS },
  { name: 'monthly', ttl: 31 * 24 * HOUR_MS, limit: 10_000, block: HOUR_MS },
  { name: 'closed', ttl: HOUR_MS, limit: 0, block: HOUR_MS },
];

export function compareThrottlers(setup: Setup): void {
  function openSides(exact: boolean): Pair<Pair<ThrottlerStorage>> {
    const original = new ThrottlerStorageRedisService(setup.url);
    setup.scope.defer(() => original.onModuleDestroy());
    const ours = mapPair(
      setup.apps,
      (app) => new ClusterThrottlerStorage(app.get(ClusterStore), app.get(Cluster), { exact }),
    );
    // Without `exact`, the counts of another node arrive a moment later.
    return [exact ? ours : [ours[0], ours[0]], [original, original]];
  }

  it.each(SEEDS)('gives the headers of the Redis storage with seed %i', (seed) =>
    compareSteps(seed, 150, openSides(seed % 2 === 0), async (nodes, choose) => {
      const { name, ttl, limit, block } = choose(THROTTLERS);
      const answer = await choose(nodes).increment(seed + choose(CLIENTS), ttl, limit, block, name);
      return {
        name,
        isBlocked: answer.isBlocked,
        remaining: Math.max(0, limit - answer.totalHits),
        hours: [answer.timeToExpire, answer.timeToBlockExpire].map((seconds) => Math.round(seconds / 3_600)),
      };
    }),
  );

  it('differs as its guide says', async () => {
    const results = mapPair(openSides(false), async ([storage]) => {
      const exceedLimit = async (blockMs: number) => {
        const count = () => storage.increment(`block of ${blockMs}`, HOUR_MS, 1, blockMs, 'default');
        await count();
        await count();
        const blockedAt = Date.now();
        await until('a short block is over', () => Date.now() > blockedAt + 10);
        return count();
      };
      return {
        hitsInBlock: (await exceedLimit(HOUR_MS)).totalHits,
        blocksAgain: (await exceedLimit(5)).isBlocked,
        takesNoBlock: await exceedLimit(0).then(
          () => true,
          () => false,
        ),
      };
    });
    expect(await Promise.all(results)).toEqual([
      { hitsInBlock: 2, blocksAgain: false, takesNoBlock: true },
      { hitsInBlock: 3, blocksAgain: true, takesNoBlock: false },
    ]);
  });
}
