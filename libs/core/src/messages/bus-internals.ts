/** What the node and the adapters need of the bus, beyond the calls of an application. */
import { Inject, Injectable } from '@nestjs/common';
import { ClusterError } from '@nest-cluster/protocol';
import { setInstanceCheck } from '../codecs/body.js';
import { AwaitedWrites } from '../channels/bus/awaited-writes.js';
import { EphemeralEntries } from '../channels/ephemeral/ephemeral-entries.js';
import { TopicHandlers } from '../channels/bus/topic-handlers.js';
import type { MessageBus } from '../channels/bus/message-bus.js';
import { isHousekeeping } from '../channels/bus/own-topics.js';
import type { EventDispatcher } from '../node/events/event-dispatcher.js';
import type { MainLeadership } from '../leadership/main-leadership.js';
import { OWN_EVENTS, OWN_LEADERSHIP, RUNTIME } from '../node/tokens.js';
import { NODE_RUNTIME, type Runtime } from '../support/runtime.js';
import { refuseExcludedFields } from '../host/transformer/excluded-fields.js';
import { LoopBudget } from '../support/loop-budget.js';
import { MessagesMissedEvent, type ClusterMessage } from './cluster-message.js';
import { Groups } from './groups.js';
import { FailingCalls } from '../node/warnings/failing-calls.js';
import { ClusterWarnings } from '../node/warnings/warnings.js';
import { LeaderWait } from './leader-wait.js';
import { messageSubscription, type MessageHandlerOptions } from './message.decorators.js';
import { ObservedTopics } from './observed-topics.js';
import { PeerWait } from './peer-wait.js';
import { requestLeader, type LeaderAsk } from './request-leader.js';
import { topicHandler } from './topic-handler.js';
import { tracedCall } from './traced-message.js';
import { SharedLimits } from '../node/warnings/shared-limits.js';
import { TextLogger } from '../telemetry/text-logger.js';
import { LocalNode } from '../node/local-node.js';
import type { NodeLeadership } from '../leadership/node-leadership.js';
import { MessageGate } from './message-gate.js';

@Injectable()
export class BusInternals {
  readonly turn: LoopBudget;
  private readonly logger = new TextLogger('ClusterBus');
  readonly handlers: TopicHandlers;
  readonly writes = new AwaitedWrites();
  readonly gate = new MessageGate();
  readonly observed: ObservedTopics;
  readonly inGroups: Groups;
  private readonly leaderWait: LeaderWait;
  readonly peerWait: PeerWait;
  private leaderRequests: FailingCalls | undefined;
  private nodeRequests: FailingCalls | undefined;

  constructor(
    @Inject(OWN_EVENTS) readonly events: EventDispatcher,
    @Inject(OWN_LEADERSHIP) readonly leadership: MainLeadership,
    @Inject(EphemeralEntries) entries: EphemeralEntries,
    @Inject(ClusterWarnings) private readonly warnings: ClusterWarnings,
    @Inject(SharedLimits) limits: SharedLimits,
    @Inject(LocalNode) readonly node: LocalNode,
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

  /** Like `ClusterBus.publish` to the other nodes. In a flood, the messages of a millisecond share a packet, which costs more than they do. */
  publishGathered(topic: string, body: unknown): void {
    const bus = this.bus();
    tracedCall('publish', topic, () => bus.publish(topic, body, false, true));
  }

  /** Like `ClusterBus.handle`, for an adapter with its own wildcards. Without a glob, it handles only the topic itself. */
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

  /** True while this live node is in its bootstrap hooks. */
  isStarting(name: string): boolean {
    const node = this.bus().node(name);
    return node !== undefined && this.bus().isStarting(node);
  }

  /** A request to the leader of this election. */
  requestLeader(leadership: NodeLeadership, ask: LeaderAsk, body: unknown): Promise<unknown> {
    const search = {
      leadership,
      wait: this.leaderWait,
      isHopeless: () => this.leadership.isLeavingWithoutLeader,
    };
    this.leaderRequests ??= new FailingCalls('requests to the leader', this.warnings, this.runtime);
    return this.leaderRequests.watch(requestLeader(() => this.busAgain(), search, ask, body, this.runtime));
  }

  /** For a request that began while this node was in the cluster, and waits for a node that accepts it (N6). */
  busAgain(): MessageBus {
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

  bus(): MessageBus {
    return this.node.started().data.bus;
  }

  /** The cluster's own requests, such as those for the clocks, fail whenever a node vanishes. */
  watchRequest(topic: string, answer: Promise<unknown>): Promise<unknown> {
    if (isHousekeeping(topic)) return answer;
    this.nodeRequests ??= new FailingCalls('requests by name or key', this.warnings, this.runtime);
    return this.nodeRequests.watch(answer);
  }
}
