/** Decorators for methods that handle messages and group events. */
import { handles, type DecoratorFor } from '../node/events/handler.decorators.js';
import { checkOptions, checkTopic, invalid, shown } from './arguments.js';
import { numberOf } from '../support/typed-value.js';
import type { ClusterMessage } from './cluster-message.js';
import type { BodyOf, ReturnOf, TopicOf } from './topics.js';

/** Options of `@OnClusterMessage()`. */
export interface MessageHandlerOptions {
  /**
   * Maximum number of messages from one sender that the method handles concurrently. Above 1 their order is
   * not kept. Default 1.
   */
  readonly concurrency?: number;
}

/** Checks the topic, and the parameter and the answer of its method: `const OnMessage: MessageDecorator<Topics> = OnClusterMessage`. */
export type MessageDecorator<Topics> = <Topic extends TopicOf<Topics>>(
  topic: Topic,
  options?: MessageHandlerOptions,
) => DecoratorFor<(message: ClusterMessage<BodyOf<Topics, Topic>>) => ReturnOf<Topics, Topic>>;

const CONCURRENCY_MAX = 10_000;

/**
 * Called with a `ClusterMessage` for each message and request with this topic. The result of the method, or
 * of its promise, is the answer to a request. The next message of the same sender waits until the method has
 * ended. `*` in the topic matches any characters. An async iterable or an Observable answers `ClusterBus.stream`.
 *
 * @example
 * ```ts
 * class Prices {
 *   constructor(private readonly gateway: PriceGateway) {}
 *
 *   \@OnClusterMessage('price.changed')
 *   notify({ body }: ClusterMessage<{ id: string }>): void {
 *     this.gateway.notify(body.id);
 *   }
 * }
 * ```
 */
export function OnClusterMessage(topic: string, options?: MessageHandlerOptions): MethodDecorator {
  return handles(messageSubscription(topic, options));
}

/** Throws `CLUSTER_OPTIONS_INVALID`. */
export function messageSubscription(topic: string, options?: MessageHandlerOptions): MessageSubscription {
  checkTopic(topic);
  checkOptions('a handler of messages', options, ['concurrency']);
  const { concurrency: given = 1 } = options ?? {};
  const concurrency = numberOf(given) ?? NaN;
  if (!Number.isInteger(concurrency) || concurrency < 1 || concurrency > CONCURRENCY_MAX)
    throw invalid(
      `concurrency of ${topic} is ${shown(given)}; it must be a whole number from 1 to ${CONCURRENCY_MAX}`,
    );
  return { type: 'message', topic, concurrency };
}

/**
 * A member joined a group: `GroupJoinedEvent`. `*` in the pattern matches any characters. Default: every
 * group.
 */
export const OnGroupJoined = (group?: string): MethodDecorator =>
  handles({ type: 'groupJoined', pattern: group });

/** A member left its group, or its node is down: `GroupLeftEvent`. Pattern as for `@OnGroupJoined`. */
export const OnGroupLeft = (group?: string): MethodDecorator =>
  handles({ type: 'groupLeft', pattern: group });

/**
 * Messages were lost: `MessagesMissedEvent`. `*` in the pattern matches any characters. Default: every topic.
 */
export const OnMessagesMissed = (topic?: string): MethodDecorator =>
  handles({ type: 'messagesMissed', pattern: topic });

export interface MessageSubscription {
  readonly type: 'message';
  readonly topic: string;
  readonly concurrency: number;
}

declare module '../node/events/handler.decorators.js' {
  interface HandlerKinds {
    readonly message: MessageSubscription;
  }
}
