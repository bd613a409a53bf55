/** R1, R2, R6: processes on one directory, as under PM2, are replaced under load. The simulator has no subdirectories. */
import { setTimeout as pause } from 'node:timers/promises';
import { seededRandom, shuffled } from '@nest-cluster/protocol';
import { describeRedis } from '../../system/engines/redis-server.js';
import { scaleCampaign } from '../../support/campaign-size.js';
import { DiskCluster, type DiskNode } from '../../support/disk-cluster.js';
import { withRedisLease } from '../../support/disk-redis.js';
import { until } from '../../support/until.js';

jest.setTimeout(1_800_000);

const SEED = Number(process.env['SEED'] ?? 1);

async function expectNoLossInRestarts(cluster: DiskCluster, settings: Record<string, string>) {
  const random = seededRandom(SEED);
  const started: DiskNode[] = [];
  const start = () => {
    const node = cluster.start(0, settings);
    started.push(node);
    return node;
  };
  const startAll = () => Array.from({ length: cluster.size }, start);
  const endAll = (nodes: DiskNode[], killShare: number, withinMs = 1_000) =>
    Promise.all(
      nodes.map(async (node) => {
        const isKilled = random() < killShare;
        await pause(random() * withinMs);
        await (isKilled ? node.end() : node.stop());
      }),
    );
  const overlap = (killShare: number) => async (old: DiskNode[]) => {
    const next = startAll();
    await endAll(old, killShare, 4_000);
    return next;
  };
  const restarts = {
    stop: (old: DiskNode[]) => endAll(old, 0).then(startAll),
    stopOrKill: (old: DiskNode[]) => endAll(old, 0.5).then(startAll),
    stopBesideNew: overlap(0),
    killBesideNew: overlap(1),
    async crashLoop(old: DiskNode[]) {
      await endAll(old, 1);
      for (let count = 0; count < 2; count++) await endAll(startAll(), 0.7, 6_000);
      return startAll();
    },
  };

  let nodes = startAll();
  const check = async (after: string) => {
    for (const node of nodes) await node.reaches({ ready: true, state: 'green' });
    for (const node of nodes) {
      const missing = await node.ask('missing', cluster.noted('key'));
      const warnings = (await node.state()).warnings.filter((code) => /DECISIONS|DISK|INCOMPLETE/.test(code));
      expect({ after, missing, warnings }).toEqual({ after, missing: [], warnings: [] });
    }
    const before = (['key', 'count'] as const).map((kind) => [kind, cluster.noted(kind).length] as const);
    for (const [at, node] of nodes.entries()) await node.ask('load', `${started.length}-${at}`);
    for (const [kind, length] of before)
      await until(`more of ${kind} after ${after}`, () => cluster.noted(kind).length > length + 10);
    const counts = cluster.noted('count');
    expect([after, new Set(counts).size]).toEqual([after, counts.length]);
  };
  await check('the founding');
  const rounds = Array.from({ length: scaleCampaign(2) }, () => restarts);
  for (const [name, restart] of shuffled(rounds.flatMap(Object.entries), random)) {
    nodes = await restart(nodes);
    await check(name).catch((error: Error) => {
      const logs = started.slice(-4 * cluster.size).map(({ lines }) => lines.slice(-30).join('\n'));
      throw new Error([`after ${name}: ${error.message}`, ...logs].join('\n\n'));
    });
  }
}

// The processes have load only shortly before they end, and mostly wait for each other, so the clusters run at once.
describeRedis('processes on one directory', () => {
  it.concurrent.each([
    [1, 1],
    [2, 2],
    [3, 1],
    [3, 2],
  ])('%i processes with a sizeMin of %i lose nothing', (size, sizeMin) =>
    DiskCluster.using(size, (cluster) =>
      expectNoLossInRestarts(cluster, { CLUSTER_SIZE_MIN: String(sizeMin) }),
    ),
  );

  it.concurrent('2 processes with a lease in Redis lose nothing', () =>
    DiskCluster.using(2, (cluster) => withRedisLease(cluster, expectNoLossInRestarts)),
  );
});
