/**
 * All metrics of one node. Values are read on each scrape. Between scrapes, only events without an existing
 * counter are counted. The metrics are removed on shutdown.
 */
import { Inject, Injectable, type OnApplicationShutdown } from '@nestjs/common';
import { Cluster, ClusterDiscovery, ClusterError, ClusterLeadership, ClusterStore } from '@nest-cluster/core';
import {
  JobStatus,
  OWN_EVENTS,
  RESOLVED_OPTIONS,
  RUNTIME,
  type ResolvedOptions,
  type Runtime,
  type EventDispatcher,
} from '@nest-cluster/core/internal';
import { busMetrics } from './bus-metrics.js';
import { cronMetrics } from './cron-metrics.js';
import { failureMetrics } from './failure-metrics.js';
import { linkMetrics } from './link-metrics.js';
import { lockMetrics } from './lock-metrics.js';
import { Meters } from './meters.js';
import { nodeMetrics } from './node-metrics.js';
import { EventTally, Readings } from './readings.js';
import { rateLimitMetrics } from './rate-limit-metrics.js';
import type { MetricsRegistry } from './registries.js';
import { runMetrics } from './run-metrics.js';
import { sessionMetrics } from './session-metrics.js';
import { storeMetrics } from './store-metrics.js';

export const METRICS_REGISTRIES = Symbol('METRICS_REGISTRIES');

@Injectable()
export class ClusterMetrics implements OnApplicationShutdown {
  private readonly meters: Meters;

  constructor(
    @Inject(METRICS_REGISTRIES) registries: readonly MetricsRegistry[],
    @Inject(Cluster) cluster: Cluster,
    @Inject(ClusterLeadership) leadership: Readonly<ClusterLeadership>,
    @Inject(ClusterDiscovery) discovery: ClusterDiscovery,
    @Inject(ClusterStore) store: ClusterStore,
    @Inject(EventTally) tally: EventTally,
    @Inject(Readings) readings: Readings,
    @Inject(RESOLVED_OPTIONS) options: ResolvedOptions,
    @Inject(OWN_EVENTS) events: EventDispatcher,
    @Inject(JobStatus) status: JobStatus,
    @Inject(RUNTIME) runtime: Runtime,
  ) {
    const isTaken = registries.some((registry) => registry.getSingleMetric('cluster_size') !== undefined);
    // The nodes of a test share their modules, and so the registry. It shows the first of them.
    if (isTaken && options.transport === undefined) {
      throw new ClusterError(
        'CLUSTER_ALREADY_REGISTERED',
        'this registry holds the metrics of another node already. Give each application a Registry of its own: ' +
          'ClusterMetricsModule.forRoot({ registry }), served by metricsController(registry).',
      );
    }
    this.meters = new Meters(isTaken ? [] : registries);
    const { meters } = this;
    nodeMetrics(meters, { cluster, leadership, tally, readings, startedAt: runtime.wall() });
    storeMetrics(meters, { store, tally, readings });
    busMetrics(meters, readings);
    lockMetrics(meters, readings);
    rateLimitMetrics(meters, readings);
    sessionMetrics(meters, store);
    cronMetrics(meters, readings, runtime);
    failureMetrics(meters, { cluster, events, status, readings, runtime });
    runMetrics(meters, events);
    linkMetrics(meters, { discovery, readings });
  }

  onApplicationShutdown(): void {
    this.meters.remove();
  }
}
