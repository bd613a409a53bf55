/**
 * Carries the events of `@nestjs/event-emitter` to the methods with `@OnEveryNode()` on other nodes (B10). Each pattern of such a
 * method is a topic, so a node sends just the events that another one has announced, whatever listeners it has itself.
 */
import { Inject, Injectable } from '@nestjs/common';
import { bySeniority, ClusterError, type NodeInfo } from '@nest-cluster/protocol';
import { EVENTS, STARTING_TOPIC } from '../channels/bus/own-topics.js';
import { withBuffers } from '../channels/bus/plain-body.js';
import { isObject, messageOf } from '../support/unknown-value.js';
import { runShared } from '../methods/call-origin.js';
import { HandlerExplorer, type HandlerEnds, type HandlerTarget } from '../node/events/handler.explorer.js';
import { ApplicationFilters } from '../host/application-filters.js';
import { callMethod, declarationOf } from '../methods/methods.js';
import { TextLogger } from '../telemetry/text-logger.js';
import { OWN_BUS, OWN_LEADERSHIP } from '../node/tokens.js';
import { checkTopic } from './arguments.js';
import type { ClusterBus } from './cluster-bus.js';
import { EmitterTap, type Emitter } from './emitter-tap.js';
import { describeBuiltIn } from './built-in-values.js';
import { CallCodec, type Encoded } from './call-codec.js';
import { listParameterClasses } from './declared-classes.js';
import { EventListeners, type ListenerOptions } from './event-listeners.js';
import { topicHandler } from './topic-handler.js';
import { tracedCall } from './traced-message.js';
import { listLocalEvents } from '../host/handler-metadata.js';
import { findLocalEmitter } from '../host/event-loader.js';
import type { NodeLeadership } from '../leadership/node-leadership.js';

/** As with `emit()`, a call does not wait for the one before. */
const CONCURRENCY = 10_000;
/** A pattern whose events cannot be sent is logged once in this time, in milliseconds. */
const LOG_MS = 60_000;
/** Deeper arguments are left to the codec, which ends a circular reference. */
const LEVELS_MAX = 32;
/** The kinds of objects whose data is in their fields or items. */
const COPIED_KINDS: ReadonlySet<string> = new Set(['Object', 'Error', 'Array', 'Map', 'Set', 'Date']);

/** The arguments of one `@OnEvent()`. */
interface EventSubscription {
  readonly event: unknown;
  readonly options?: ListenerOptions;
}

@Injectable()
export class SharedEvents {
  private readonly logger = new TextLogger('ClusterBus');
  private readonly taps: EmitterTap[] = [];
  /** By topic. */
  private readonly listeners = new Map<string, EventListeners>();
  /** The patterns that are sent, each with the time of its last error in the log. */
  private patterns = new Map<string, number>();
  /** The younger nodes that have been told of the gap at their start. */
  private readonly told = new WeakSet<NodeInfo>();
  /** Made at the first event with an instance, because it loads class-transformer. */
  private codec: CallCodec | undefined;

  constructor(
    @Inject(OWN_BUS) private readonly bus: ClusterBus,
    @Inject(OWN_LEADERSHIP) private readonly leadership: NodeLeadership,
    @Inject(ApplicationFilters) private readonly filters: ApplicationFilters,
    @Inject(HandlerExplorer) explorer: HandlerExplorer,
  ) {
    explorer.inspect({ instance: (instance) => this.findEmitter(instance) });
    explorer.register('everyNode', (_subscription, label, _handle, target) => this.connect(label, target));
    const changed = (): void => {
      this.updatePatterns();
      this.reportStarts();
    };
    bus.internals.handlers.watchers.add({ changed, removed: () => undefined });
    bus.internals.node.register('shared events', {
      event: ({ type }) => type === 'nodeUp' && this.reportStarts(),
    });
  }

  private findEmitter(instance: object): void {
    const emitter = findLocalEmitter(instance);
    if (emitter === undefined) return;
    const tap = new EmitterTap(emitter as Emitter, (pattern, args) => this.sendEvent(pattern, args));
    this.taps.push(tap);
    tap.watchPatterns([...this.patterns.keys()]);
  }

  private connect(label: string, { instance, method }: HandlerTarget): HandlerEnds {
    const { bus } = this;
    const name = declarationOf(method)?.name ?? '';
    const ends = this.readSubscriptions(label, method).map(({ event, options = {} }) => {
      const topic = EVENTS + this.namePattern(event);
      checkTopic(topic);
      const listeners = this.listeners.getOrInsertComputed(
        topic,
        () =>
          new EventListeners(topic, bus.internals.handlers, (body, methods) =>
            this.decodeArguments(body, methods),
          ),
      );
      const call = bus.internals.gate.guard(({ body }) => {
        const args = listeners.readArguments(body);
        return args && runShared(() => callMethod(instance, name, args));
      });
      const subscription = { type: 'message', topic, concurrency: CONCURRENCY } as const;
      const handler = topicHandler(subscription, this.leadership, label, call, bus.internals.events);
      return listeners.add({ method, options, handler });
    });
    this.updatePatterns();
    return { withModule: () => undefined, withServers: () => ends.forEach((end) => end()) };
  }

  private readSubscriptions(label: string, method: object): EventSubscription[] {
    const subscriptions = listLocalEvents(method) as EventSubscription[];
    if (subscriptions.length === 0) throw invalid(`${label} has @OnEveryNode(), but no @OnEvent(); add that`);
    if (subscriptions.flatMap(({ event }) => event).some((part) => typeof part === 'symbol'))
      throw invalid(`${label} listens to a symbol, which no other node knows; name the event by a string`);
    return subscriptions;
  }

  private namePattern(event: unknown): string {
    return Array.isArray(event) ? (this.taps[0]?.nameOf(event) ?? event.join('.')) : String(event);
  }

  /** Its own patterns count too, because a node that has just started has not heard those of the others yet. */
  private updatePatterns(): void {
    if (this.taps.length === 0) return;
    const { handlers } = this.bus.internals;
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
    const data = this.bus.internals.node.running?.data;
    if (this.taps.length === 0 || !data?.isMember) return;
    const { bus } = data;
    const { handlers } = this.bus.internals;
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
    const { node, runtime, events } = this.bus.internals;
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

  /** Most events are plain data, which the bus copies anyway. */
  private encodeArguments(args: unknown[]): unknown {
    if (!hasInstance(args)) return args;
    const encoded = (this.codec ??= new CallCodec()).encode(args);
    return encoded.instances.length > 0 ? encoded : encoded.result;
  }

  private decodeArguments(body: object, methods: readonly object[]): unknown {
    if (!('instances' in body)) return withBuffers(body);
    return (this.codec ??= new CallCodec()).decode(body as Encoded, {
      parameters: listParameterClasses(methods),
      listErrors: () => this.filters.list().flatMap(({ catches }) => catches),
    });
  }
}

/** The bus itself refuses what neither it nor the codec can send, such as a promise, and names its place. */
function hasInstance(value: unknown, level = 0): boolean {
  if (!isObject(value)) return false;
  const name = Reflect.getPrototypeOf(value)?.constructor?.name ?? 'Object';
  if (name === 'Date' || name === 'Buffer') return false;
  if (level >= LEVELS_MAX) return true;
  const isInside = (item: unknown): boolean => hasInstance(item, level + 1);
  if (name === 'Object' || name === 'Array') return 'toJSON' in value || Object.values(value).some(isInside);
  if (name === 'Map' || name === 'Set') return [...(value as Iterable<unknown>)].some(isInside);
  const kind = Object.prototype.toString.call(value).slice(8, -1);
  return (
    'toJSON' in value ||
    describeBuiltIn(value) !== undefined ||
    (COPIED_KINDS.has(kind) && !('then' in value))
  );
}

function invalid(problem: string): ClusterError {
  return new ClusterError('CLUSTER_HANDLER_INVALID', problem);
}
