import { Module, type DynamicModule } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import * as successor from '@prometheus-io/client';
import { PrometheusModule } from '@willsoto/nestjs-prometheus';
import { Registry, register } from 'prom-client';
import {
  ClusterCron,
  ClusterCrons,
  ClusterLeadership,
  ClusterLocks,
  ClusterModule,
  ClusterRateLimiter,
  ClusterStore,
} from '@nest-cluster/core';
import { ClusterMetricsModule } from './cluster-metrics.module.js';
import { metricsController } from './metrics.controller.js';

function alone(name: string): DynamicModule {
  const nowhere = { name: 'nowhere', discover: () => Promise.resolve([]) };
  return ClusterModule.forRoot(nowhere, {
    name,
    size: 1,
    port: 0,
    dataPort: 0,
    thread: 'main',
    cluster: name,
  });
}

async function start(...imports: DynamicModule[]) {
  @Module({ imports })
  class App {}
  const app = await NestFactory.create(App, { logger: false, abortOnError: false });
  await app.listen(0, '127.0.0.1');
  const address = (await app.getUrl()).replace('[::1]', '127.0.0.1');
  return {
    app,
    store: app.get(ClusterStore),
    scrape: async () => (await fetch(`${address}/metrics`)).text(),
  };
}

class Reports {
  @ClusterCron('0 0 1 1 *', { name: 'report' })
  send(): void {
    // Nothing to do.
  }
}

const valueOf = (text: string, metric: string) => new RegExp(`^${metric} (.*)$`, 'm').exec(text)?.[1];

describe('ClusterMetricsModule', () => {
  it.each([
    ['the registry of the process', undefined],
    ['a registry of the application', new successor.Registry()],
  ])('serves its series through @prometheus-io/client, with %s', async (_, own) => {
    const listSeries = (text: string) => text.match(/^cluster_\S+/gmu)?.sort();
    const { app, store } = await start(alone('two'), ClusterMetricsModule.forRoot(own && { registry: own }));
    const registry = own ?? successor.register;
    await store.set('a', 1);
    const text = await registry.metrics();
    expect(valueOf(text, 'cluster_store_size')).toBe('1');
    expect(listSeries(await register.metrics())).toEqual(own ? undefined : listSeries(text));
    await app.close();
    expect(registry.getMetricsAsArray()).toEqual([]);
  });

  it('registers metrics where PrometheusModule serves them, and removes them at the end', async () => {
    const { app, scrape, store } = await start(
      alone('one'),
      PrometheusModule.register({ defaultMetrics: { enabled: false } }),
      ClusterMetricsModule.forRoot(),
    );
    await store.whenReady();
    await store.set('a', 1);
    store.subscribe('*', () => undefined);
    await app.get(ClusterLocks).acquire('report');
    const billing = app.get(ClusterLeadership).election('billing');
    while (!billing.isLeader()) await new Promise((resolve) => setImmediate(resolve));
    const text = await scrape();
    expect(valueOf(text, 'cluster_open_elections{state="vacant"}')).toBe('0');
    expect(valueOf(text, 'cluster_store_size')).toBe('1');
    expect(valueOf(text, 'cluster_store_writes_total')).toBe('1');
    expect(valueOf(text, 'cluster_store_subscriptions')).toBe('1');
    expect(valueOf(text, 'cluster_locks_held')).toBe('1');
    expect(valueOf(text, 'cluster_locks_lost_total')).toBe('0');
    expect(valueOf(text, 'cluster_leader_best_effort')).toBe('0');
    expect(valueOf(text, 'cluster_election_leader{election="billing"}')).toBe('1');
    expect(valueOf(text, 'cluster_lock_wait_seconds_count')).toBe('1');
    expect(valueOf(text, 'cluster_store_replication_seconds_count')).toBe('1');
    expect(valueOf(text, 'cluster_discovery_errors_total{strategy="nowhere"}')).toBe('0');
    // Each observation is counted once, independent of the number of scrapes.
    expect(valueOf(await scrape(), 'cluster_store_replication_seconds_count')).toBe('1');
    await app.get(ClusterLeadership).openElection('billing');
    await app.get(ClusterLeadership).openElection('account:1');
    const opened = await scrape();
    expect(
      ['own', 'other', 'vacant'].map((state) => valueOf(opened, `cluster_open_elections{state="${state}"}`)),
    ).toEqual(['1', '0', '1']);
    for (let call = 0; call < 3; call++)
      await app.get(ClusterRateLimiter).tryTake('api', { limit: 1, intervalMs: 600_000 });
    const later = await scrape();
    expect(valueOf(later, 'cluster_rate_limit_calls_total{result="refused"}')).toBe('2');
    expect(valueOf(later, 'cluster_rate_limit_wait_seconds_count')).toBe('1');
    await app.close();
    expect(register.getSingleMetric('cluster_size')).toBeUndefined();
  });

  it('counts the runs of scheduled jobs', async () => {
    const registry = new Registry();
    const jobs = { module: Reports, providers: [Reports] };
    const { app, store } = await start(alone('one'), jobs, ClusterMetricsModule.forRoot({ registry }));
    await store.whenReady();
    const crons = app.get(ClusterCrons);
    await crons.schedule('nobody', { name: 'a', cron: '@daily' });
    await crons.schedule('late', { name: 'a', delay: 0 });
    await crons.run('report');
    while (crons.list()[0]?.succeededAt === null) await new Promise((resolve) => setImmediate(resolve));
    const text = await registry.metrics();
    expect(valueOf(text, 'cluster_cron_runs_total{name="report",result="done"}')).toBe('1');
    expect(valueOf(text, 'cluster_cron_runs_total{name="report",result="failed"}')).toBe('0');
    expect(valueOf(text, 'cluster_cron_duration_seconds_count{name="report",result="done"}')).toBe('1');
    expect(valueOf(text, 'cluster_cron_missed_total{name="report"}')).toBe('0');
    // Manual runs have no instant.
    expect(valueOf(text, 'cluster_cron_delay_seconds_count')).toBe('0');
    expect(valueOf(text, 'cluster_cron_failing{name="report"}')).toBe('0');
    expect(valueOf(text, 'cluster_cron_blocked{name="report"}')).toBe('0');
    expect(valueOf(text, 'cluster_cron_blocked{name="nobody/[*]"}')).toBe('1');
    expect(valueOf(text, 'cluster_cron_waiting_seconds{name="report"}')).toBe('0');
    expect(valueOf(text, 'cluster_cron_schedules{name="nobody/[*]"}')).toBe('1');
    expect(valueOf(text, 'cluster_cron_due_schedules{name="nobody/[*]"}')).toBe('0');
    expect(valueOf(text, 'cluster_cron_due_schedules{name="late/[*]"}')).toBe('1');
    expect(valueOf(text, 'cluster_cron_running_schedules{name="late/[*]"}')).toBe('0');
    const succeededAt = valueOf(text, 'cluster_cron_last_success_timestamp_seconds{name="report"}');
    expect(Number(succeededAt)).toBeGreaterThan(1_000_000_000);
    await app.close();
  });

  it('shows a paused handler', async () => {
    const registry = new Registry();
    const jobs = { module: Reports, providers: [Reports] };
    const { app, store } = await start(alone('one'), jobs, ClusterMetricsModule.forRoot({ registry }));
    await store.whenReady();
    await app.get(ClusterCrons).schedule('mail', { name: 'a', cron: '@daily' });
    await app.get(ClusterCrons).pauseHandler('mail');
    const text = await registry.metrics();
    expect(valueOf(text, 'cluster_cron_paused{name="mail/[*]"}')).toBe('1');
    expect(valueOf(text, 'cluster_cron_paused{name="report"}')).toBe('0');
    await app.close();
  });

  it('separates several applications in one process', async () => {
    const [first, second] = [new Registry(), new Registry()];
    const apps = await Promise.all(
      [first, second].map((registry, index) =>
        start(
          alone(`app-${index}`),
          PrometheusModule.register({
            controller: metricsController(registry),
            defaultMetrics: { enabled: false },
          }),
          ClusterMetricsModule.forRoot({ registry }),
        ),
      ),
    );
    await Promise.all(apps.map(({ store }) => store.whenReady()));
    await apps[1]?.store.set('only here', 1);
    const sizes = await Promise.all(
      apps.map(async ({ scrape }) => valueOf(await scrape(), 'cluster_store_size')),
    );
    expect(sizes).toEqual(['0', '1']);
    expect(register.getSingleMetric('cluster_size')).toBeUndefined();
    await Promise.all(apps.map(({ app }) => app.close()));
  });

  it('rejects a registry with the metrics of another node', async () => {
    const registry = new Registry();
    const { app } = await start(alone('one'), ClusterMetricsModule.forRoot({ registry }));
    await expect(start(alone('two'), ClusterMetricsModule.forRoot({ registry }))).rejects.toThrow(
      /a Registry of its own/,
    );
    await app.close();
  });
});
