/**
 * Counts of the throttler that only the engine holds. One atomic step counts and decides, so no request conflicts with another, and no
 * other node wakes. All times are whole milliseconds since 1970, by the clock of the store.
 *
 * A count is the text `<added> <before> <window end> <block end> <total> <log>`. `added` and `before` are the requests that its last step
 * has counted, and that counted before it. The log has an item `<time in 13 digits>:<total before it>` for each time with requests, in
 * their order and with commas between them.
 */

/**
 * Some requests of one client. Nothing is added during a block. Otherwise they are added up to the limit. If there is a `blockEnd`, the
 * next one is added too, and starts a block. Requests from before the end of a block no longer count after it.
 */
export interface CountStep {
  /** A SHA-256 hash in `base64url`, so keys are spread evenly. */
  readonly key: string;
  /** The number of new requests. */
  readonly requests: number;
  /** The number of requests that may count. */
  readonly limit: number;
  /** Decides whether the window and the block of the count have ended. */
  readonly now: number;
  /** The time of the new requests in the log, unless the log or a block has a later one. */
  readonly at: number;
  /** Earlier requests no longer count. */
  readonly since: number;
  /** Replaces the end of a window that has ended. */
  readonly windowEnd: number;
  /** The end of a block that this step starts. 0 if the limit has no blocks. */
  readonly blockEnd: number;
  /** The number of requests that were counted in another place. */
  readonly outside: number;
  /** The time of the latest of those. */
  readonly outsideAt: number;
  /** The end of the last block in another place, or 0. */
  readonly outsideBlockEnd: number;
}

/** The order of `numbersOfStep`. */
export const COUNT_STEP_NUMBERS = [
  'requests',
  'limit',
  'now',
  'at',
  'since',
  'windowEnd',
  'blockEnd',
  'outside',
  'outsideAt',
  'outsideBlockEnd',
] as const;

/** The numbers of a step, with commas between them. */
export function numbersOfStep(step: CountStep): string {
  const { requests, limit, now, at, since, windowEnd, blockEnd, outside, outsideAt, outsideBlockEnd } = step;
  return `${requests},${limit},${now},${at},${since},${windowEnd},${blockEnd},${outside},${outsideAt},${outsideBlockEnd}`;
}

/** The counts of one cluster. Each call goes to the primary, and rejects when its signal aborts. */
export interface EngineCounts {
  /** Resolves with the count after each step. The keys differ. A count lasts at least until its `windowEnd` and its `blockEnd`. */
  add(steps: readonly CountStep[], signal: AbortSignal): Promise<readonly string[]>;
  /** Resolves with the count of each key, or undefined if it has none. It adds nothing, so it needs no room. */
  read(keys: readonly string[], signal: AbortSignal): Promise<readonly (string | undefined)[]>;
  /** Estimates the bytes of all counts, with what the engine needs to keep them. Its cost must not grow with their number. */
  measure(signal: AbortSignal): Promise<number>;
  /** Deletes some counts that have ended, and resolves with true if more may be left. */
  sweep(signal: AbortSignal, now: number): Promise<boolean>;
  /** Deletes some counts, and resolves with true if more may be left. */
  clear(signal: AbortSignal): Promise<boolean>;
  /** True if a call has failed with this error because the node lacks a permission. Its counts are then entries of the store. */
  isForbidden(error: unknown): boolean;
}
