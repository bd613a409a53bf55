/**
 * `@WithLock()`: a method that runs while its node holds a lock.
 */
import { applyLimits, type GateControl } from '../methods/method-gate.js';
import { wrapMethod, type ProviderUse } from '../methods/provider-method.js';
import type { LeaseLoss } from '../coordination/held-lease.js';
import { TextLogger } from '../telemetry/text-logger.js';
import { claimOf, type Lock } from './lock.js';
import { ClusterLocks, type LockOptions } from './cluster-locks.js';
import { LOCK_OPTIONS, requestOf } from './lock-options.js';
import type { WithDurations } from '../support/duration-options.js';

const USE: ProviderUse<ClusterLocks> = {
  decorator: '@WithLock()',
  needs: 'a lock',
  fake: 'fakeLocks()',
  provider: ClusterLocks,
  property: Symbol('the locks of the application that an instance belongs to'),
};

const ADVICE: Partial<Record<LeaseLoss, string>> = {
  limit: '. Raise holdMaxMs if the work needs longer',
  late: '. If the work blocks the event loop, use a worker thread, or in a mesh raise ttlMs',
};

/**
 * Runs the method while this node holds a lock. `key` is one key or several, or a function that returns them for the arguments of the call. The
 * method returns a promise. It rejects with `CLUSTER_LOCK_TAKEN` if the lock was not free within `waitMs` (30,000 ms).
 * If the lock is lost, `ClusterLocks.signal` aborts, and the store refuses the method's writes with `CLUSTER_LOCK_LOST`.
 * A returned Observable keeps the lock until it ends. Without `waitMs`, the run of a job or a schedule is postponed instead of failing.
 *
 * @example
 * ```ts
 * class Syncs {
 *   constructor(private readonly shops: Shops) {}
 *
 *   \@WithLock((shop: string) => `sync:${shop}`, { waitMs: '10s' })
 *   async sync(shop: string): Promise<void> {
 *     await this.shops.sync(shop);
 *   }
 * }
 * ```
 */
export function WithLock<Args extends never[]>(
  key: string | readonly string[] | ((...args: Args) => string | readonly string[]),
  options?: WithDurations<LockOptions>,
): MethodDecorator {
  // Wrong permits stop the start. Programs of earlier releases may have other wrong options on a method that they never call.
  if (options?.permits !== undefined) requestOf(typeof key === 'function' ? 'any' : key, options);
  return wrapMethod(USE, (locks, args, work, pass, label) => {
    const chosen = typeof key === 'function' ? key(...(args as Args)) : key;
    if (!(locks instanceof ClusterLocks)) return runWithMock(locks, chosen, work, options);
    if (pass === undefined) {
      const watched = (lock: Lock): unknown => {
        watchLoss(lock, label);
        return work();
      };
      return locks.run(chosen, watched, options);
    }
    return pass(
      { options, hasOwnKey: typeof key === 'function' },
      ({ limits, confirm, open, hold, close }) => {
        const begin = async (lock: Lock): Promise<unknown> => {
          if ((await confirm(claimOf(lock)?.hasWaited)) !== undefined) lock.signal.throwIfAborted();
          open();
          watchLoss(lock, label, hold);
          try {
            return await work();
          } finally {
            close();
          }
        };
        return locks.run(chosen, begin, applyLimits(options ?? {}, LOCK_OPTIONS, limits));
      },
    );
  });
}

/** For objects that Nest did not instantiate, for example in a unit test. */
export function bindLocks(instance: object, locks: ClusterLocks): void {
  Object.assign(instance, { [USE.property]: locks });
}

/** Few decorated methods read the signal of their lock, so the log tells of its loss. */
function watchLoss(lock: Lock, label: string, hold?: GateControl['hold']): void {
  const claim = claimOf(lock);
  if (claim === undefined) return;
  const abortRun = hold?.(() => claim.reviewLeases());
  claim.watchLoss((error, cause) => {
    const then = abortRun
      ? 'The signal of its run is aborted'
      : 'The store refuses its writes, and ClusterLocks.signal is aborted';
    const advice = ADVICE[cause] ?? '';
    new TextLogger('ClusterLocks').warn(`${label} was still working when ${error.message}. ${then}${advice}`);
    abortRun?.(error, cause);
  });
}

/** An automatic mock calls no callback. The method runs all the same, unless the mock rejects. */
async function runWithMock(
  locks: Partial<ClusterLocks>,
  key: string | readonly string[],
  work: () => unknown,
  options: WithDurations<LockOptions> | undefined,
): Promise<unknown> {
  let hasRun = false;
  const noted = (): unknown => {
    hasRun = true;
    return work();
  };
  const result = await locks.run?.(key, noted, options);
  return hasRun ? result : work();
}
