/** Server of Nest's microservices on the cluster's bus. Each pattern is a topic. */
import { Inject, Injectable, Optional, type OnModuleDestroy } from '@nestjs/common';
import { Server, type CustomTransportStrategy, type MessageHandler } from '@nestjs/microservices';
import { ClusterBus, type ClusterMessage } from '@nest-cluster/core';
import {
  invalidOption,
  isUnset,
  literalGlob,
  noteUnknown,
  RequestRefusal,
  runtimeOf,
  TextLogger,
  topicMatcher,
  waitForOpen,
  TransientSet,
} from '@nest-cluster/core/internal';
import { finalize, type Observable } from 'rxjs';
import { streamedAnswer } from './answers.js';
import { ClusterContext } from './cluster-context.js';
import { patternIn, queueIn, topicOf, type Packet, type PatternTopics } from './packet.js';
import { globOf, type Wildcards } from './patterns.js';

/**
 * `@MessagePattern(pattern, CLUSTER_TRANSPORT)` only handles messages from the cluster, not from other
 * transports.
 */
export const CLUSTER_TRANSPORT = Symbol('nest-cluster');

/** Maximum number of concurrent requests per node and pattern. Further ones wait. */
const CONCURRENCY = 1_000;
/** Maximum time until other nodes know that this one handles no more patterns, in milliseconds. */
const CLOSE_MS = 1_000;

/** Maximum number of running events that were sent to only this node. Further ones are refused. */
const ACCEPTED_MAX = 10_000;

/** Options of a `ClusterServer`. */
export interface ClusterServerOptions {
  /** Of all nodes in this queue group, one gets each event. `@EventPattern(pattern, { queue })` overrides it. Default: none. */
  readonly queue?: string;
  /** The transport whose wildcards apply in patterns. Default `nats`. */
  readonly wildcards?: Wildcards;
}

interface Route {
  readonly pattern: string;
  readonly glob: string | undefined;
  readonly matches: (pattern: string) => boolean;
  readonly queue: string | undefined;
  readonly handler: MessageHandler;
}

/**
 * Calls `@MessagePattern()` and `@EventPattern()` handlers for messages from the cluster. Add it to the
 * providers of the root module, and connect it to the application: `app.connectMicroservice({ strategy:
 * app.get(ClusterServer) })`.
 */
@Injectable()
export class ClusterServer extends Server implements CustomTransportStrategy, OnModuleDestroy {
  override readonly transportId = CLUSTER_TRANSPORT;
  private endings: (() => void)[] = [];
  private readonly log = new TextLogger('ClusterServer');
  /** The longest pattern is first. */
  private routes: readonly Route[] = [];
  private readonly accepted = new TransientSet<Promise<unknown>>();

  constructor(
    @Inject(ClusterBus) private readonly bus: ClusterBus<PatternTopics>,
    @Optional() private readonly options: ClusterServerOptions = {},
  ) {
    super();
    noteUnknown('ClusterServer', options, ['queue', 'wildcards']);
    if (!['nats', 'redis', 'none', undefined].includes(options.wildcards))
      throw invalidOption('wildcards', options.wildcards, "'nats', 'redis' or 'none'");
    const wait = waitForOpen('events of microservices', () => [...this.accepted], runtimeOf(bus));
    // A mock of the bus has no node. After `leave()` the patterns stay for the next incarnation.
    bus.internals?.node.register('patterns', {
      drain: wait,
      handOver: () => bus.internals.node.shutdown.hasBegun && this.close(),
      settle: wait,
    });
  }

  /** Called by Nest. Announces the handled patterns to other nodes. */
  listen(callback: () => void): void {
    this.routes = [...this.messageHandlers]
      .map(([pattern, handler]) => this.routeOf(String(pattern), handler))
      .sort((one, other) => other.pattern.length - one.pattern.length);
    // The queue first: a sender that knew only the pattern would reach all nodes of the group.
    for (const route of this.routes)
      for (const queue of new Set([route.queue, undefined])) this.announce(route, queue);
    this._status$.next('connected');
    callback();
  }

  /**
   * Resolves once all nodes know that this one handles no more patterns, and their earlier messages have
   * arrived.
   */
  async close(): Promise<void> {
    if (this.endings.length === 0) return;
    for (const end of this.endings.splice(0).reverse()) end();
    this._status$.next('disconnected');
    // Links keep the order of messages, so a node that answers has received the end. A node that has not
    // started has no peers.
    await this.bus.ask('pattern:', '', { timeoutMs: CLOSE_MS }).catch(() => undefined);
  }

  /** Closes the server of a node that had left the cluster before its shutdown. */
  onModuleDestroy(): Promise<void> {
    return this.close();
  }

  /** Logs that the listener is never called: the server has no connection of its own. */
  on(event?: PropertyKey, _listener?: unknown): void {
    this.log.warn(`ClusterServer has no event ${String(event)}: subscribe to ClusterEvents`);
  }

  /** The `ClusterBus`. */
  unwrap<T>(): T {
    return this.bus as T;
  }

  private routeOf(pattern: string, handler: MessageHandler): Route {
    const given: unknown = handler.extras?.['queue'] ?? this.options.queue;
    const queue = isUnset(given) ? undefined : given;
    if (queue !== undefined && typeof queue !== 'string')
      throw invalidOption(`queue of ${pattern}`, queue, 'a text');
    const glob = globOf(pattern, this.options.wildcards ?? 'nats');
    const fits = glob === undefined ? undefined : topicMatcher(topicOf(glob));
    const matches = (sent: string): boolean => sent === pattern || fits?.(topicOf(sent)) === true;
    return { pattern, glob, matches, queue, handler };
  }

  private announce(route: Route, queue: string | undefined): void {
    const glob = route.glob && literalGlob(topicOf('', queue)) + route.glob;
    const receive = (message: ClusterMessage): unknown => this.receive(route, message);
    // A mock of the bus gets no messages.
    const end = this.bus.internals?.handleGlob(topicOf(route.pattern, queue), glob, receive, {
      concurrency: CONCURRENCY,
    });
    if (end !== undefined) this.endings.push(end);
  }

  private receive(route: Route, message: ClusterMessage): unknown {
    const packet = JSON.parse(message.body as string) as Packet;
    if (!packet.isEvent) return this.answer(route, packet, message);
    if (packet.isForOne === true) return this.accept(packet, message);
    const comesByQueue = route.queue !== undefined && packet.queues?.includes(route.queue) === true;
    return comesByQueue ? undefined : this.runEvent(route, packet, message);
  }

  /** Confirms an event before its handlers end, because they may take longer than the sender waits. */
  private async accept(packet: Packet, message: ClusterMessage): Promise<void> {
    if (this.accepted.size >= ACCEPTED_MAX)
      throw new RequestRefusal('CLUSTER_BUSY', `${ACCEPTED_MAX} events run already; it did not run`);
    const [pattern, queue] = [patternIn(message.topic), queueIn(message.topic)];
    const failed = (error: unknown): void => {
      this.log.reportFailure(`a handler of ${pattern} failed`, error);
      this.bus.internals.events.emitFailure(error, 'message', 'a handler', message.topic);
    };
    const runs = this.routes
      .filter((route) => route.matches(pattern) && (queue === undefined || route.queue === queue))
      .map((route) => this.runEvent(route, structuredClone(packet), message).catch(failed));
    const ended: Promise<unknown> = Promise.all(runs).finally(() => this.accepted.delete(ended));
    this.accepted.add(ended);
    // Leader work lasts until the answer.
    if (message.token !== 0) await ended;
  }

  private runEvent({ pattern }: Route, packet: Packet, message: ClusterMessage): Promise<unknown> {
    return this.handleEvent(pattern, { pattern, data: packet.data }, new ClusterContext([message], packet));
  }

  private async answer(
    closest: Route,
    packet: Packet,
    message: ClusterMessage,
  ): Promise<string | Observable<string>> {
    const pattern = patternIn(message.topic);
    // A handler that listens to all events must not take the requests of others.
    const route =
      closest.pattern === pattern
        ? closest
        : this.routes.find(({ matches, handler }) => handler.isEventHandler !== true && matches(pattern));
    if (route === undefined)
      throw new RequestRefusal('CLUSTER_NO_HANDLER', 'it has no @MessagePattern() for it');
    const context = new ClusterContext([message], packet);
    return new Promise((resolve, reject) => {
      const run = (): Promise<void> => this.runRequest(route, packet, context).then(resolve, reject);
      // Nest 11.0 has no hooks.
      if (this.onProcessingStartHook === undefined) void run();
      else Promise.resolve(this.onProcessingStartHook(this.transportId, context, run)).catch(reject);
    });
  }

  private async runRequest(
    { handler }: Route,
    packet: Packet,
    context: ClusterContext,
  ): Promise<string | Observable<string>> {
    const { signal } = context.getMessage();
    const ended = (): void => this.onProcessingEndHook?.(this.transportId, context);
    let result$: Observable<unknown>;
    try {
      result$ = this.transformToObservable(await handler(packet.data, context)).pipe(finalize(ended));
      signal.throwIfAborted();
    } catch (error) {
      ended();
      throw error;
    }
    return streamedAnswer(result$, signal, runtimeOf(this.bus));
  }
}
