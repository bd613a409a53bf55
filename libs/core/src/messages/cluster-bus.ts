/**
 * Messages between the applications of a cluster (B1 to B7). Outgoing messages are sent at the end of the
 * turn of the event loop. Incoming ones are passed to methods with `@OnClusterMessage()`.
 */
import { Inject, Injectable } from '@nestjs/common';
import type { Observable } from 'rxjs';
import { ClusterError, type NodeInfo } from '@nest-cluster/protocol';
import { readStream, type TakePart } from '../channels/bus/stream-reader.js';
import type { BusCounters } from '../channels/bus/topic-counts.js';
import type { MessageBus } from '../channels/bus/message-bus.js';
import { isHousekeeping } from '../channels/bus/own-topics.js';
import { asError } from '../support/unknown-value.js';
import {
  checkHandler,
  checkNodeName,
  checkOptions,
  checkTopic,
  requestLimits,
  type RequestLimits,
  type RequestOptions,
} from './arguments.js';
import { type ClusterMessage } from './cluster-message.js';
import { type GroupMember } from './groups.js';
import { messageSubscription, type MessageHandlerOptions } from './message.decorators.js';
import { type ObservedMessage } from './observed-topics.js';
import { requestByKey } from './request-key.js';
import { KeyTarget, LEADER, type RequestTarget } from './targets.js';
import { topicHandler } from './topic-handler.js';
import { tracedCall } from './traced-message.js';
import type { AnswerOf, BodyAndOptions, BodyOf, ReturnOf, TopicOf } from './topics.js';
import { flagOption } from '../options/call-options.js';
import type { WithDurations } from '../support/duration-options.js';
import { BusInternals } from './bus-internals.js';

/** Options of `publish`. */
export interface PublishOptions {
  /** Also delivers the message to this node. Default true. */
  readonly self?: boolean;
}

/** Result of `ask`. Each node that was up is either in `answers` or in `missing`. */
export interface AskResult<Answer> {
  /** Nodes that answered, by name. */
  readonly answers: readonly { readonly node: string; readonly answer: Answer }[];
  /** Nodes without an answer, each with the error that `request` would have rejected with. */
  readonly missing: readonly { readonly node: string; readonly error: unknown }[];
}

/**
 * Sends messages and requests to other nodes. Inject it anywhere. With an interface of topics,
 * `ClusterBus<Topics>`, bodies and answers are type-checked. Bodies may contain the same values as the store,
 * and instances of classes, which arrive as plain objects. They have up to `bus.bodyBytesMax` (16 MiB).
 */
@Injectable()
export class ClusterBus<Topics extends object = object> {
  constructor(
    /** @internal */
    @Inject(BusInternals) readonly internals: BusInternals,
  ) {}

  /**
   * Sends a message to every running node, including this one, and returns at once. Each node gets it at most once, in order for
   * each sender and topic, and after the writes to the store that this node has awaited. A node that is too slow or cut off loses
   * messages, and `@OnMessagesMissed()` tells it. Throws `CLUSTER_VALUE_INVALID` or `CLUSTER_VALUE_TOO_LARGE` for a body that cannot be sent.
   */
  publish<Topic extends TopicOf<Topics>>(
    topic: Topic,
    ...[body, options]: BodyAndOptions<BodyOf<Topics, Topic>, PublishOptions>
  ): void {
    checkTopic(topic);
    checkOptions('bus.publish()', options, ['self']);
    const bus = this.internals.bus();
    if (!this.internals.node.isOpen && !isHousekeeping(topic)) this.internals.gate.open();
    tracedCall('publish', topic, () => bus.publish(topic, body, flagOption('self', options?.self, true)));
  }

  /** Like `publish`, but only to the node with this name. Does nothing if it is not up. */
  send<Topic extends TopicOf<Topics>>(
    node: string,
    topic: Topic,
    ...[body]: BodyAndOptions<BodyOf<Topics, Topic>, never>
  ): void {
    checkNodeName(node);
    checkTopic(topic);
    const bus = this.internals.bus();
    if (!this.internals.node.isOpen && !isHousekeeping(topic)) this.internals.gate.open();
    const to = bus.node(node);
    if (to !== undefined) tracedCall('send', topic, () => bus.post(to, topic, body));
    else bus.postEarly(node, topic, body);
  }

  /**
   * Sends a request to one node, at most once, and resolves with the result of its handler. The target
   * is the name of a node, `LEADER`, or `keyOf(key)`.
   *
   * The handler did not run: `CLUSTER_NODE_UNKNOWN`, `CLUSTER_NO_HANDLER`, `CLUSTER_BUSY`,
   * `CLUSTER_NOT_LEADER`. It may have run: `CLUSTER_CALL_TIMEOUT`, `CLUSTER_NODE_DOWN`. It ran and threw:
   * `CLUSTER_HANDLER_FAILED`; `cause` has its message and code. A request to `LEADER` runs as leader work. If
   * there is no leader, it waits for one within `timeoutMs`.
   *
   * @example
   * ```ts
   * const count = await bus.request(LEADER, 'orders.count');
   * const basket = await bus.request(keyOf('basket:7'), 'basket.read', { id: 7 });
   * ```
   */
  request<Topic extends TopicOf<Topics>>(
    target: RequestTarget,
    topic: Topic,
    ...[body, options]: BodyAndOptions<BodyOf<Topics, Topic>, WithDurations<RequestOptions>>
  ): Promise<AnswerOf<Topics, Topic>> {
    // Not `async`: one more promise would take some percent of the time of a request.
    try {
      checkTopic(topic);
      const answer = this.route(target, topic, body, requestLimits(options));
      // The caller knows the type of the answer.
      return this.internals.turn.spend(answer as Promise<AnswerOf<Topics, Topic>>);
    } catch (error) {
      return this.internals.turn.spend(Promise.reject(asError(error)));
    }
  }

  /**
   * Like `request`, for a handler that returns an async iterable or an Observable. Yields each value when it arrives; any
   * other answer is the only value. The request is sent when the loop begins, and leaving the loop ends the handler's stream.
   * `timeoutMs` applies until the first value.
   */
  stream<Topic extends TopicOf<Topics>>(
    target: RequestTarget,
    topic: Topic,
    ...[body, options]: BodyAndOptions<BodyOf<Topics, Topic>, WithDurations<RequestOptions>>
  ): AsyncIterableIterator<AnswerOf<Topics, Topic>> {
    checkTopic(topic);
    const { timeoutMs, signal } = requestLimits(options);
    const request = (take: TakePart, signal: AbortSignal): Promise<unknown> =>
      this.internals.turn.run(async () => this.route(target, topic, body, { timeoutMs, signal }, take));
    // The caller knows the type of the values.
    return readStream(request, signal) as AsyncIterableIterator<AnswerOf<Topics, Topic>>;
  }

  /**
   * Sends a request to every live node, including this one. Resolves when each has answered or is in
   * `missing`, because it went down, has no handler, failed, or exceeded `timeoutMs`. Rejects with `CLUSTER_VALUE_INVALID`
   * or `CLUSTER_VALUE_TOO_LARGE` for a body that cannot be sent. A node that has just started waits within `timeoutMs` until it has met
   * its cluster, and rejects with `CLUSTER_QUORUM_UNAVAILABLE` if it has not.
   */
  ask<Topic extends TopicOf<Topics>>(
    topic: Topic,
    ...[body, options]: BodyAndOptions<BodyOf<Topics, Topic>, WithDurations<RequestOptions>>
  ): Promise<AskResult<AnswerOf<Topics, Topic>>> {
    return this.internals.turn.run(async () => {
      checkTopic(topic);
      const limits = requestLimits(options);
      const mustWait = this.internals.peerWait.isDue(topic);
      const sent = mustWait ? this.internals.bus().copyBody(body) : body;
      const { timeoutMs, signal } = mustWait ? await this.internals.peerWait.wait(topic, limits) : limits;
      const bus = this.internals.bus();
      const answers: { node: string; answer: AnswerOf<Topics, Topic> }[] = [];
      const missing: { node: string; error: unknown }[] = [];
      const askOne = async (to: NodeInfo): Promise<void> => {
        try {
          const answer = await bus.request({ to, topic, timeoutMs, signal }, sent, BY_NAME);
          answers.push({ node: to.name, answer: answer as AnswerOf<Topics, Topic> });
        } catch (error) {
          if (isBodyError(error)) throw error;
          missing.push({ node: to.name, error });
        }
      };
      await tracedCall('ask', topic, () => Promise.all(bus.nodes().map(askOne)));
      return { answers, missing };
    });
  }

  /**
   * Handles a topic like a method with `@OnClusterMessage()`, for topics that are only known at runtime.
   * Returns a function that ends it.
   */
  handle<Topic extends TopicOf<Topics>>(
    topic: Topic,
    handler: (message: ClusterMessage<BodyOf<Topics, Topic>>) => ReturnOf<Topics, Topic>,
    options?: MessageHandlerOptions,
  ): () => void {
    const subscription = messageSubscription(topic, options);
    checkHandler(topic, handler);
    // The handler knows the type of the body.
    const handle = handler as (message: ClusterMessage) => unknown;
    return this.internals.handlers.add(
      topicHandler(subscription, this.internals.leadership, 'a handler', handle, this.internals.events),
    );
  }

  /**
   * The messages of all nodes whose topic matches the pattern, in which `*` matches any characters. An `@Sse()` route can return it. It
   * listens while it has a subscriber, takes no requests, and completes when the application has closed.
   */
  observe<Topic extends TopicOf<Topics>>(pattern: Topic): Observable<ObservedMessage<BodyOf<Topics, Topic>>>;
  /** With a wildcard, the type of the bodies is not known. */
  observe(pattern: `${string}*${string}`): Observable<ObservedMessage>;
  observe(pattern: string): Observable<ObservedMessage> {
    checkTopic(pattern);
    return this.internals.observed.observe(pattern);
  }

  /** Names of the live nodes that handle the topic, including this one. */
  handlersOf(topic: TopicOf<Topics>): readonly string[] {
    return this.internals
      .bus()
      .whoHandles(topic)
      .map(({ name }) => name);
  }

  /**
   * Adds a member to a group on all nodes, for example a socket in a room, or a worker for a queue.
   * Every node sees it within a second. It disappears when it leaves or its node is down. `metadata` may have
   * up to 4 KiB (`CLUSTER_VALUE_TOO_LARGE`). A node may add several members to a group, even before the
   * application has started. Returns a function that removes the member.
   */
  join(group: string, metadata?: unknown): () => void {
    return this.internals.inGroups.join(group, metadata);
  }

  /** Members of a group on all live nodes, as this node sees them now, unordered. */
  members<Metadata = unknown>(group: string): readonly GroupMember<Metadata>[] {
    return this.internals.inGroups.membersOf<Metadata>(group);
  }

  /** Names of all groups with members, unordered. */
  groups(): readonly string[] {
    return this.internals.inGroups.names();
  }

  /** Reads the counters, for metrics. */
  counters(): BusCounters {
    return this.internals.bus().counters();
  }

  private route(
    target: RequestTarget,
    topic: string,
    body: unknown,
    limits: RequestLimits,
    take?: TakePart,
  ): Promise<unknown> {
    if (target === LEADER || !this.internals.peerWait.isDue(topic))
      return this.routeNow(target, topic, body, limits, take);
    if (!(target instanceof KeyTarget)) checkNodeName(target);
    const isKnown = (): boolean => {
      const data = this.internals.node.running?.data;
      return !data?.isMember || (typeof target === 'string' && data.bus.node(target) !== undefined);
    };
    // A later message of this topic would overtake even a wait that ends at once.
    if (this.internals.peerWait.isEmpty && isKnown()) return this.routeNow(target, topic, body, limits, take);
    const sent = this.internals.bus().copyBody(body);
    return this.internals.peerWait
      .wait(topic, limits, { isKnown, share: target instanceof KeyTarget ? KEY_WAIT_SHARE : 1 })
      .then((left) => this.routeNow(target, topic, sent, left, take));
  }

  private routeNow(
    target: RequestTarget,
    topic: string,
    body: unknown,
    { timeoutMs, signal }: RequestLimits,
    take?: TakePart,
  ): Promise<unknown> {
    const bus = this.internals.bus();
    return tracedCall('request', topic, () => {
      if (target === LEADER)
        return this.internals.requestLeader(
          this.internals.leadership,
          { topic, timeoutMs, signal, take },
          body,
        );
      if (target instanceof KeyTarget)
        return this.internals.watchRequest(
          topic,
          requestByKey(
            () => this.internals.busAgain(),
            { key: target.key, topic, timeoutMs, signal, take },
            body,
            this.internals.runtime,
          ),
        );
      checkNodeName(target);
      return this.internals.watchRequest(
        topic,
        bus.request({ to: nodeNamed(bus, target), topic, timeoutMs, signal, take }, body, BY_NAME),
      );
    });
  }
}

/** A node that stays alone answers for all keys, as in a partition, so its handler gets the rest of the timeout. */
const KEY_WAIT_SHARE = 0.5;

const BY_NAME = { by: 'name' } as const;

/** The body was not encoded, so it was not sent to any node. */
function isBodyError(error: unknown): boolean {
  return (
    error instanceof ClusterError &&
    (error.code === 'CLUSTER_VALUE_INVALID' || error.code === 'CLUSTER_VALUE_TOO_LARGE')
  );
}

function nodeNamed(bus: MessageBus, name: string): NodeInfo {
  const node = bus.node(name);
  if (node === undefined)
    throw new ClusterError('CLUSTER_NODE_UNKNOWN', `no live node is named ${name}; Cluster.nodes lists them`);
  return node;
}
