/**
 * Carries the events of `@nestjs/event-emitter` to the methods with `@OnEveryNode()` on other nodes (B10). Each pattern of such a
 * method is a topic, so a node sends just the events that another one has announced, whatever listeners it has itself.
 */
import { Inject, Injectable } from '@nestjs/common';
import { bySeniority, ClusterError, type NodeInfo } from '@nest-cluster/protocol';
import { EVENTS, STARTING_TOPIC, withBuffers } from '../../planes/index.js';
import { isObject, messageOf } from '../../ports/unknown-value.js';
import { HandlerExplorer, type HandlerEnds, type HandlerTarget } from '../events/handler.explorer.js';
import type { Leadership } from '../leadership/leadership.js';
import { callMethod, declarationOf, metadataOf, peekProperty, prototypeOf } from '../methods.js';
import { TextLogger } from '../text-logger.js';
import { OWN_BUS, OWN_LEADERSHIP } from '../tokens.js';
import { checkTopic } from './arguments.js';
import type { ClusterBus } from './cluster-bus.js';
import type { ClusterMessage } from './cluster-message.js';
import { EmitterTap, type Emitter } from './emitter-tap.js';
import { ResultCodec, type Returned } from './forwarded-results.js';
import { topicHandler } from './topic-handler.js';
import { tracedCall } from './traced-message.js';

/** As with `emit()`, a call does not wait for the one before. */
const CONCURRENCY = 10_000;
/** A pattern whose events cannot be sent is logged once in this time, in milliseconds. */
const LOG_MS = 60_000;

@Injectable()
export class SharedEvents {
  private readonly logger = new TextLogger('ClusterBus');
  private readonly taps: EmitterTap[] = [];
  /** The patterns that are sent, each with the time of its last error in the log. */
  private patterns = new Map<string, number>();
  /** The younger nodes that have been told of the gap at their start. */
  private readonly told = new WeakSet<NodeInfo>();
  /** Made at the first event, because it loads class-transformer. */
  private codec: ResultCodec | undefined;

  constructor(
    @Inject(OWN_BUS) private readonly bus: ClusterBus,
    @Inject(OWN_LEADERSHIP) private readonly leadership: Leadership,
    @Inject(HandlerExplorer) explorer: HandlerExplorer,
  ) {
    explorer.inspect({ instance: (instance) => this.findEmitter(instance) });
    explorer.register('everyNode', (_subscription, label, _handle, target) => this.connect(label, target));
    const changed = (): void => {
      this.updatePatterns();
      this.reportStarts();
    };
    bus.handlers.watchers.add({ changed, removed: () => undefined });
    bus.node.register('shared events', { event: ({ type }) => type === 'nodeUp' && this.reportStarts() });
  }

  /** An application may have further emitters, which `@OnEvent()` does not listen to. */
  private findEmitter(instance: object): void {
    const emitter = 'loadEventListeners' in prototypeOf(instance) && peekProperty(instance, 'eventEmitter');
    if (!isObject(emitter) || !('emitAsync' in prototypeOf(emitter))) return;
    const tap = new EmitterTap(emitter as Emitter, (pattern, args) => this.sendEvent(pattern, args));
    this.taps.push(tap);
    tap.watchPatterns([...this.patterns.keys()]);
  }

  private connect(label: string, { instance, method }: HandlerTarget): HandlerEnds {
    const { bus } = this;
    const name = declarationOf(method)?.name ?? '';
    const call = bus.gate.guard(({ body, isRequest }: ClusterMessage) => {
      const args = isRequest ? undefined : this.decodeArguments(body);
      return Array.isArray(args) ? callMethod(instance, name, withBuffers(args)) : undefined;
    });
    const ends = this.readPatterns(label, method).map((pattern) => {
      const subscription = { type: 'message', topic: EVENTS + pattern, concurrency: CONCURRENCY } as const;
      checkTopic(subscription.topic);
      const handler = topicHandler(subscription, this.leadership, label, call, bus.events);
      return bus.handlers.add({ ...handler, glob: undefined });
    });
    this.updatePatterns();
    return { withModule: () => undefined, withServers: () => ends.forEach((end) => end()) };
  }

  private readPatterns(label: string, method: object): string[] {
    const listeners = [metadataOf(method, 'EVENT_LISTENER_METADATA') ?? []].flat() as { event: unknown }[];
    if (listeners.length === 0) throw invalid(`${label} has @OnEveryNode(), but no @OnEvent(); add that`);
    return listeners.map(({ event }) => {
      if ([event].flat().some((part) => typeof part === 'symbol'))
        throw invalid(`${label} listens to a symbol, which no other node knows; name the event by a string`);
      return Array.isArray(event) ? (this.taps[0]?.nameOf(event) ?? event.join('.')) : String(event);
    });
  }

  /** Its own patterns count too, because a node that has just started has not heard those of the others yet. */
  private updatePatterns(): void {
    if (this.taps.length === 0) return;
    const { handlers } = this.bus;
    const topics = [
      ...handlers.beginningWith(EVENTS),
      ...handlers.topics.filter((each) => each.startsWith(EVENTS)),
    ];
    const wanted = [...new Set(topics.map((topic) => topic.slice(EVENTS.length)))];
    if (wanted.length === this.patterns.size && wanted.every((each) => this.patterns.has(each))) return;
    this.patterns = new Map(wanted.map((each) => [each, this.patterns.get(each) ?? -Infinity]));
    for (const tap of this.taps) tap.watchPatterns(wanted);
  }

  /**
   * A starting node has loaded its state before this one could send it events (B10). Only the sender knows when that gap has ended. It
   * also waits for the bootstrap hooks, whose load could overwrite a reload. The count is 0, because no loss is known.
   */
  private reportStarts(): void {
    const data = this.bus.node.running?.data;
    if (this.taps.length === 0 || !data?.isMember) return;
    const { bus } = data;
    const { handlers } = this.bus;
    const topics = handlers.beginningWith(EVENTS);
    for (const node of bus.nodes()) {
      const handles = (topic: string): boolean => handlers.isNamedBy(node.incarnation, topic);
      if (handles(STARTING_TOPIC)) this.told.delete(node);
      else if (!this.told.has(node) && bySeniority(bus.self, node) < 0 && topics.some(handles)) {
        this.told.add(node);
        bus.reportMissed(node.incarnation, '*', 0);
      }
    }
  }

  /** Unlike `publish()`, this lets no messages in before the bootstrap hooks have ended, because an event has no reply (N10). */
  private sendEvent(pattern: string, args: unknown[]): void {
    const { node, runtime, events } = this.bus;
    const topic = EVENTS + pattern;
    try {
      tracedCall('publish', topic, () =>
        node.started().data.bus.publish(topic, this.encodeArguments(args), false),
      );
    } catch (error) {
      if (runtime.mono() >= (this.patterns.get(pattern) ?? -Infinity) + LOG_MS) {
        this.patterns.set(pattern, runtime.mono());
        this.logger.error(
          `an event for @OnEvent('${pattern}') has reached no other node: ${messageOf(error)}`,
        );
      }
      events.emitFailure(error, 'message', '@OnEveryNode()', pattern);
    }
  }

  /** A listener may pass an entity on to its clients, and Nest's serializer finds `@Exclude()` only by the class (N11). */
  private encodeArguments(args: unknown[]): unknown[] | Returned {
    const codec = (this.codec ??= new ResultCodec());
    const returned = codec.hasClasses ? codec.encode(args) : undefined;
    return returned?.instances.length ? returned : args;
  }

  private decodeArguments(body: unknown): unknown {
    const hasInstances = isObject(body) && 'instances' in body;
    return hasInstances ? (this.codec ??= new ResultCodec()).decode(body as Returned) : body;
  }
}

function invalid(problem: string): ClusterError {
  return new ClusterError('CLUSTER_HANDLER_INVALID', problem);
}
