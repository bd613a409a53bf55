/** Finds the leader-only methods that have a timer or a `@ClusterCron()`. */
import { isObject } from '../support/unknown-value.js';
import { hasSubscription, isLeaderOnly } from '../leadership/leader-only.rules.js';
import { callMethod, classNameOf, declarationOf, methodsOf, prototypeOf } from '../methods/methods.js';
import { isNestTimer } from '../host/handler-metadata.js';

export interface TimedMethod {
  readonly instance: object;
  readonly key: PropertyKey;
  readonly method: object;
  readonly label: string;
  readonly call: () => unknown;
  /** Calls `fireOnTick()` of its `CronJob` on this node. */
  fire?: () => unknown;
}

export function listTimedMethods(instance: object): TimedMethod[] {
  return listOf(prototypeOf(instance)).map(([key, method]) => ({
    instance,
    key,
    method,
    label: `${classNameOf(instance)}.${String(key)}()`,
    call: () => callMethod(instance, key, []),
  }));
}

/** The methods that a subclass has overridden, and may call with `super`. */
export function listOverridden(instance: object): TimedMethod[] {
  const seen = new Set(listOf(prototypeOf(instance)).map(([, method]) => declarationOf(method)));
  const found: TimedMethod[] = [];
  for (let base: unknown = prototypeOf(instance); isObject(base); base = Object.getPrototypeOf(base))
    for (const [key, method] of listOf(base)) {
      if (seen.size === seen.add(declarationOf(method)).size) continue;
      const label = `${classNameOf(instance)}.super.${String(key)}()`;
      found.push({
        instance,
        key,
        method,
        label,
        call: () => Reflect.apply(method as () => unknown, instance, []),
      });
    }
  return found;
}

function listOf(prototype: object): ReturnType<typeof methodsOf> {
  return methodsOf(prototype).filter(
    ([, method]) => isLeaderOnly(method) && (isNestTimer(method) || hasSubscription(method, 'cron')),
  );
}
