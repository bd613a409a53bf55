/** `prom-client` and its successor, `@prometheus-io/client`, each have a registry of the process. Both take the metrics of the former. */
import { exportOf } from '@nest-cluster/core/internal';
import { register } from 'prom-client';
// oxlint-disable-next-line import/default -- what a CommonJS file exports is its default export
import bundled from './bundled-client.cjs';

/** A `Registry` of `prom-client` or of `@prometheus-io/client`. */
export interface MetricsRegistry {
  /** The format of `metrics()`. */
  readonly contentType: string;
  /** The text of a scrape. */
  metrics(): Promise<string>;
  /** Undefined if it has no metric with this name. */
  getSingleMetric(name: string): unknown;
  /** Adds a metric. */
  registerMetric(metric: never): void;
  /** Removes the metric with this name. */
  removeSingleMetric(name: string): void;
}

/** Nothing tells which of them the application serves. */
export function listProcessRegistries(): MetricsRegistry[] {
  const successor = exportOf('@prometheus-io/client', 'register');
  return [...new Set([register, successor, bundled.register].filter(Boolean))] as MetricsRegistry[];
}
