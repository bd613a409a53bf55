/**
 * Registers the cluster's metrics. The application serves `/metrics` by `PrometheusModule`; no further
 * configuration is needed.
 */
import { Module, type DynamicModule } from '@nestjs/common';
import { ClusterMetrics, METRICS_REGISTRIES } from './cluster-metrics.js';
import { EventTally, Readings } from './readings.js';
import { listProcessRegistries, type MetricsRegistry } from './registries.js';
import { noteUnknown } from '@nest-cluster/core/internal';

/** Options of `ClusterMetricsModule`. */
export interface ClusterMetricsOptions {
  /**
   * Registry for the metrics. Default: the registries of the process, that of `prom-client` and that of `@prometheus-io/client`. If
   * several applications run in one process, each needs its own registry, served by
   * `metricsController(registry)`.
   */
  readonly registry?: MetricsRegistry;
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
    const registries = options.registry ? [options.registry] : listProcessRegistries();
    return {
      module: ClusterMetricsModule,
      providers: [
        { provide: METRICS_REGISTRIES, useValue: registries },
        EventTally,
        Readings,
        ClusterMetrics,
      ],
    };
  }
}
