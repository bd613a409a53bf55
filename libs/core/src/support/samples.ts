/** Measures durations for metrics, and keeps the latest. */
import type { Durations } from './durations.js';

/** Maximum number of kept durations. */
const SAMPLES_MAX = 1_024;

export class Samples {
  private count = 0;
  /** A ring: the next duration replaces the oldest one. */
  private readonly seconds: number[] = [];

  add(ms: number): void {
    this.seconds[this.count++ % SAMPLES_MAX] = ms / 1_000;
  }

  read(): Durations {
    const { count, seconds } = this;
    const oldest = count > SAMPLES_MAX ? count % SAMPLES_MAX : 0;
    return { count, latest: [...seconds.slice(oldest), ...seconds.slice(0, oldest)] };
  }
}
