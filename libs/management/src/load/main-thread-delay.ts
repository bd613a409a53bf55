/** Measures the delay of the main thread, as long as a page or another client reads it. */
import { monitorEventLoopDelay, type ELDHistogram } from 'node:perf_hooks';

/** Interval of the measurements, in milliseconds. */
const RESOLUTION_MS = 20;
/** The measurement ends after this time without a reader, in milliseconds. A hidden page reads once a minute. */
const IDLE_MS = 150_000;

export class MainThreadDelay {
  private monitor: ELDHistogram | undefined;
  private end: NodeJS.Timeout | undefined;

  /** The longest delay since the last call, in milliseconds; null if it was not measured. The next one is. */
  take(): number | null {
    const { monitor } = this;
    const longestMs = monitor === undefined ? null : Math.max(0, monitor.max / 1e6 - RESOLUTION_MS);
    monitor?.reset();
    if (monitor === undefined) {
      this.monitor = monitorEventLoopDelay({ resolution: RESOLUTION_MS });
      this.monitor.enable();
    }
    clearTimeout(this.end);
    this.end = setTimeout(() => this.stop(), IDLE_MS).unref();
    return longestMs;
  }

  stop(): void {
    clearTimeout(this.end);
    this.monitor?.disable();
    this.monitor = undefined;
  }
}
