/** Reads the keys and options of a call for a lock. */
import { ClusterError, STORE_DEFAULTS } from '@nest-cluster/protocol';
import { checkKey } from '../codecs/store-key.js';
import { TIMER_MAX_MS } from '../support/runtime.js';
import { numberOf } from '../support/typed-value.js';
import { checkedMs, invalidOption, noteUnknown } from '../options/call-options.js';
import type { WithDurations } from '../support/duration-options.js';

/** Options for locks. */
export interface LockOptions {
  /**
   * Maximum time to wait for the lock, in milliseconds. 0: do not wait. Default 30,000. On an engine, a node that has just started takes
   * longer if it must make sure that the holder is dead.
   */
  readonly waitMs?: number;
  /**
   * Time after which the lock is free if this node fails, in milliseconds. The node renews the lock while it holds it. Default
   * 10,000; from 100 to 3,600,000.
   */
  readonly ttlMs?: number;
  /** After this time, the signal aborts and the lock is free, even if the work goes on. In milliseconds. Default: no limit. */
  readonly holdMaxMs?: number;
  /**
   * No other call gets the lock for this time, even if it is released earlier or this node stops. In milliseconds. Default 0; up to
   * 3,600,000.
   */
  readonly holdMinMs?: number;
  /** Number of calls that may hold the key at once, on all nodes together. Default 1; up to 1,000. Only for a single key. */
  readonly permits?: number;
  /** Aborting it ends the wait. Default: in a job or a handler of schedules, a wait that is under way ends when that run is aborted. */
  readonly signal?: AbortSignal;
}

export interface LockRequest extends Required<Omit<LockOptions, 'signal'>> {
  /** Sorted, each once. */
  readonly keys: readonly [string, ...string[]];
  readonly signal: AbortSignal | undefined;
}

export const LOCK_OPTIONS = ['waitMs', 'ttlMs', 'holdMaxMs', 'holdMinMs', 'permits', 'signal'];
const WAIT_MS = 30_000;
const TTL_MS = 10_000;
const LOCK_TTL_MS_MIN = 100;
/** After a crash, no node can take the lock for this time. */
const LOCK_TTL_MS_MAX = 3_600_000;
const KEYS_MAX = 1_000;
/** The first call in the queue waits for each slot. */
const PERMITS_MAX = 1_000;

export function requestOf(
  given: string | readonly string[],
  options: WithDurations<LockOptions>,
): LockRequest {
  const keys = keysOf(given);
  noteUnknown('a lock', options, LOCK_OPTIONS);
  const { waitMs = WAIT_MS, ttlMs = TTL_MS, holdMinMs: least = 0, holdMaxMs: most, signal } = options;
  const holdMinMs = checkedMs('holdMinMs', least, 0, LOCK_TTL_MS_MAX);
  return {
    keys,
    permits: options.permits === undefined ? 1 : permitsOf(options.permits, keys),
    waitMs: checkedMs('waitMs', waitMs, 0, TIMER_MAX_MS),
    // The least time must outlast a crash.
    ttlMs: Math.max(holdMinMs, checkedMs('ttlMs', ttlMs, LOCK_TTL_MS_MIN, LOCK_TTL_MS_MAX)),
    holdMinMs,
    holdMaxMs:
      most === undefined ? Infinity : checkedMs('holdMaxMs', most, Math.max(1, holdMinMs), TIMER_MAX_MS),
    signal,
  };
}

function keysOf(given: string | readonly string[]): LockRequest['keys'] {
  const keys = Array.isArray(given) ? [...new Set<string>(given)] : [given as string];
  if (keys.length === 0 || keys.length > KEYS_MAX)
    throw new ClusterError(
      'CLUSTER_KEY_INVALID',
      `a lock needs 1 to ${KEYS_MAX} keys, and got ${keys.length}`,
    );
  for (const key of keys) checkKey(key, STORE_DEFAULTS.keyBytesMax);
  return keys.sort() as [string, ...string[]];
}

function permitsOf(given: number, keys: readonly string[]): number {
  const permits = numberOf(given) ?? NaN;
  if (!Number.isInteger(permits) || permits < 1 || permits > PERMITS_MAX)
    throw invalidOption('permits', given, `a whole number from 1 to ${PERMITS_MAX}`);
  if (permits > 1 && keys.length > 1)
    throw invalidOption(
      'permits',
      given,
      '1 for a lock on several keys; take the permit in a call of its own',
    );
  return permits;
}
