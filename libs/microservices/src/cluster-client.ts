/** Client of Nest's microservices on the cluster's bus. */
import { Inject, Injectable, Logger, Optional } from '@nestjs/common';
import { ClientProxy, RpcException, type ReadPacket, type WritePacket } from '@nestjs/microservices';
import { ClusterBus, ClusterError, type RequestOptions, type RequestTarget } from '@nest-cluster/core';
import { runtimeOf } from '@nest-cluster/core/internal';
import { topicOf, type Packet, type PatternTopics } from './packet.js';

/** Target and timeout of requests. */
export interface ClusterClientOptions extends Pick<RequestOptions, 'timeoutMs'> {
  /**
   * The node that answers: its name, `LEADER`, or `keyOf(key)`. Default: any node that handles the pattern.
   */
  readonly target?: RequestTarget;
}

/** Default timeout, in milliseconds. The same as that of `ClusterBus.request`. */
const TIMEOUT_MS = 5_000;
/** Errors that prove that the handler has not run. */
const REFUSALS: readonly string[] = ['CLUSTER_NO_HANDLER', 'CLUSTER_BUSY', 'CLUSTER_NODE_UNKNOWN'];

/**
 * `send` sends a request to one node with `@MessagePattern()` for the pattern. `emit` sends an event to every
 * node with `@EventPattern()` for it. Add the client to the providers of a module, and inject it. An
 * exception of a handler arrives as an `RpcException`, other errors as a `ClusterError` with the codes of
 * `ClusterBus.request`.
 */
@Injectable()
export class ClusterClient extends ClientProxy {
  private readonly logger = new Logger('ClusterClient');

  constructor(
    @Inject(ClusterBus) private readonly bus: ClusterBus<PatternTopics>,
    @Optional() private readonly options: ClusterClientOptions = {},
  ) {
    super();
  }

  /** A client with another target or timeout: `client.with({ target: LEADER }).send(pattern, data)`. */
  with(options: ClusterClientOptions): Pick<ClientProxy, 'send'> {
    return new ClusterClient(this.bus, { ...this.options, ...options });
  }

  /** Does nothing. The application is connected while it is in the cluster. */
  connect(): Promise<void> {
    return Promise.resolve();
  }

  /** Does nothing, like `connect`. */
  close(): void {}

  /** The `ClusterBus`. */
  unwrap<T>(): T {
    return this.bus as T;
  }

  protected publish(packet: ReadPacket, callback: (packet: WritePacket) => void): () => void {
    const controller = new AbortController();
    this.request(packet, controller.signal).then(
      (answers) => answers.forEach(callback),
      (err: unknown) => callback({ err }),
    );
    return () => controller.abort();
  }

  protected dispatchEvent<T>(packet: ReadPacket): Promise<T> {
    const pattern = this.normalizePattern(packet.pattern);
    try {
      this.bus.publish(topicOf(pattern), textOf(packet, true));
      return Promise.resolve(undefined as T);
    } catch (error) {
      // Logged here, because most callers do not subscribe to the result of emit().
      this.logger.error(`the event ${pattern} was not sent: ${String(error)}`);
      return Promise.reject(error);
    }
  }

  protected override serializeError(error: unknown): unknown {
    return error instanceof Error ? error : new RpcException(error as string | object);
  }

  private async request(packet: ReadPacket, signal: AbortSignal): Promise<readonly WritePacket[]> {
    const topic = topicOf(this.normalizePattern(packet.pattern));
    const { target, timeoutMs } = this.options;
    const body = textOf(packet, false);
    const answer =
      target === undefined
        ? await this.requestAny(topic, body, { timeoutMs, signal })
        : await this.bus.request(target, topic, body, { timeoutMs, signal });
    return JSON.parse(answer) as readonly WritePacket[];
  }

  /**
   * A node that shuts down refuses requests before all others know about it. The request then goes to the
   * next node, within the same time.
   */
  private async requestAny(
    topic: keyof PatternTopics,
    body: string,
    { timeoutMs = TIMEOUT_MS, signal }: RequestOptions,
  ): Promise<string> {
    const runtime = runtimeOf(this.bus);
    const deadline = runtime.mono() + timeoutMs;
    let left = timeoutMs;
    const refused = new Set<string>();
    let refusal = new ClusterError('CLUSTER_NO_HANDLER', `no live node handles ${topic}`);
    for (;;) {
      const nodes = this.bus.handlersOf(topic).filter((name) => !refused.has(name));
      const node = nodes[Math.floor(runtime.random() * nodes.length)];
      if (node === undefined) throw refusal;
      try {
        return await this.bus.request(node, topic, body, { timeoutMs: left, signal });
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

function textOf({ data }: ReadPacket<unknown>, isEvent: boolean): string {
  const packet: Packet = { isEvent, data };
  return JSON.stringify(packet);
}
