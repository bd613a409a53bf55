/** The metrics show ticks that are given up without an event on their node. */
import { Registry } from 'prom-client';
import { ClusterCrons, OnClusterSchedule } from '@nest-cluster/core';
import { ClusterMetricsModule } from '@nest-cluster/prometheus';
import { ClusterTestingModule } from '@nest-cluster/testing';

class Charges {
  @OnClusterSchedule('charge', { attempts: 3, backoffMs: 10_000, threshold: 30_000 })
  charge(): void {
    throw new Error('busy');
  }
}

let cluster: ClusterTestingModule;
afterEach(() => cluster.close());

it.each([
  ['a tick whose retry comes too late', 2_000, 1],
  ['no tick that a pause has dropped', -2_000, 0],
])('shows %s as given up', async (_, pauseAfterMs, value) => {
  const registry = new Registry();
  cluster = await ClusterTestingModule.start({
    nodes: ['shop@a'],
    now: '2030-05-31T23:59:00Z',
    module: (node) => ({ imports: [node, ClusterMetricsModule.forRoot({ registry })], providers: [Charges] }),
  });
  const crons = cluster.nodes[0]!.get(ClusterCrons);
  const scrape = () => cluster.finish(registry.getSingleMetricAsString('cluster_cron_given_up'));
  await cluster.finish(crons.schedule('charge', { name: 'ada', cron: '0 0 1 * *', timeZone: 'UTC' }));
  await cluster.advance(Date.parse('2030-06-01') + pauseAfterMs - cluster.now);
  await cluster.finish(crons.pauseHandler('charge'));
  await cluster.advance(60_000);
  expect(await scrape()).toContain('{name="charge/*"} 0');
  await cluster.finish(crons.resumeHandler('charge'));
  await cluster.advance(5_000);
  expect(await scrape()).toContain(`{name="charge/*"} ${value}`);
});

it('shows on an API process what a worker without metrics has given up, for ten minutes', async () => {
  const registry = new Registry();
  let started = 0;
  cluster = await ClusterTestingModule.start({
    nodes: ['api@a', 'worker@a'],
    backend: 'engine',
    time: 'virtual',
    module: (node) =>
      started++ === 0
        ? { imports: [node, ClusterMetricsModule.forRoot({ registry })] }
        : { imports: [node], providers: [Charges] },
  });
  await cluster.finish(cluster.nodes[0]!.get(ClusterCrons).schedule('charge', { name: 'ada', delay: 0 }));
  for (const [ms, value] of [
    [5_000, 0],
    [40_000, 1],
    [600_000, 0],
  ] as const) {
    await cluster.advance(ms);
    expect(await cluster.finish(registry.getSingleMetricAsString('cluster_cron_given_up'))).toContain(
      `{name="charge/*"} ${value}`,
    );
  }
});
