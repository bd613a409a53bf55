/** `@WithRateLimit()`: a method that waits for its turn. */
import { isObservable, type Observable } from 'rxjs';
import { holdObservable } from '../methods/application-call.js';
import { applyLimits, type PassGate } from '../methods/method-gate.js';
import { wrapMethod, type ProviderUse } from '../methods/provider-method.js';
import { ClusterRateLimiter } from './cluster-rate-limiter.js';
import { RATE_OPTIONS, rateRequestOf, type RateLimitOptions, type RateRequest } from './rate-options.js';
import type { WithDurations } from '../support/duration-options.js';

/** A write of so many milliseconds is ordinary. It delays all runs alike, so they keep their distance. */
const WRITE_MS = 100;

const USE: ProviderUse<ClusterRateLimiter> = {
  decorator: '@WithRateLimit()',
  needs: 'the rate limiter',
  fake: 'fakeRateLimiter()',
  provider: ClusterRateLimiter,
  property: Symbol('the rate limiter of the application that an instance belongs to'),
};

/**
 * Runs the method when `ClusterRateLimiter.take()` gives it a turn. `key` and `options` may be functions of the call's arguments. The
 * method returns a promise. A returned Observable is subscribed at once, and each further subscription takes another turn.
 * Without `waitMs`, the run of a job or a schedule is postponed instead of failing.
 *
 * @example
 * ```ts
 * class Quotes {
 *   \@WithRateLimit('quotes', { limit: 10, intervalMs: '1s' })
 *   async fetchQuote(symbol: string): Promise<Response> {
 *     return fetch(`https://quotes.example/${symbol}`);
 *   }
 * }
 * ```
 */
export function WithRateLimit<KeyArgs extends never[], OptionArgs extends never[]>(
  key: string | ((...args: KeyArgs) => string),
  options: WithDurations<RateLimitOptions> | ((...args: OptionArgs) => WithDurations<RateLimitOptions>),
): MethodDecorator {
  // Wrong settings stop the start, and not the first call.
  if (typeof options !== 'function') rateRequestOf(typeof key === 'function' ? 'any' : key, options);
  return wrapMethod(USE, (limiter, args, method, pass) => {
    const runInTurn = async (work: () => unknown, gate?: PassGate): Promise<unknown> => {
      const chosen = typeof key === 'function' ? key(...(args as KeyArgs)) : key;
      const rate = typeof options === 'function' ? options(...(args as OptionArgs)) : options;
      if (gate === undefined) await limiter.take?.(chosen, rate);
      else
        await gate(
          { options: rate, hasOwnKey: typeof key === 'function', isRateLimit: true, limitKey: chosen },
          async ({ limits, confirm, open }) => {
            const given =
              limiter instanceof ClusterRateLimiter ? applyLimits(rate, RATE_OPTIONS, limits) : rate;
            await limiter.take?.(chosen, given);
            const lateMs = await confirm();
            // After a slow write, the runs of several slots would begin together (Z3).
            if (lateMs && missesSlot(rateRequestOf(chosen, rate), lateMs))
              await limiter.take?.(chosen, given);
            open();
          },
        );
      const result = await work();
      if (!isObservable(result)) return result;
      // A turn cannot be lost, so this signal never aborts.
      const { signal } = new AbortController();
      return holdObservable(
        result,
        signal,
        (source) => runInTurn(() => source) as Promise<Observable<unknown>>,
        (error) => limiter.events?.emitFailure?.(error, 'observable', 'work under a rate limit'),
      ).values;
    };
    return runInTurn(method, pass);
  });
}

/** For objects that Nest did not instantiate, for example in a unit test. */
export function bindRateLimiter(instance: object, limiter: Pick<ClusterRateLimiter, 'take'>): void {
  Object.assign(instance, { [USE.property]: limiter });
}

function missesSlot({ cost, rate }: RateRequest, lateMs: number): boolean {
  return lateMs > Math.max(WRITE_MS, (cost * rate.turnMs) / 2);
}
