import { types } from 'node:util';

/** A weak map from providers. A proxy may call its methods on its target, so the target has the proxy's value too. */
export class InstanceMap<Value> {
  private readonly values = new WeakMap<object, Value>();
  private readonly key = Symbol('a value of nest-cluster for the target of a proxy');

  /** A method that was detached from its instance has none. */
  get(instance: object | undefined): Value | undefined {
    if (!instance) return undefined;
    return (
      this.values.get(instance) ??
      (Object.getOwnPropertyDescriptor(instance, this.key)?.value as Value | undefined)
    );
  }

  set(instance: object, value: Value): void {
    this.values.set(instance, value);
    try {
      if (types.isProxy(instance)) Reflect.defineProperty(instance, this.key, { value, configurable: true });
    } catch {
      // The proxy is read-only. Calls on the proxy itself still find the value.
    }
  }
}
