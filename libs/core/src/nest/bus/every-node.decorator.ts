/** The decorator for a listener of Nest's `EventEmitter2` that needs the events of all nodes. */
import { handles } from '../events/handler.decorators.js';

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
export const OnEveryNode = (): MethodDecorator => handles({ type: 'everyNode' });

declare module '../events/handler.decorators.js' {
  interface HandlerKinds {
    readonly everyNode: { readonly type: 'everyNode' };
  }
}
