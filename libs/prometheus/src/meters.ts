/**
 * Metrics that read their values on each scrape. The cluster keeps the totals, so counters are set here, not
 * incremented.
 */
import { Counter, Gauge, Histogram, type Registry } from 'prom-client';
import type { MetricsRegistry } from './registries.js';

type Labels = Readonly<Record<string, string>>;
/** A value, or one per combination of labels. */
export type MeterValue = number | readonly (readonly [labels: Labels, value: number])[];

export interface Description<Value> {
  readonly name: string;
  readonly help: string;
  readonly labelNames?: readonly string[];
  /** Called on each scrape. */
  readonly read: () => Value | Promise<Value>;
}

export class Meters {
  private readonly names: string[] = [];
  private readonly registers: Registry[];

  constructor(registries: readonly MetricsRegistry[]) {
    this.registers = registries as Registry[];
  }

  /** A series that `read` no longer returns falls to 0, unless it `lasts`. An alert would otherwise outlive its cause. */
  gauge({
    name,
    help,
    labelNames = [],
    read,
    lasts,
  }: Description<MeterValue> & { readonly lasts?: true }): void {
    let previous: ReturnType<typeof entriesOf> = [];
    this.names.push(name);
    const gauge: Gauge = new Gauge({
      name,
      help,
      labelNames: [...labelNames],
      registers: this.registers,
      collect: async () => {
        const entries = entriesOf(await read());
        if (!lasts) for (const [labels] of previous) gauge.set(labels, 0);
        for (const [labels, value] of entries) gauge.set(labels, value);
        previous = entries;
      },
    });
  }

  /** `read` returns totals. Prometheus treats a smaller total as a restart. */
  counter({ name, help, labelNames = [], read }: Description<MeterValue>): void {
    this.names.push(name);
    const counter: Counter = new Counter({
      name,
      help,
      labelNames: [...labelNames],
      registers: this.registers,
      collect: async () => {
        const entries = entriesOf(await read());
        counter.reset();
        for (const [labels, value] of entries) counter.inc(labels, value);
      },
    });
  }

  /** `read` returns the observations since the last scrape. */
  histogram({
    name,
    help,
    buckets,
    read,
  }: Description<readonly number[]> & { readonly buckets: number[] }): void {
    this.names.push(name);
    const histogram: Histogram = new Histogram({
      name,
      help,
      buckets,
      registers: this.registers,
      collect: async () => {
        for (const value of await read()) histogram.observe(value);
      },
    });
  }

  /** A histogram that gets each observation when it is made. */
  liveHistogram(description: Omit<Description<never>, 'read'> & { readonly buckets: number[] }): Histogram {
    this.names.push(description.name);
    return new Histogram({ ...description, registers: this.registers });
  }

  remove(): void {
    for (const registry of this.registers) for (const name of this.names) registry.removeSingleMetric(name);
  }
}

function entriesOf(reading: MeterValue): readonly (readonly [Labels, number])[] {
  return typeof reading === 'number' ? [[{}, reading]] : reading;
}
