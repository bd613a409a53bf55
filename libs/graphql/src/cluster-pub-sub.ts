/** GraphQL subscriptions on the cluster's bus. All triggers share one topic, so a new subscription misses nothing. */
import { Inject, Injectable } from '@nestjs/common';
import { ClusterBus } from '@nest-cluster/core';
import {
  plainBody,
  TextLogger,
  callHandler,
  redisGlob,
  topicMatcher,
  withBuffers,
} from '@nest-cluster/core/internal';
import { PubSubEngine } from 'graphql-subscriptions';
import { IteratorEvents } from './iterator-events.js';

/** Topics of the bus. */
export interface Topics {
  readonly graphql: {
    readonly body: {
      readonly trigger: string;
      readonly payload: unknown;
      /** The binary data of the payload was a `Buffer`. */
      readonly hasBuffer?: true;
    };
  };
}

type Listener = (payload: unknown) => unknown;

/** A glob does not match the topics that the bus reserves, but a trigger may have such a name. */
const UNRESERVED = '/';

/**
 * Sends events to the subscribers on all nodes, including this one: at most once, and in order for each sender.
 * Add it to the providers of a module, and inject it.
 */
@Injectable()
export class ClusterPubSub extends PubSubEngine {
  private readonly logger = new TextLogger('ClusterPubSub');
  private readonly byTrigger = new Map<string, Map<number, Listener>>();
  private readonly triggers = new Map<number, string>();
  private readonly patterns = new Map<
    number,
    { matches(topic: string): boolean; readonly listener: Listener }
  >();
  private subscribed = 0;

  constructor(@Inject(ClusterBus) private readonly bus: ClusterBus<Topics>) {
    super();
    bus.handle('graphql', ({ body }) => {
      const trigger = String(body.trigger);
      const payload = body.hasBuffer ? withBuffers(body.payload) : body.payload;
      for (const listener of this.byTrigger.get(trigger)?.values() ?? [])
        void this.deliver(trigger, payload, listener);
      for (const pattern of this.patterns.values())
        if (pattern.matches(UNRESERVED + trigger)) void this.deliver(trigger, payload, pattern.listener);
    });
  }

  /**
   * Sends an event. Instances of classes arrive as plain objects, and a `Date` as a `Date`. Rejects with
   * `CLUSTER_VALUE_INVALID`, `CLUSTER_VALUE_TOO_LARGE` or `CLUSTER_NOT_STARTED` if the event was not sent. The log
   * shows these errors, too. If your code does not catch them, use `SafeClusterPubSub`.
   */
  publish(trigger: string, payload: unknown): Promise<void> {
    try {
      const marks: { hasBuffer?: true } = {};
      const plain = plainBody(payload, 'typed', (_copy, value) => {
        if (Buffer.isBuffer(value)) marks.hasBuffer = true;
      });
      // An id may serve as a trigger.
      this.bus.publish('graphql', { trigger: String(trigger), payload: plain, ...marks });
      return Promise.resolve();
    } catch (error) {
      this.logger.error(`the event ${trigger} was not sent: ${String(error)}`);
      const failed = Promise.reject<void>(error as Error);
      // Otherwise it ends the process of a caller that does not wait.
      failed.catch(() => undefined);
      return failed;
    }
  }

  /**
   * Calls the function for each event of the trigger. With `{ pattern: true }`, the trigger has the wildcards of Redis.
   * Resolves with the id for `unsubscribe`.
   */
  subscribe(trigger: string, onMessage: Listener, options?: object): Promise<number> {
    const id = ++this.subscribed;
    const name = String(trigger);
    if ((options as { readonly pattern?: unknown } | undefined)?.pattern) {
      this.patterns.set(id, { matches: topicMatcher(UNRESERVED + redisGlob(name)), listener: onMessage });
    } else {
      this.byTrigger.getOrInsert(name, new Map()).set(id, onMessage);
      this.triggers.set(id, name);
    }
    return Promise.resolve(id);
  }

  /** Ends a subscription. */
  unsubscribe(id: number): void {
    this.patterns.delete(id);
    const trigger = this.triggers.get(id);
    if (trigger === undefined) return;
    this.triggers.delete(id);
    const listeners = this.byTrigger.get(trigger);
    listeners?.delete(id);
    if (listeners?.size === 0) this.byTrigger.delete(trigger);
  }

  /**
   * Events of one or several triggers, for resolvers of subscriptions. While a client is slow, up to 10,000 events
   * wait for it. Newer ones are dropped, and the log says so. The options are those of `subscribe`.
   */
  override asyncIterableIterator<Payload>(
    triggers: string | readonly string[],
    options: object = {},
  ): ReturnType<typeof PubSubEngine.prototype.asyncIterableIterator<Payload>> {
    return new IteratorEvents(this, this.logger, options).asyncIterableIterator<Payload>(triggers);
  }

  private async deliver(trigger: string, payload: unknown, listener: Listener): Promise<void> {
    try {
      await callHandler(() => listener(payload));
    } catch (error) {
      this.logger.reportFailure(`a subscriber of ${trigger} failed`, error);
      // A mock of the bus has no events.
      this.bus.internals?.events.emitFailure(error, 'listener', 'a subscriber of ClusterPubSub', trigger);
    }
  }
}
