/** Durations in counters. Reading changes nothing, so several readers can use the same ones. */

/** Measured durations, such as those of writes. */
export interface Durations {
  /** Number of measured durations. Readers use it to see how many of `latest` are new. */
  readonly count: number;
  /** The latest durations in seconds, newest last; at most 1,024. */
  readonly latest: readonly number[];
}
