/** Reads the key and the options of a call to the rate limiter. */
import { STORE_DEFAULTS } from '@nest-cluster/protocol';
import { checkKey } from '../codecs/store-key.js';
import { TIMER_MAX_MS } from '../support/runtime.js';
import { isBareNumber, numberOf } from '../support/typed-value.js';
import { isRecord } from '../support/unknown-value.js';
import { checkedMs, invalidOption, noteUnknown, type Hints } from '../options/call-options.js';
import type { Rate } from './rate-state.js';
import type { Duration, WithDurations } from '../support/duration-options.js';

/** A rate that all nodes share. The `limit`, `intervalMs` and `burst` of the latest call for a key apply to all its calls. */
export interface RateLimitOptions {
  /** Number of calls in each `intervalMs`. They are spread evenly over that time. */
  readonly limit: number;
  /** The time to which `limit` applies, in milliseconds. At most 366 days. */
  readonly intervalMs: number;
  /** Number of calls that may begin at once after a quiet time. One interval can have `burst + limit` calls. Default 1. */
  readonly burst?: number;
  /** This call counts as so many calls. At most `burst`. Default 1. */
  readonly cost?: number;
  /** Maximum time to wait for the turn, in milliseconds. `tryTake()` never waits. Default 30,000. */
  readonly waitMs?: number;
  /** While the cluster cannot decide, this node counts alone, with this number in place of `limit`. Default: the call fails. */
  readonly localLimit?: number;
  /** Aborting it ends the wait. Default: in a job or a handler of schedules, a wait that is under way ends when that run is aborted. */
  readonly signal?: AbortSignal;
}

export interface RateRequest {
  readonly key: string;
  readonly rate: Rate;
  readonly localRate: Rate | undefined;
  readonly cost: number;
  readonly waitMs: number;
  readonly signal: AbortSignal | undefined;
}

export const RATE_OPTIONS = ['limit', 'intervalMs', 'burst', 'cost', 'waitMs', 'localLimit', 'signal'];
/** For the options of Bull's `limiter`. */
const BULL_HINTS: Hints = new Map([
  ['max', 'set limit, and burst to let calls begin together'],
  ['duration', 'set intervalMs'],
  ['groupKey', 'pass a function as the key'],
  ['bounceBack', 'leave it out, because a call waits for its turn'],
]);
const WAIT_MS = 30_000;
const YEAR_MS = 366 * 24 * 3_600_000;

export function rateRequestOf(key: string, options: WithDurations<RateLimitOptions>): RateRequest {
  checkRateKey(key);
  if (!isRecord(options as unknown))
    throw invalidOption('the rate', options, 'an object such as { limit: 10, intervalMs: 1_000 }');
  noteUnknown('a rate limit', options, RATE_OPTIONS, BULL_HINTS);
  const { limit, localLimit, waitMs = WAIT_MS, signal } = options;
  const intervalMs = checkedMs('intervalMs', options.intervalMs, 1, YEAR_MS);
  const burst = checkedAmount('burst', options.burst ?? 1);
  const cost = checkedAmount('cost', options.cost ?? 1);
  if (cost > burst) throw invalidOption('cost', cost, `at most burst, which is ${burst}; raise burst`);
  if (signal && typeof signal.throwIfAborted !== 'function')
    throw invalidOption('signal', signal, 'an AbortSignal');
  const rateOf = (name: string, calls: number): Rate => {
    const turnMs = intervalMs / checkedAmount(name, calls);
    if (burst * turnMs > 10 * YEAR_MS) throw invalidOption(name, calls, 'enough for one burst in ten years');
    return { turnMs, burst };
  };
  return {
    key,
    rate: rateOf('limit', limit),
    localRate: localLimit === undefined ? undefined : rateOf('localLimit', localLimit),
    cost,
    waitMs: checkedMs('waitMs', waitMs, 0, TIMER_MAX_MS),
    signal,
  };
}

/** Returns the duration in whole milliseconds. */
export function checkedPause(key: string, ms: Duration): number {
  checkRateKey(key);
  // Such a text usually comes from `Retry-After`, which counts seconds.
  if (isBareNumber(ms))
    throw invalidOption(
      'the pause',
      ms,
      'a text with a unit, such as 7s or 7ms, or a number of milliseconds',
    );
  return Math.ceil(checkedMs('the pause', ms, 0, YEAR_MS));
}

export function checkRateKey(key: string): void {
  checkKey(key, STORE_DEFAULTS.keyBytesMax);
}

function checkedAmount(name: string, value: number): number {
  const amount = numberOf(value) ?? NaN;
  if (amount > 0 && amount <= Number.MAX_SAFE_INTEGER) return amount;
  throw invalidOption(name, value, 'a finite number above 0');
}
