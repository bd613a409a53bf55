/** Client of Nest's microservices on the cluster's bus. */
import { Inject, Injectable, Optional } from '@nestjs/common';
import { ClientProxy, NatsRecord, type ReadPacket, type WritePacket } from '@nestjs/microservices';
import {
  ClusterBus,
  ClusterError,
  type RequestOptions,
  type RequestTarget,
  type Duration,
  type WithDurations,
} from '@nest-cluster/core';
import { noteUnknown, numberOf, RUNNING_BUSES, runtimeOf, TextLogger } from '@nest-cluster/core/internal';
import { QUEUE_PREFIX, queueIn, topicOf, type Packet, type PatternTopics } from './packet.js';
import { RemoteException } from './remote-exception.js';

/** A random node that handles the pattern. */
export const ANY_NODE = Symbol('any node that handles the pattern');

/** Targets and timeout of a client. */
export interface ClusterClientOptions extends Pick<RequestOptions, 'timeoutMs'> {
  /** The node that answers: its name, `LEADER`, or `keyOf(key)`. Default `ANY_NODE`. */
  readonly target?: RequestTarget | typeof ANY_NODE;
  /** The one node that gets an event, given like `target`. Default: all nodes get it. */
  readonly eventTarget?: RequestTarget | typeof ANY_NODE;
}

/** Default timeout, in milliseconds. The same as that of `ClusterBus.request`. */
const TIMEOUT_MS = 5_000;
/** Interval at which a request looks for a node that has started, in milliseconds. */
const STARTING_MS = 50;
/** Errors that prove that the handler has not run. */
const REFUSALS: readonly string[] = ['CLUSTER_NO_HANDLER', 'CLUSTER_BUSY', 'CLUSTER_NODE_UNKNOWN'];

/**
 * `send` sends a request to one node with `@MessagePattern()` for the pattern. `emit` sends an event to every
 * node with `@EventPattern()` for it. Add the client to the providers of a module, or register it as `customClass` of
 * `ClientsModule`. An exception of a handler arrives as an `RpcException` with its fields, other errors as a
 * `ClusterError` with the codes of `ClusterBus.request`.
 */
@Injectable()
export class ClusterClient extends ClientProxy {
  private readonly logger = new TextLogger('ClusterClient');
  private readonly options: WithDurations<ClusterClientOptions>;
  private bus: () => ClusterBus;

  /** `ClientsModule` passes only the options. The client then uses the bus of its application. */
  constructor(
    @Inject(ClusterBus) bus: ClusterBus<PatternTopics> | WithDurations<ClusterClientOptions> = {},
    @Optional() options: WithDurations<ClusterClientOptions> = {},
  ) {
    super();
    const isBus = 'request' in bus || 'publish' in bus;
    this.options = isBus ? options : bus;
    this.bus = isBus ? () => bus as unknown as ClusterBus : () => RUNNING_BUSES.of(this);
    noteUnknown('ClusterClient', this.options, ['target', 'eventTarget', 'timeoutMs']);
  }

  /**
   * A client with another target or timeout: `client.with({ target: LEADER }).send(pattern, data)`. Here, `target`
   * applies to events as well.
   */
  with(options: WithDurations<ClusterClientOptions>): Pick<ClientProxy, 'send' | 'emit'> {
    const eventTarget = options.target ?? this.options.eventTarget;
    const client = new ClusterClient({ ...this.options, eventTarget, ...options });
    client.bus = this.bus;
    client.onDispatchHook = this.onDispatchHook;
    return client;
  }

  /** Only sets `status`. The application is connected while it is in the cluster. */
  connect(): Promise<void> {
    this._status$.next('connected');
    return Promise.resolve();
  }

  /** Only sets `status`, like `connect`. */
  close(): void {
    this._status$.next('disconnected');
  }

  /** Logs that the listener is never called: the client has no connection of its own. */
  override on(event: PropertyKey, _listener?: unknown): void {
    this.logger.warn(`ClusterClient has no event ${String(event)}: subscribe to ClusterEvents`);
  }

  /** The `ClusterBus`. */
  unwrap<T>(): T {
    return this.bus() as T;
  }

  protected publish(packet: ReadPacket, callback: (packet: WritePacket) => void): () => void {
    const controller = new AbortController();
    let isOver = false;
    this.request(packet, controller.signal, (answer) => {
      isOver = answer.isDisposed === true;
      callback(answer);
    }).catch((err: unknown) => callback({ err }));
    return () => {
      if (!isOver) controller.abort();
    };
  }

  protected async dispatchEvent<T>(packet: ReadPacket): Promise<T> {
    const pattern = this.normalizePattern(packet.pattern);
    const { eventTarget } = this.options;
    try {
      await (eventTarget === undefined
        ? this.emitToAll(pattern, packet)
        : this.emitToOne(eventTarget, topicOf(pattern), packet));
      return undefined as T;
    } catch (error) {
      // Logged here, because most callers do not subscribe to the result of emit().
      this.logger.error(`the event ${pattern} was not sent: ${String(error)}`);
      throw error;
    }
  }

  protected override serializeError(error: unknown): unknown {
    return error instanceof Error ? error : new RemoteException(error as string | object);
  }

  private async emitToAll(pattern: string, packet: ReadPacket): Promise<void> {
    const bus = this.bus();
    const known = new Set(
      bus.internals.handlers.beginningWith(QUEUE_PREFIX).flatMap((topic) => queueIn(topic) ?? []),
    );
    const queues = [...known].filter((queue) => bus.handlersOf(topicOf(pattern, queue)).length > 0);
    bus.publish(topicOf(pattern), textOf(packet, { isEvent: true, queues }));
    await Promise.all(queues.map((queue) => this.emitToOne(ANY_NODE, topicOf(pattern, queue), packet)));
  }

  private emitToOne(
    target: RequestTarget | typeof ANY_NODE,
    topic: string,
    packet: ReadPacket,
  ): Promise<unknown> {
    const body = textOf(packet, { isEvent: true, isForOne: true });
    return this.callAt(target, topic, (node, timeoutMs) =>
      this.bus().request(node, topic, body, { timeoutMs }),
    );
  }

  private async request(
    packet: ReadPacket,
    signal: AbortSignal,
    take: (answer: WritePacket) => void,
  ): Promise<void> {
    const topic = topicOf(this.normalizePattern(packet.pattern));
    const body = textOf(packet, { isEvent: false });
    await this.callAt(this.options.target ?? ANY_NODE, topic, async (node, timeoutMs) => {
      for await (const text of this.bus().stream(node, topic, body, { timeoutMs, signal }))
        (JSON.parse(text as string) as readonly WritePacket[]).forEach(take);
    });
  }

  /**
   * A node that shuts down refuses requests before all others know about it. A request to any node then goes to the
   * next one, within the same time.
   */
  private async callAt(
    target: RequestTarget | typeof ANY_NODE,
    topic: string,
    call: (target: RequestTarget, timeoutMs: Duration) => Promise<unknown>,
  ): Promise<unknown> {
    let left = this.options.timeoutMs ?? TIMEOUT_MS;
    if (target !== ANY_NODE) return call(target, left);
    const bus = this.bus();
    const runtime = runtimeOf(bus);
    const deadline = runtime.mono() + (numberOf(left, 'milliseconds') ?? NaN);
    const refused = new Set<string>();
    let refusal: ClusterError | undefined;
    for (;;) {
      const able = bus.handlersOf(topic).filter((name) => !refused.has(name));
      const started = able.filter((name) => !bus.internals?.isStarting(name));
      // A hook of this node must not wait for the end of hooks (N10).
      if (started.length === 0 && able.length > 0 && bus.internals.node.isOpen) {
        await new Promise<void>((resolve) => runtime.after(STARTING_MS, resolve));
        left = deadline - runtime.mono();
        if (left > 0) continue;
        throw new ClusterError(
          'CLUSTER_NO_HANDLER',
          `the nodes that handle ${topic} are still in their bootstrap hooks`,
        );
      }
      const nodes = started.length > 0 ? started : able;
      const node = nodes[Math.floor(runtime.random() * nodes.length)];
      if (node === undefined)
        throw refusal ?? new ClusterError('CLUSTER_NO_HANDLER', `no live node handles ${topic}`);
      try {
        return await call(node, left);
      } catch (error) {
        if (!(error instanceof ClusterError) || !REFUSALS.includes(error.code)) throw error;
        refusal = error;
        refused.add(node);
        left = deadline - runtime.mono();
        if (left <= 0) throw error;
      }
    }
  }
}

function textOf({ data, metadata }: ReadPacket<unknown>, kind: Omit<Packet, 'data'>): string {
  const record = (data instanceof NatsRecord ? data : { data }) as { data: unknown; headers?: object };
  const packet: Packet = {
    ...kind,
    data: record.data,
    headers: record.headers && listOf(record.headers),
    metadata,
  };
  return JSON.stringify(packet);
}

function listOf(headers: object): Packet['headers'] {
  const entries = Symbol.iterator in headers ? headers : Object.entries(headers);
  return Array.from(entries as Iterable<[string, string | string[]]>, ([name, values]) => [
    name,
    [values].flat(),
  ]);
}
