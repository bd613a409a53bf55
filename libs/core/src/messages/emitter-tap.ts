/** Sees the events of an `EventEmitter2` that match a pattern. It adds no listener, which `emit()` and `emitAsync()` would count. */
import { runShared } from '../methods/call-origin.js';

/** What is used of `EventEmitter2`, which this package does not import. */
export interface Emitter {
  readonly wildcard?: boolean;
  readonly delimiter?: string;
  emit(...args: unknown[]): unknown;
  emitAsync(...args: unknown[]): unknown;
  on(pattern: string, listener: (...args: unknown[]) => void): unknown;
}

export class EmitterTap {
  /** A second emitter of the same kind, so that its own rules for wildcards apply. */
  private matcher: Emitter | undefined;
  private isInstalled = false;

  constructor(
    private readonly emitter: Emitter,
    private readonly take: (pattern: string, args: unknown[]) => void,
  ) {}

  /** With wildcards, an array has the parts of one name. */
  nameOf(event: readonly unknown[]): string {
    return event.join(this.emitter.wildcard ? this.emitter.delimiter : ',');
  }

  watchPatterns(patterns: readonly string[]): void {
    this.matcher = undefined;
    if (patterns.length === 0) return;
    const { wildcard, delimiter, constructor } = this.emitter;
    const matcher = Reflect.construct(constructor, [{ wildcard, delimiter, ignoreErrors: true }]) as Emitter;
    for (const pattern of patterns) matcher.on(pattern, (...args) => this.take(pattern, args));
    this.matcher = matcher;
    if (!this.isInstalled) this.install();
  }

  /** The event is taken first, because a local listener may change its arguments or throw. */
  private install(): void {
    const { emitter } = this;
    this.isInstalled = true;
    for (const name of ['emit', 'emitAsync'] as const) {
      const original = emitter[name].bind(emitter);
      emitter[name] = (...args) => {
        // The emitter reports its own changes by these.
        const isShared = args[0] !== 'newListener' && args[0] !== 'removeListener' && this.match(args);
        return isShared ? runShared(() => original(...args)) : original(...args);
      };
    }
  }

  private match(args: unknown[]): boolean {
    const [event] = args;
    return (typeof event === 'string' || Array.isArray(event)) && this.matcher?.emit(...args) === true;
  }
}
