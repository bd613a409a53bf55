/** `@Cron()` and `@Interval()` begin to tick during the bootstrap hooks. With `@LeaderOnly()`, such ticks are skipped (N10). */
import { copyIdentity, metadataOf, methodsOf, peekProperty, prototypeOf } from '../methods.js';
import { isLeaderOnly } from './leader-only.rules.js';

/** The values of `SCHEDULER_TYPE` for `@Cron()` and `@Interval()`. The only tick of a `@Timeout()` must not be skipped. */
const REPEATING: readonly unknown[] = [1, 3];

/**
 * `ScheduleModule` takes the methods from their instances in `onModuleInit`, so for that time they are replaced. Returns functions
 * that restore them, because a hook that calls such a method itself wants it to run.
 */
export function skipEarlyTicks(instance: object, isOpen: () => boolean): (() => void)[] {
  return methodsOf(prototypeOf(instance)).flatMap(([name, method]) => {
    const repeats = isLeaderOnly(method) && REPEATING.includes(metadataOf(method, 'SCHEDULER_TYPE'));
    if (!repeats || Object.hasOwn(instance, name)) return [];
    const call = peekProperty(instance, name);
    if (typeof call !== 'function') return [];
    const tick = (...args: unknown[]): unknown => (isOpen() ? call.apply(instance, args) : undefined);
    copyIdentity(call, tick);
    Reflect.defineProperty(instance, name, { value: tick, configurable: true, writable: true });
    return () => void (Reflect.get(instance, name) === tick && Reflect.deleteProperty(instance, name));
  });
}
