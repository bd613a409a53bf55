/**
 * The message bus of one incarnation of this node (T1): messages and requests between applications, over the
 * links of the data plane (B1 to B5). Combines outgoing messages (outbox.ts), pending requests (pending-requests.ts)
 * and incoming messages (inbox.ts). Messages of this node to itself take the same path without a link.
 */
import { ClusterError, type Incarnation, type NodeEvent, type NodeInfo } from '@nest-cluster/protocol';
import type { Runtime } from '../../support/runtime.js';
import { encodeBody } from '../../codecs/body.js';
import { joinParts, type EncodedParts } from '../../codecs/value-encoder.js';
import { readBusFrame } from '../../codecs/bus-reader.js';
import { StoreValue } from '../../codecs/store-value.js';
import type { BusMessage, BusMessageOf, RequestRoute } from '../../codecs/bus-format.js';
import type { Channel, ChannelListener, Links } from '../links.js';
import { FrameAudience, ONE_NODE, type AddressedMessage, type Audience } from './audience.js';
import type { AwaitedWrites } from './awaited-writes.js';
import { FormerLeaders } from './former-leaders.js';
import { HeldMessages } from './held-messages.js';
import { ReturningNodes } from './returning-nodes.js';
import type { EarlyMessages } from './early-messages.js';
import { Inbox, failureOf } from './inbox.js';
import { followsWrites, Outbox } from './outbox.js';
import { Publications } from './publications.js';
import { Received } from './received.js';
import { PendingRequests, type Ask } from './pending-requests.js';
import { STREAM_TOPIC, type StreamCaller } from './stream-writer.js';
import { TopicCounts, type BusCounters } from './topic-counts.js';
import { RequestRefusal, type HandlerWatcher, type TopicHandlers } from './topic-handlers.js';
import { AUDIENCE_TOPIC, isHousekeeping, LEAVING_TOPIC, STARTING_TOPIC, WRITES_TOPIC } from './own-topics.js';

export interface MessageBusConfig {
  readonly self: NodeInfo;
  readonly links: Pick<Links, 'channel'>;
  readonly handlers: TopicHandlers;
  readonly writes: AwaitedWrites;
  readonly bodyBytesMax: number;
  readonly traceparent: () => string;
  readonly runtime: Runtime;
  /** Called for each message to all nodes, by a backend that finds lost messages itself. */
  readonly published?: (topic: string) => void;
  /** Set on an engine. Returns the `delayMs` of its `pubSub`. */
  readonly readDelayMs?: () => number;
}

export class MessageBus {
  /** Set until this node has met the running nodes. */
  early: EarlyMessages | undefined;
  /** Undefined in a mesh, which soon reports a dead node, and tells it from a blocked one. */
  readonly formerLeaders: FormerLeaders | undefined;
  readonly publications: Publications;
  private readonly outbox: Outbox;
  private readonly inbox: Inbox;
  private readonly requests: PendingRequests;
  private readonly held: HeldMessages;
  private readonly returning: ReturningNodes | undefined;
  private readonly counts = new TopicCounts();
  /** Other live nodes, by name. */
  private readonly up = new Map<string, NodeInfo>();
  private readonly linked = new Map<Incarnation, NodeInfo>();
  /** Messages of this node to itself. */
  private own: BusMessage[] = [];
  private isOver = false;
  /** The serial of the last message that this node has published. */
  private serial = 0;
  private readonly watcher: HandlerWatcher = {
    changed: () => this.outbox.changed(),
    removed: (handler) => {
      this.publications.noteRemoval(handler);
      this.inbox.removed(handler);
    },
  };

  constructor(private readonly config: MessageBusConfig) {
    const { self, links, handlers, writes, runtime } = config;
    const dropped = (topic: string) => this.counts.dropped(topic);
    this.publications = new Publications(self.incarnation, handlers);
    const channel = links.channel('bus', this.channelListener());
    const sending: Channel = {
      // An engine publishes a frame for several nodes to all, also to those that will get the early messages when this node meets them.
      send: (to, frame) => channel.send(to, this.early?.size ? frame.subarray() : frame),
      backlog: (to) => channel.backlog(to),
      protocol: (peer) => channel.protocol(peer),
    };
    this.outbox = new Outbox(sending, runtime, handlers, dropped, writes);
    this.held = new HeldMessages(
      writes,
      {
        deliver: (from, message) => this.dispatch(from, message, runtime.mono()),
        overtook: (from, count) => this.noteMissed(from, '*', count),
      },
      runtime,
    );
    if (config.published === undefined)
      this.returning = new ReturningNodes(
        self,
        (to, count) => this.reportMissed(to, '*', count),
        runtime.wall,
      );
    this.requests = new PendingRequests(runtime, (to, id) => this.send(to, { type: 'abort', id }));
    if (config.readDelayMs !== undefined)
      this.formerLeaders = new FormerLeaders(this, this.requests, runtime, config.readDelayMs);
    this.inbox = new Inbox({
      answer: (to, id, result) => this.answer(to, id, result),
      fail: (to, id, failure) => this.send(to, { type: 'failure', id, failure }),
      dropped,
      busy: () => handlers.listener.busy?.(),
      missed: handlers.listener.missed,
    });
    handlers.watchers.add(this.watcher);
  }

  get self(): NodeInfo {
    return this.config.self;
  }

  /** This node, or another live one. */
  node(name: string): NodeInfo | undefined {
    return name === this.self.name ? this.self : this.up.get(name);
  }

  /** This node and all other live ones. */
  nodes(): readonly NodeInfo[] {
    return [this.self, ...this.up.values()];
  }

  /** Live nodes that handle the topic. */
  whoHandles(topic: string): readonly NodeInfo[] {
    return this.nodes().filter(({ incarnation }) => this.config.handlers.isHandledBy(incarnation, topic));
  }

  /** Like `whoHandles`, but nodes with only a pattern count if no node has a handler of the topic itself. */
  whoAnswers(topic: string): readonly NodeInfo[] {
    const named = this.nodes().filter(({ incarnation }) =>
      this.config.handlers.isNamedBy(incarnation, topic),
    );
    return named.length > 0 ? named : this.whoHandles(topic);
  }

  /** Takes the events of the control plane, in order. */
  event(event: NodeEvent): void {
    if (event.type !== 'nodeUp' && event.type !== 'nodeDown') return;
    const { node } = event;
    if (node.incarnation === this.self.incarnation) return;
    if (event.type === 'nodeUp') {
      this.up.set(node.name, node);
      this.outbox.up(node);
      for (const message of this.early?.takeFor(node) ?? []) this.send(node.incarnation, message);
      return this.returning?.takeEvent(event);
    }
    this.returning?.takeEvent(event);
    if (this.up.get(node.name)?.incarnation === node.incarnation) this.up.delete(node.name);
    this.outbox.down(node.incarnation);
    this.lost(node.incarnation, event.reason === 'left' ? 'the node left' : 'the node is down');
    this.inbox.gone(node.incarnation);
  }

  publish(topic: string, body: unknown, toSelf: boolean, mayWait = false): void {
    const message = this.message(topic, body, { to: toSelf ? 'all' : 'others', serial: ++this.serial });
    this.counts.sent(topic);
    this.early?.keep(message);
    this.outbox.publish(message, mayWait);
    this.config.published?.(topic);
    this.returning?.countMessage(topic);
    if (toSelf && this.config.handlers.of(topic).length > 0) this.send(this.self.incarnation, message);
  }

  /** Tells a node that it has not got so many messages. */
  reportMissed(to: Incarnation, topic: string, count: number): void {
    this.send(to, { type: 'missed', topic, count });
  }

  /** Sends the messages that wait for others, before this node leaves. */
  stopGathering(): void {
    this.outbox.stopGathering();
  }

  /** Sends to one node. Drops the message if its queue is full. */
  post(to: NodeInfo, topic: string, body: unknown): void {
    const message = this.message(topic, body, ONE_NODE);
    this.counts.sent(topic);
    this.send(to.incarnation, message);
  }

  /** Sends to a node that is not known to be up, if this one has yet to meet the running nodes. */
  postEarly(name: string, topic: string, body: unknown): void {
    this.early?.keep(this.message(topic, body, ONE_NODE), name);
  }

  /** For a request that is sent later, because its caller may change the body meanwhile. Throws for one that cannot be sent. */
  copyBody(body: unknown): unknown {
    return new StoreValue(joinParts(this.encode(body))).copy();
  }

  /** Rejects with the error codes of B2. */
  request(ask: Ask, body: unknown, route: RequestRoute): Promise<unknown> {
    const { to, topic } = ask;
    if (this.requests.isFull) this.config.handlers.listener.busy?.();
    return this.requests.add(ask, (id) => {
      if (this.node(to.name)?.incarnation !== to.incarnation)
        throw new ClusterError('CLUSTER_NODE_UNKNOWN', `${to.name} is no longer up; ${topic} did not run`);
      const isSent = this.send(to.incarnation, {
        type: 'request',
        id,
        topic,
        route,
        traceparent: this.config.traceparent(),
        body: this.encode(body),
      });
      if (!isSent)
        throw new ClusterError(
          'CLUSTER_BUSY',
          `${to.name} does not read the data that this node sends; ${topic} did not run`,
        );
      this.counts.sent(topic);
    });
  }

  /** The messages that this node has accepted, and the requests that it has sent, until they have ended. */
  unfinished(): readonly { readonly topic: string; readonly isStream?: boolean }[] {
    return [...this.held.unfinished(), ...this.inbox.unfinished(), ...this.requests.unanswered()];
  }

  isLeaving({ incarnation }: NodeInfo): boolean {
    return this.config.handlers.isNamedBy(incarnation, LEAVING_TOPIC);
  }

  isStarting({ incarnation }: NodeInfo): boolean {
    return this.config.handlers.isNamedBy(incarnation, STARTING_TOPIC);
  }

  /** These nodes without those that are starting, unless all are; then without those that are leaving, unless all are. */
  fittest(nodes: readonly NodeInfo[]): readonly NodeInfo[] {
    const started = preferring(nodes, (node) => !this.isStarting(node));
    return preferring(started, (node) => !this.isLeaving(node));
  }

  counters(): BusCounters {
    return { topics: this.counts.all(), requestSeconds: this.requests.durations() };
  }

  /** Rejects the pending requests of this node, because their answers can no longer arrive. */
  leaving(): void {
    this.requests.end(
      new ClusterError('CLUSTER_STOPPED', 'this node leaves the cluster; the request may have run'),
    );
  }

  /** Settles all pending requests, and aborts the handlers. */
  end(why: string): void {
    this.isOver = true;
    this.stopGathering();
    this.own = [];
    const stopped = new ClusterError('CLUSTER_STOPPED', why);
    this.config.handlers.watchers.delete(this.watcher);
    this.held.end();
    this.inbox.end(stopped);
    this.requests.end(stopped);
  }

  private channelListener(): ChannelListener {
    return {
      opened: (peer) => {
        this.linked.set(peer.incarnation, peer);
        this.outbox.linked(peer);
        this.returning?.linked(peer);
      },
      closed: (incarnation) => {
        this.linked.delete(incarnation);
        this.outbox.unlinked(incarnation);
        this.returning?.unlinked(incarnation);
        this.lost(incarnation, 'the connection broke');
      },
      frame: (incarnation, frame) => {
        const from = this.linked.get(incarnation);
        if (from === undefined) return false;
        const arrivedAt = this.config.runtime.mono();
        const audience = new FrameAudience();
        return readBusFrame(frame, (message) => {
          if (message.type !== 'message') return this.arrive(from, message, arrivedAt);
          if (message.topic === AUDIENCE_TOPIC) return audience.readMark(message);
          const { type, topic, traceparent, body } = message;
          const addressed: AddressedMessage = isHousekeeping(topic)
            ? message
            : { type, topic, traceparent, body, audience: audience.advance() };
          this.arrive(from, addressed, arrivedAt);
        });
      },
      drained: (incarnation) => this.outbox.drained(incarnation),
    };
  }

  private arrive(from: NodeInfo, message: BusMessage, arrivedAt: number): void {
    if (this.isOver) return;
    if (message.type === 'message' && message.topic === WRITES_TOPIC)
      this.held.takeMark(from, joinParts(message.body));
    else if (this.held.isBehind(from.incarnation) && this.mustWait(message))
      this.held.add(from.incarnation, message);
    else this.dispatch(from, message, arrivedAt);
  }

  private mustWait(message: BusMessage): boolean {
    if (message.type === 'message' && this.config.handlers.of(message.topic).length === 0) return false;
    if (message.type !== 'answer' && message.type !== 'failure') return followsWrites(message);
    const topic = this.requests.topicOf(message.id);
    return topic !== undefined && !isHousekeeping(topic);
  }

  private dispatch(from: NodeInfo, message: BusMessage, arrivedAt: number): void {
    if (this.isOver) return;
    const { incarnation } = from;
    switch (message.type) {
      case 'message':
        return this.receive(from, message);
      case 'request':
        return message.topic === STREAM_TOPIC
          ? this.takePart(incarnation, message)
          : this.serve(from, message);
      case 'answer':
        return this.requests.answered(incarnation, message.id, joinParts(message.body), arrivedAt);
      case 'failure':
        return this.requests.failed(incarnation, message.id, message.failure);
      case 'abort':
        return this.inbox.abort(incarnation, message.id);
      case 'missed':
        return this.noteMissed(from, message.topic, message.count);
    }
  }

  /** Reports lost messages if a handler could have got them. The sender does not know the topics of a node that was down. */
  noteMissed(from: NodeInfo, topic: string, count: number): void {
    const { handlers } = this.config;
    const isWanted = topic === '*' ? !handlers.topics.every(isHousekeeping) : handlers.of(topic).length > 0;
    if (isWanted) handlers.listener.missed(topic, from, count);
  }

  private receive(from: NodeInfo, { topic, traceparent, body, audience }: AddressedMessage): void {
    if (audience) this.publications.noteArrival(from.incarnation, audience);
    const handlers = this.config.handlers.of(topic);
    if (handlers.length > 0) this.counts.received(topic);
    const text = joinParts(body);
    for (const handler of handlers)
      this.inbox.take(handler, new Received(from, topic, undefined, text, traceparent, audience));
  }

  private serve(from: NodeInfo, { id, topic, route, traceparent, body }: BusMessageOf<'request'>): void {
    if (route.by !== 'name' && !isHousekeeping(topic) && this.isTooEarly(from)) {
      // After these refusals, senders of all versions try again or ask another node.
      const code = route.by === 'leader' ? 'CLUSTER_NOT_LEADER' : 'CLUSTER_NO_HANDLER';
      const failure = failureOf(
        new RequestRefusal(code, 'its bootstrap hooks have not ended; it did not run'),
      );
      return void this.send(from.incarnation, { type: 'failure', id, failure });
    }
    const [handler, second] = this.config.handlers.closestTo(topic);
    if (handler !== undefined && second === undefined) {
      this.counts.received(topic);
      const request = { id, route, caller: () => this.callerOf(from, id) };
      this.inbox.take(handler, new Received(from, topic, request, joinParts(body), traceparent));
      return;
    }
    const reason =
      handler === undefined
        ? 'no method there has @OnClusterMessage() for it'
        : 'several methods handle it, so there is no single answer';
    const failure = failureOf(new RequestRefusal('CLUSTER_NO_HANDLER', reason));
    this.send(from.incarnation, { type: 'failure', id, failure });
  }

  /**
   * A starting node takes no routed work (N10), unless a hook may be waiting for it: the sender is in its hooks too, or it works on a
   * request of this node. Otherwise nodes that start together would wait for each other.
   */
  private isTooEarly(from: NodeInfo): boolean {
    if (!this.isStarting(this.self) || this.isStarting(from)) return false;
    return !this.requests
      .unanswered()
      .some(({ to, topic }) => to.incarnation === from.incarnation && !isHousekeeping(topic));
  }

  private takePart(from: Incarnation, { id, body }: BusMessageOf<'request'>): void {
    const list = new StoreValue(joinParts(body)).copy();
    const [request, ...values] = Array.isArray(list) ? (list as unknown[]) : [];
    const take = typeof request === 'number' ? this.requests.streamed(from, request) : undefined;
    if (take !== undefined)
      return take({ values, read: () => this.isOver || this.answer(from, id, undefined) });
    const failure = failureOf(new Error('the answer is a stream; read it with ClusterBus.stream()'));
    this.send(from, { type: 'failure', id, failure });
  }

  private callerOf(to: NodeInfo, request: number): StreamCaller {
    const topic = STREAM_TOPIC;
    return {
      encode: (values) => joinParts(this.encode([request, ...values])),
      send: (body, signal) => {
        let isSent = false;
        const read = this.requests.add({ to, topic, timeoutMs: Infinity, signal }, (id) => {
          isSent = this.send(to.incarnation, {
            type: 'request',
            id,
            topic,
            route: { by: 'name' },
            traceparent: '',
            body,
          });
        });
        if (isSent) return read;
        read.catch(() => undefined);
        throw new ClusterError('CLUSTER_BUSY', `too much data waits for ${to.name}`);
      },
      fail: (error) => {
        if (!this.isOver)
          this.send(to.incarnation, { type: 'failure', id: request, failure: failureOf(error) });
      },
    };
  }

  private answer(to: Incarnation, id: number, result: unknown): void {
    let body: EncodedParts;
    try {
      body = this.encode(result);
    } catch (error) {
      return void this.send(to, { type: 'failure', id, failure: failureOf(error) });
    }
    if (this.send(to, { type: 'answer', id, body })) return;
    const error = new Error('it ran, and its answer was dropped, because this node does not read');
    this.send(to, { type: 'failure', id, failure: failureOf(error) });
  }

  private message(topic: string, body: unknown, audience: Audience): AddressedMessage {
    return {
      type: 'message',
      topic,
      traceparent: this.config.traceparent(),
      body: this.encode(body),
      audience: isHousekeeping(topic) ? undefined : audience,
    };
  }

  private encode(body: unknown): EncodedParts {
    return encodeBody(body, this.config.bodyBytesMax);
  }

  /** Returns false if the queue of that node is full. */
  private send(to: Incarnation, message: BusMessage): boolean {
    if (to !== this.self.incarnation) return this.outbox.send(to, message);
    // In a later turn of the event loop: otherwise a handler that sends to itself would block everything
    // else.
    if (this.own.length === 0) this.config.runtime.soon(() => this.receiveOwn());
    this.own.push(message);
    return true;
  }

  private receiveOwn(): void {
    const { own } = this;
    this.own = [];
    const arrivedAt = this.config.runtime.mono();
    for (const message of own) this.dispatch(this.self, message, arrivedAt);
  }

  private lost(incarnation: Incarnation, why: string): void {
    // A held request has not run, and no answer could reach its caller.
    this.held.unlink(incarnation, (from, message) => {
      if (message.type !== 'request' || message.topic === STREAM_TOPIC)
        this.dispatch(from, message, this.config.runtime.mono());
    });
    this.requests.lost({ incarnation }, why);
    this.inbox.lost(incarnation, why);
  }
}

function preferring(nodes: readonly NodeInfo[], isFit: (node: NodeInfo) => boolean): readonly NodeInfo[] {
  const fit = nodes.filter(isFit);
  return fit.length > 0 ? fit : nodes;
}
