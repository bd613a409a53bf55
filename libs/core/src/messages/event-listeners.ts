/**
 * The methods with `@OnEveryNode()` of one pattern, as one handler of the bus. As on the emitting node, they are called in the order of
 * Nest's loader, and with the same objects, so that a listener sees what an earlier one has added to the event (B10).
 */
import type { Received } from '../channels/bus/received.js';
import type { TopicHandler, TopicHandlers } from '../channels/bus/topic-handlers.js';
import { isObject, isPromiseLike } from '../support/unknown-value.js';

/** The options of `@OnEvent()` that decide when a listener is called. */
export interface ListenerOptions {
  readonly priority?: unknown;
  readonly prependListener?: boolean;
  readonly async?: boolean;
  readonly promisify?: boolean;
  readonly nextTick?: boolean;
}

interface Listener {
  readonly method: object;
  readonly options: ListenerOptions;
  readonly handler: TopicHandler;
}

export class EventListeners {
  private listeners: readonly Listener[] = [];
  private removeHandler: (() => void) | undefined;
  /** By the body of their message. */
  private readonly decoded = new WeakMap<object, unknown>();

  constructor(
    private readonly topic: string,
    private readonly handlers: TopicHandlers,
    private readonly decode: (body: object, methods: readonly object[]) => unknown,
  ) {}

  /** Returns a function that removes the listener. */
  add(listener: Listener): () => void {
    const { listeners } = this;
    const all = listener.options.prependListener ? [listener, ...listeners] : [...listeners, listener];
    this.listeners = all.sort(({ options: one }, { options: other }) => compareTurns(one, other));
    this.removeHandler ??= this.handlers.add({
      topic: this.topic,
      concurrency: listener.handler.concurrency,
      handle: (received) => this.callAll(received),
      failed: () => undefined,
      overflowed: (from, waiting) => this.listeners[0]?.handler.overflowed(from, waiting),
    });
    return () => {
      this.listeners = this.listeners.filter((each) => each !== listener);
      if (this.listeners.length > 0) return;
      this.removeHandler?.();
      this.removeHandler = undefined;
    };
  }

  /** Undefined for a body that is no event. */
  readArguments(body: unknown): readonly unknown[] | undefined {
    if (!isObject(body)) return undefined;
    const args = this.decoded.getOrInsertComputed(body, () =>
      this.decode(
        body,
        this.listeners.map(({ method }) => method),
      ),
    );
    return Array.isArray(args) ? args : undefined;
  }

  private callAll(received: Received): Promise<unknown> | undefined {
    if (received.request !== undefined) return undefined;
    const pending: PromiseLike<unknown>[] = [];
    for (const { handler } of this.listeners) {
      const fail = (error: unknown): void => handler.failed(received, error);
      try {
        const result = handler.handle(received);
        if (isPromiseLike(result)) pending.push(Promise.resolve(result).catch(fail));
      } catch (error) {
        fail(error);
      }
    }
    return pending.length > 0 ? Promise.all(pending) : undefined;
  }
}

/** The emitter defers some listeners. Otherwise the prepended ones come first, and in each group the higher priority. */
function compareTurns(one: ListenerOptions, other: ListenerOptions): number {
  const [first, second] = [one, other].map(
    ({ priority }) => (typeof priority === 'number' && priority) || 0,
  ) as [number, number];
  return (
    rankDelay(one) - rankDelay(other) ||
    Number(Boolean(other.prependListener)) - Number(Boolean(one.prependListener)) ||
    Number(second > first) - Number(second < first)
  );
}

function rankDelay({ async, promisify, nextTick }: ListenerOptions): number {
  return nextTick ? 1 : async || promisify ? 2 : 0;
}
