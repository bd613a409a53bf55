/** A rate limiter that a unit test controls. Needs neither a cluster nor Nest. */
import {
  RateLimitError,
  type ClusterRateLimiter,
  type RateLimitOptions,
  type RateLimitResult,
  type Duration,
  type WithDurations,
} from '@nest-cluster/core';
import { bindRateLimiter, checkedPause, checkRateKey, rateRequestOf } from '@nest-cluster/core/internal';

/**
 * Replaces a `ClusterRateLimiter`: as a constructor argument, as a provider of a testing module, or bound to an instance. The fake
 * has no clock. It checks the options, and allows each call at once unless the test has called `refuse()`.
 */
export class FakeRateLimiter {
  /** The keys of all turns that the tested code has got, in order. */
  readonly granted: string[] = [];
  /** The calls of `pause()`, in order, with their milliseconds. */
  readonly pauses: { readonly key: string; readonly ms: number }[] = [];
  readonly #refusals = new Map<string, number>();

  /** Makes `@WithRateLimit()` methods of this instance use this fake, if Nest did not instantiate it. Returns the instance. */
  bind<Instance extends object>(instance: Instance): Instance {
    bindRateLimiter(instance, this);
    return instance;
  }

  /** Refuses all calls for the key, with this `retryAfterMs` in milliseconds. Returns a function that allows them again. */
  refuse(key: string, retryAfterMs = 1_000): () => void {
    this.#refusals.set(key, retryAfterMs);
    return () => void this.#refusals.delete(key);
  }

  /** Like `ClusterRateLimiter.take()`. */
  async take(key: string, options: WithDurations<RateLimitOptions>): Promise<void> {
    const { allowed, retryAfterMs } = await this.tryTake(key, options);
    if (!allowed) throw new RateLimitError(key, retryAfterMs);
  }

  /** Like `ClusterRateLimiter.tryTake()`. */
  async tryTake(key: string, options: WithDurations<RateLimitOptions>): Promise<RateLimitResult> {
    rateRequestOf(key, options).signal?.throwIfAborted();
    const retryAfterMs = this.#refusals.get(key);
    if (retryAfterMs !== undefined) return { allowed: false, retryAfterMs };
    this.granted.push(key);
    return { allowed: true, retryAfterMs: 0 };
  }

  /** Only records the call in `pauses`. */
  async pause(key: string, ms: Duration): Promise<void> {
    this.pauses.push({ key, ms: checkedPause(key, ms) });
  }

  /** Ends the effect of `refuse()` for the key. */
  async reset(key: string): Promise<void> {
    checkRateKey(key);
    this.#refusals.delete(key);
  }
}

/** Creates a fake that allows each call. `refuse()` changes that. */
export function fakeRateLimiter(): FakeRateLimiter & ClusterRateLimiter {
  return new FakeRateLimiter() as FakeRateLimiter & ClusterRateLimiter;
}
