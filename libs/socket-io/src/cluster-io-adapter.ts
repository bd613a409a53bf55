import type { INestApplicationContext } from '@nestjs/common';
import { IoAdapter } from '@nestjs/platform-socket.io';
import { Cluster, ClusterBus, type WithDurations } from '@nest-cluster/core';
import { invalidOption, isUnset, numberOf, TIMER_MAX_MS } from '@nest-cluster/core/internal';
import type { Namespace, Server, ServerOptions } from 'socket.io';
import { LinkedServer } from './linked-server.js';
import { NamespaceAdapter } from './namespace-adapter.js';
import { Servers, type Topics } from './servers.js';

/** The same as in socket.io's own adapters. */
const TIMEOUT_MS = 5_000;

/** Options of the adapter. The limits of messages are those of Nest's `IoAdapter`, and Nest 11 ignores them. */
export interface ClusterIoAdapterOptions {
  /** Time that `fetchSockets` and `serverSideEmitWithAck` wait for other nodes, in milliseconds. Default 5,000. */
  readonly requestsTimeout?: number;
  /** Messages of one event that are handled at the same time for a client. Default 1,000. */
  readonly maxConcurrentMessages?: number;
  /** Messages of one event that may wait for a client, before it is disconnected. Default 10,000. */
  readonly maxWaitingMessages?: number;
}

/**
 * Connects the gateways of all nodes, so that events reach the clients of every node. Use it in `main.ts`:
 * `app.useWebSocketAdapter(new ClusterIoAdapter(app))`. The application imports `ClusterModule`.
 */
export class ClusterIoAdapter extends IoAdapter {
  private readonly servers: Servers;

  constructor(app: INestApplicationContext, options?: WithDurations<ClusterIoAdapterOptions>) {
    super(app, options);
    const given = options?.requestsTimeout;
    const timeoutMs = isUnset(given) ? TIMEOUT_MS : (numberOf(given, 'milliseconds') ?? NaN);
    if (!(timeoutMs > 0 && timeoutMs <= TIMER_MAX_MS))
      throw invalidOption(
        'requestsTimeout',
        given,
        `a number of milliseconds above 0, up to ${TIMER_MAX_MS}`,
      );
    this.servers = new Servers(app.get<ClusterBus<Topics>>(ClusterBus), app.get(Cluster), timeoutMs);
  }

  /** Called by Nest for each port and path of the gateways. */
  override createIOServer(port: number | undefined, options?: ServerOptions): Server {
    const linked = new LinkedServer(this.servers, port, options);
    class ServerAdapter extends NamespaceAdapter {
      constructor(namespace: Namespace) {
        super(namespace, linked);
      }
    }
    const server = super.createIOServer(port, { ...options, adapter: ServerAdapter } as ServerOptions);
    linked.parents.watch(server);
    return server;
  }

  /** Called by Nest after it has closed the servers. */
  override async dispose(): Promise<void> {
    this.servers.close();
    await super.dispose();
  }
}
