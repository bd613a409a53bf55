/** The clocks of the machine (T2). A node reads them through its `Runtime`. */
import type { Instant } from '@nest-cluster/protocol';

const NANOS_PER_MS = 1e6;
const MS_PER_SECOND = 1_000;

let threadOffsetMs = 0;

/**
 * Milliseconds of the machine's monotonic clock, which all threads and processes of the machine share: one
 * thread grants the lease by it and another checks it. Do not use `performance.now()`: its origin differs per
 * thread.
 */
export function monotonicMs(): number {
  // `hrtime.bigint()` would allocate its result, and take twice as long.
  const time = process.hrtime();
  return time[0] * MS_PER_SECOND + time[1] / NANOS_PER_MS + threadOffsetMs;
}

/**
 * In Bun, the clock of each thread starts at 0, so the leases of a worker would have expired for the main thread. A worker calls this
 * before it uses the clock. `mainMs` was read earlier, so the worker never gets ahead, which would lengthen a lease (L1). In Node, it
 * changes nothing.
 */
export function alignClock(mainMs: number): void {
  threadOffsetMs += Math.max(0, mainMs - monotonicMs());
}

/** Wall clock in milliseconds since 1970. May jump. */
export function wallMs(): number {
  return Date.now();
}

/** Reads both clocks, in milliseconds. */
export function readClocks(): Instant {
  return { mono: monotonicMs(), wall: wallMs() };
}
