/** The decorator for a listener of Nest's `EventEmitter2` that needs the events of all nodes. */
import { isSharedEvent, runFrom } from '../methods/call-origin.js';
import { handles } from '../node/events/handler.decorators.js';
import { classNameOf, copyIdentity, declareMethod } from '../methods/methods.js';

/**
 * A method with `@OnEvent()` also hears the events that other nodes emit, each at most once. It gets copies of their arguments. An
 * instance keeps its class if its parameter declares that, or if it has decorators of class-transformer. An event of this node reaches
 * it with the original objects. Listeners without this decorator hear only their own node.
 *
 * @example
 * ```ts
 * class Settings {
 *   private theme = 'light';
 *
 *   \@OnEvent('settings.updated')
 *   \@OnEveryNode()
 *   apply({ theme }: { theme: string }): void {
 *     this.theme = theme;
 *   }
 * }
 * ```
 */
export const OnEveryNode = (): MethodDecorator => (target, key, descriptor) => {
  handles({ type: 'everyNode' })(target, key, descriptor);
  const method = descriptor.value as (...args: unknown[]) => unknown;
  // On the emitting node, the event also reaches listeners that are only there. The application may call this method too (L14).
  const marked = function (this: object | undefined, ...args: unknown[]): unknown {
    if (!isSharedEvent()) return method.apply(this, args);
    const name = `${classNameOf(this ?? target)}.${String(key)}()`;
    return runFrom({ kind: 'listener', name, type: 'everyNode' }, () => method.apply(this, args));
  };
  copyIdentity(method, marked);
  declareMethod(target, key, marked);
  Object.assign(descriptor, { value: marked });
};

declare module '../node/events/handler.decorators.js' {
  interface HandlerKinds {
    readonly everyNode: { readonly type: 'everyNode' };
  }
}
