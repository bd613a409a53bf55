/**
 * Time in the protocol: each input comes with a reading of the clocks (T2). The protocol never reads a clock
 * itself.
 */

/** A reading of both clocks, taken when an input is handled. */
export interface Instant {
  /** Monotonic clock in milliseconds, with an arbitrary origin. It stops while the machine is suspended. */
  readonly mono: number;
  /** Wall clock in milliseconds since 1970. May jump. */
  readonly wall: number;
}

/** Difference between the progress of both clocks, in milliseconds, that counts as a suspend (T2). */
export const CLOCK_JUMP_MS = 1_000;

/**
 * True if the wall clock and the monotonic clock advanced so differently that the machine must have been
 * suspended (T2).
 */
export function isClockJump(before: Instant, now: Instant): boolean {
  return Math.abs(now.wall - before.wall - (now.mono - before.mono)) > CLOCK_JUMP_MS;
}

/** Milliseconds between two readings, including a suspend (T2). Never less than the monotonic clock shows. */
export function elapsedMs(before: Instant, now: Instant): number {
  return Math.max(now.mono - before.mono, now.wall - before.wall);
}

const CENTURY_MS = 100 * 365.25 * 86_400_000;

/**
 * True if a peer's counter is plausible (W7). Tokens start at the wall clock's milliseconds, other counters
 * at 0, and none grows faster than one per millisecond. The limit grows with the clock, so a node whose
 * counter was pushed up to the limit can soon exceed it. The margin of a century tolerates wrong clocks.
 */
export function isPlausible(count: number, wall: number): boolean {
  return count >= 0 && count <= wall + CENTURY_MS;
}

/** The same limit for counters that may grow by a thousand per millisecond. */
export function plausibleMax(wall: number): number {
  return (wall + CENTURY_MS) * 1_000;
}

/** Maximum drift of a monotonic clock, as a fraction. Leases include this margin (L1). */
export const CLOCK_DRIFT = 0.01;

/** Time to wait until `ms` milliseconds have certainly passed on the clock of any other node (L1, L4). */
export function outlasting(ms: number): number {
  return Math.ceil((ms * (1 + CLOCK_DRIFT)) / (1 - CLOCK_DRIFT));
}
