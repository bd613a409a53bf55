/** Renewals of the lease replace most probes, and `cluster_probe_seconds` still needs values. */
import { ClusterTestingModule } from '@nest-cluster/testing';

it.each([1, 2, 3])('each node keeps measuring round trips, also the leader; seed %i', async (seed) => {
  const cluster = await ClusterTestingModule.start({ seed, module: (own) => ({ imports: [own] }) });
  const counts = () =>
    cluster.finish(
      Promise.all(cluster.nodes.map(async (node) => (await node.cluster.counters()).probesAnswered)),
    );
  const before = await counts();
  await cluster.advance(30_000);
  const after = await counts();
  await cluster.close();
  expect(Math.min(...after.map((count, at) => count - (before[at] ?? NaN)))).toBeGreaterThanOrEqual(6);
});
