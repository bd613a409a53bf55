/**
 * Objects for handlers of messages, and the event about lost ones. They are classes, so a decorated handler
 * can name its parameter type without a type-only import.
 */
import type { Received } from '../channels/bus/received.js';
import { eitherSignal } from '../support/abort.js';
import type { LeaderWork } from '../leadership/leader-term.js';

/** A message or request. Body and signal are created on first access, so destructure only what you need. */
export class ClusterMessage<Body = unknown> {
  readonly #received: Received;
  readonly #work: LeaderWork | undefined;
  #signal: AbortSignal | undefined;

  /** @internal */
  constructor(received: Received, work?: LeaderWork) {
    this.#received = received;
    this.#work = work;
  }

  /** The topic of the message. */
  get topic(): string {
    return this.#received.topic;
  }

  /** The body. Each handler has its own copy. */
  get body(): Body {
    // The handler knows the type of the body.
    return this.#received.body as Body;
  }

  /** Name of the sender, which may be this node. */
  get from(): string {
    return this.#received.from.name;
  }

  /** @internal */
  get isRequest(): boolean {
    return this.#received.request !== undefined;
  }

  /** The key of a request to `keyOf(key)`. */
  get key(): string | undefined {
    const route = this.#received.request?.route;
    return route?.by === 'key' ? route.key : undefined;
  }

  /** Fencing token of the term in which a request to `LEADER` runs; 0 for other messages. */
  get token(): number {
    return this.#work?.token ?? 0;
  }

  /**
   * Aborts when the caller of a request no longer waits for the answer, or when this node stops. For a request
   * to `LEADER` it also aborts when this node loses leadership.
   */
  get signal(): AbortSignal {
    if (this.#work === undefined) return this.#received.signal;
    return (this.#signal ??= eitherSignal(this.#received.signal, this.#work.signal));
  }
}

/**
 * Messages to this node were lost, because it was too slow or lost a connection, or they were handled before its store had the writes of
 * their sender. Rebuild any state that depends on them. A node with `@OnEveryNode()` also gets this event from each older node after its
 * start, because it could not hear their events at first.
 */
export class MessagesMissedEvent {
  readonly type = 'messagesMissed';
  constructor(
    /** The topic of the messages, or `*` if it is unknown. Such an event reaches the handlers of every topic. */
    readonly topic: string,
    /** Name of the sender. */
    readonly from: string,
    /** Number of lost messages. With the topic `*`, it is an estimate. After a start, it is 0. */
    readonly missed: number,
    /** Wall clock of this node when it happened, in milliseconds since 1970. */
    readonly at: number,
  ) {}
}

declare module '../node/events/cluster-event.js' {
  interface ClusterEventMap {
    /** Messages to this node were lost. */
    readonly messagesMissed: MessagesMissedEvent;
  }
}
