import { BaseRpcContext } from '@nestjs/microservices';
import type { ClusterMessage } from '@nest-cluster/core';
import { patternIn, type Packet } from './packet.js';

/** Context that `@Ctx()` injects into a handler. It has the getters of Nest's contexts for TCP, NATS and Redis. */
export class ClusterContext extends BaseRpcContext<[ClusterMessage]> {
  constructor(
    args: [ClusterMessage],
    private readonly packet: Pick<Packet, 'headers' | 'metadata'> = {},
  ) {
    super(args);
  }

  /**
   * The message, with its sender. Its `signal` aborts when the caller no longer waits, and its `token`
   * belongs to a request to the leader.
   */
  getMessage(): ClusterMessage {
    return this.args[0];
  }

  /** The pattern that the client sent: `order.paid` for a handler of `order.*`. */
  getPattern(): string {
    return patternIn(this.getMessage().topic);
  }

  /** The same as `getPattern`. */
  getSubject(): string {
    return this.getPattern();
  }

  /** The same as `getPattern`. */
  getChannel(): string {
    return this.getPattern();
  }

  /** The first value of each header of a `NatsRecord`. */
  getHeaders(): ReadonlyMap<string, string> | undefined {
    const { headers } = this.packet;
    return headers && new Map(headers.map(([name, [first = '']]) => [name, first]));
  }

  /** What the client's dispatch hook has attached. */
  getMetadata(): Readonly<Record<string, string>> | undefined {
    return this.packet.metadata;
  }
}
