/**
 * Messages between the applications of a cluster (B1 to B7). Outgoing messages are sent at the end of the
 * turn. Incoming ones are passed to methods with `@OnClusterMessage()`.
 */
import { Inject, Injectable } from '@nestjs/common';
import type { Observable } from 'rxjs';
import { ClusterError, type NodeInfo } from '@nest-cluster/protocol';
import {
  setInstanceCheck,
  AwaitedWrites,
  EphemeralEntries,
  readStream,
  TopicHandlers,
  type BusCounters,
  type MessageBus,
  type TakePart,
  isHousekeeping,
} from '../../planes/index.js';
import { asError } from '../../ports/unknown-value.js';
import type { EventDispatcher } from '../events/event-dispatcher.js';
import type { MainLeadership } from '../leadership/main-leadership.js';
import { OWN_EVENTS, OWN_LEADERSHIP, RUNTIME } from '../tokens.js';
import { NODE_RUNTIME, type Runtime } from '../../ports/runtime.js';
import { refuseExcludedFields } from '../transformer/excluded-fields.js';
import { LoopBudget } from '../loop-budget.js';
import {
  checkHandler,
  checkNodeName,
  checkOptions,
  checkTopic,
  requestLimits,
  type RequestLimits,
  type RequestOptions,
} from './arguments.js';
import { MessagesMissedEvent, type ClusterMessage } from './cluster-message.js';
import { Groups, type GroupMember } from './groups.js';
import { FailingCalls } from '../warnings/failing-calls.js';
import { ClusterWarnings } from '../warnings/warnings.js';
import { LeaderWait } from './leader-wait.js';
import { messageSubscription, type MessageHandlerOptions } from './message.decorators.js';
import { ObservedTopics, type ObservedMessage } from './observed-topics.js';
import { PeerWait } from './peer-wait.js';
import { requestByKey } from './request-key.js';
import { requestLeader, type LeaderAsk } from './request-leader.js';
import { RunningBuses } from './running-buses.js';
import { KeyTarget, LEADER, type RequestTarget } from './targets.js';
import { topicHandler } from './topic-handler.js';
import { tracedCall } from './traced-message.js';
import type { AnswerOf, BodyAndOptions, BodyOf, ReturnOf, TopicOf } from './topics.js';
import { flagOption } from '../options/call-options.js';
import { SharedLimits } from '../warnings/shared-limits.js';
import { TextLogger } from '../text-logger.js';
import { LocalNode } from '../node/local-node.js';
import type { NodeLeadership } from '../leadership/node-leadership.js';
import { MessageGate } from './message-gate.js';
import type { WithDurations } from '../../ports/duration-options.js';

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
  /** @internal */
  readonly turn: LoopBudget;
  private readonly logger = new TextLogger('ClusterBus');
  /** @internal */
  readonly handlers: TopicHandlers;

  /** @internal */
  readonly writes = new AwaitedWrites();
  /** @internal */
  readonly gate = new MessageGate();

  /** @internal */
  readonly observed: ObservedTopics;

  private readonly inGroups: Groups;
  private readonly leaderWait: LeaderWait;
  private readonly peerWait: PeerWait;
  @Inject(ClusterWarnings) private readonly warnings!: ClusterWarnings;
  private leaderRequests: FailingCalls | undefined;
  private nodeRequests: FailingCalls | undefined;

  constructor(
    /** @internal */
    @Inject(OWN_EVENTS) readonly events: EventDispatcher,
    @Inject(OWN_LEADERSHIP) private readonly leadership: MainLeadership,
    @Inject(EphemeralEntries) entries: EphemeralEntries,
    @Inject(SharedLimits) limits: SharedLimits,
    /** @internal */
    @Inject(LocalNode) readonly node: LocalNode,
    /** @internal */
    @Inject(RUNTIME) readonly runtime: Runtime = NODE_RUNTIME,
  ) {
    setInstanceCheck(refuseExcludedFields);
    this.turn = new LoopBudget(runtime);
    this.handlers = new TopicHandlers(entries, {
      busy: () => limits.refused('messages'),
      missed: (topic, from, missed) =>
        events.emit(new MessagesMissedEvent(topic, from.name, missed, this.runtime.wall())),
      stalled: (node) => this.logger.warn(`${node.name} does not read: messages to it are dropped`),
      resumed: (node, dropped) => this.logger.log(`${node.name} reads again; it missed ${dropped} messages`),
    });
    this.writes.setCounter('ephemeral', entries.storeWrites);
    this.inGroups = new Groups(entries, events, runtime);
    this.observed = new ObservedTopics(this.handlers, (pattern, handle) =>
      topicHandler(messageSubscription(pattern), leadership, 'an observer', handle, events),
    );
    this.peerWait = new PeerWait(node, runtime, () => limits.refused('messages'));
    this.leaderWait = new LeaderWait(
      () => this.mayFindLeader(),
      runtime,
      () => limits.refused('messages'),
    );
  }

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
    const bus = this.bus();
    if (!this.node.isOpen && !isHousekeeping(topic)) this.gate.open();
    tracedCall('publish', topic, () => bus.publish(topic, body, flagOption('self', options?.self, true)));
  }

  /** @internal Like `publish` to the other nodes. In a flood, the messages of a millisecond share a packet, which costs more than they do. */
  publishGathered(topic: string, body: unknown): void {
    const bus = this.bus();
    tracedCall('publish', topic, () => bus.publish(topic, body, false, true));
  }

  /** Like `publish`, but only to the node with this name. Does nothing if it is not up. */
  send<Topic extends TopicOf<Topics>>(
    node: string,
    topic: Topic,
    ...[body]: BodyAndOptions<BodyOf<Topics, Topic>, never>
  ): void {
    checkNodeName(node);
    checkTopic(topic);
    const bus = this.bus();
    if (!this.node.isOpen && !isHousekeeping(topic)) this.gate.open();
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
      return this.turn.spend(answer as Promise<AnswerOf<Topics, Topic>>);
    } catch (error) {
      return this.turn.spend(Promise.reject(asError(error)));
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
      this.turn.run(async () => this.route(target, topic, body, { timeoutMs, signal }, take));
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
    return this.turn.run(async () => {
      checkTopic(topic);
      const limits = requestLimits(options);
      const mustWait = this.peerWait.isDue(topic);
      const sent = mustWait ? this.bus().copyBody(body) : body;
      const { timeoutMs, signal } = mustWait ? await this.peerWait.wait(topic, limits) : limits;
      const bus = this.bus();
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
    return this.handlers.add(topicHandler(subscription, this.leadership, 'a handler', handle, this.events));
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
    return this.observed.observe(pattern);
  }

  /** @internal Like `handle`, for an adapter with its own wildcards. Without a glob, it handles only the topic itself. */
  handleGlob(
    topic: string,
    glob: string | undefined,
    handler: (message: ClusterMessage) => unknown,
    options: MessageHandlerOptions,
  ): () => void {
    const subscription = messageSubscription(topic, options);
    // The errors of an adapter's requests have passed Nest's exception filters.
    const { failedRequest: _filtered, ...rest } = topicHandler(
      subscription,
      this.leadership,
      'a handler',
      handler,
      this.events,
    );
    return this.handlers.add({ ...rest, glob });
  }

  /** Names of the live nodes that handle the topic, including this one. */
  handlersOf(topic: TopicOf<Topics>): readonly string[] {
    return this.bus()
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
    return this.inGroups.join(group, metadata);
  }

  /** Members of a group on all live nodes, as this node sees them now, unordered. */
  members<Metadata = unknown>(group: string): readonly GroupMember<Metadata>[] {
    return this.inGroups.membersOf<Metadata>(group);
  }

  /** Names of all groups with members, unordered. */
  groups(): readonly string[] {
    return this.inGroups.names();
  }

  /** @internal */
  hasMember(group: string, member: string): boolean {
    return this.inGroups.has(group, member);
  }

  /** Reads the counters, for metrics. */
  counters(): BusCounters {
    return this.bus().counters();
  }

  /** @internal True while this live node is in its bootstrap hooks. */
  isStarting(name: string): boolean {
    const node = this.bus().node(name);
    return node !== undefined && this.bus().isStarting(node);
  }

  /** @internal A request to the leader of this election. */
  requestLeader(leadership: NodeLeadership, ask: LeaderAsk, body: unknown): Promise<unknown> {
    const search = {
      leadership,
      wait: this.leaderWait,
      isHopeless: () => this.leadership.isLeavingWithoutLeader,
    };
    this.leaderRequests ??= new FailingCalls('requests to the leader', this.warnings, this.runtime);
    return this.leaderRequests.watch(requestLeader(() => this.busAgain(), search, ask, body, this.runtime));
  }

  private route(
    target: RequestTarget,
    topic: string,
    body: unknown,
    limits: RequestLimits,
    take?: TakePart,
  ): Promise<unknown> {
    if (target === LEADER || !this.peerWait.isDue(topic))
      return this.routeNow(target, topic, body, limits, take);
    if (!(target instanceof KeyTarget)) checkNodeName(target);
    const isKnown = (): boolean => {
      const data = this.node.running?.data;
      return !data?.isMember || (typeof target === 'string' && data.bus.node(target) !== undefined);
    };
    // A later message of this topic would overtake even a wait that ends at once.
    if (this.peerWait.isEmpty && isKnown()) return this.routeNow(target, topic, body, limits, take);
    const sent = this.bus().copyBody(body);
    return this.peerWait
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
    const bus = this.bus();
    return tracedCall('request', topic, () => {
      if (target === LEADER)
        return this.requestLeader(this.leadership, { topic, timeoutMs, signal, take }, body);
      if (target instanceof KeyTarget)
        return this.watchRequest(
          topic,
          requestByKey(
            () => this.busAgain(),
            { key: target.key, topic, timeoutMs, signal, take },
            body,
            this.runtime,
          ),
        );
      checkNodeName(target);
      return this.watchRequest(
        topic,
        bus.request({ to: nodeNamed(bus, target), topic, timeoutMs, signal, take }, body, BY_NAME),
      );
    });
  }

  /** The cluster's own requests, such as those for the clocks, fail whenever a node vanishes. */
  private watchRequest(topic: string, answer: Promise<unknown>): Promise<unknown> {
    if (isHousekeeping(topic)) return answer;
    this.nodeRequests ??= new FailingCalls('requests by name or key', this.warnings, this.runtime);
    return this.nodeRequests.watch(answer);
  }

  /** For a request that began while this node was in the cluster, and waits for a node that accepts it (N6). */
  private busAgain(): MessageBus {
    try {
      return this.bus();
    } catch (cause) {
      const why = 'this node left the cluster before another node accepted the request; it did not run';
      throw new ClusterError('CLUSTER_STOPPED', why, { cause });
    }
  }

  /** True as well when this node leaves: its requests then fail. */
  private mayFindLeader(): boolean {
    const { leadership, node } = this;
    return (
      leadership.leader !== null || leadership.isLeavingWithoutLeader || node.running?.data.isMember !== true
    );
  }

  private bus(): MessageBus {
    return this.node.started().data.bus;
  }
}

/** @internal */
export const RUNNING_BUSES = new RunningBuses<ClusterBus>();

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
