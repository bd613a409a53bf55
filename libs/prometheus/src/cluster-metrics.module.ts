/**
 * Registers the cluster's metrics. The application serves `/metrics` by `PrometheusModule`; no further
 * configuration is needed.
 */
import { Module, type DynamicModule } from '@nestjs/common';
import { register, type Registry } from 'prom-client';
import { ClusterMetrics, METRICS_REGISTRY } from './cluster-metrics.js';
import { EventTally, Readings } from './readings.js';
import { noteUnknown } from '@nest-cluster/core/internal';

/** Options of `ClusterMetricsModule`. */
export interface ClusterMetricsOptions {
  /**
   * Registry for the metrics. Default: the registry of the process, which `PrometheusModule` serves. If
   * several applications run in one process, each needs its own registry, served by
   * `metricsController(registry)`.
   */
  readonly registry?: Registry;
}

/**
 * Registers the metrics of the cluster, whose names start with `cluster_`. The application serves them by
 * `PrometheusModule`.
 */
@Module({})
export class ClusterMetricsModule {
  /** Configures the module for the given registry; default: the registry of the process. */
  static forRoot(options: ClusterMetricsOptions = {}): DynamicModule {
    noteUnknown('ClusterMetricsModule', options, ['registry']);
    const { registry = register } = options;
    return {
      module: ClusterMetricsModule,
      providers: [{ provide: METRICS_REGISTRY, useValue: registry }, EventTally, Readings, ClusterMetrics],
    };
  }
}
