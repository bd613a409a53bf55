/** Lets open HTTP requests finish before the application's modules are destroyed. Nest itself waits for them only afterwards (N2). */
import cluster from 'node:cluster';
import { EventEmitter } from 'node:events';
import type { ServerResponse } from 'node:http';
import { Inject, Injectable, type OnModuleInit, type BeforeApplicationShutdown } from '@nestjs/common';
import { HttpAdapterHost } from '@nestjs/core';
import { TransientSet } from '@nest-cluster/protocol';
import type { ResolvedOptions } from '../../options/resolve-options.js';
import type { Cancel, Runtime } from '../../support/runtime.js';
import { LocalNode } from '../local-node.js';
import { waitForOpen } from '../open-work.js';
import { RUNTIME, RESOLVED_OPTIONS } from '../tokens.js';
import { TextLogger } from '../../telemetry/text-logger.js';
import { NewConnections } from './new-connections.js';
import { headOf } from '../../host/node-servers.js';

/** Interval at which streams are looked for while Nest closes its server, in milliseconds. */
const SWEEP_MS = 100;

interface Fastify {
  addHook(
    name: 'onRequest',
    hook: (request: unknown, reply: { raw: ServerResponse }, done: () => void) => void,
  ): void;
}

@Injectable()
export class OpenRequests implements OnModuleInit, BeforeApplicationShutdown {
  private readonly open = new TransientSet<ServerResponse>();
  /** The end of `shutdownTimeoutMs` on the monotonic clock. */
  private deadline = Infinity;
  private sweeping: Cancel | undefined;
  private readonly newConnections: NewConnections | undefined;

  constructor(
    @Inject(HttpAdapterHost) private readonly http: HttpAdapterHost,
    @Inject(LocalNode) private readonly node: LocalNode,
    @Inject(RESOLVED_OPTIONS) options: ResolvedOptions,
    @Inject(RUNTIME) private readonly runtime: Runtime,
  ) {
    this.newConnections = cluster.isWorker ? new NewConnections(runtime) : undefined;
    // `leave()` destroys no module, and is often called by a request.
    const awaited = (): ServerResponse[] =>
      node.shutdown.hasBegun ? [...this.open].filter(endsByItself) : [];
    const wait = waitForOpen('HTTP requests', awaited, runtime);
    node.register('HTTP requests', {
      closing: () => {
        this.deadline = runtime.mono() + options.shutdownTimeoutMs;
        for (const response of this.open) this.closeAfter(response);
      },
      drain: wait,
      turnAway: (timeoutMs) => node.shutdown.hasBegun && this.newConnections?.turnAway(timeoutMs / 2),
      settle: wait,
      closed: () => {
        this.sweeping?.();
        this.newConnections?.acceptAgain();
      },
    });
  }

  onModuleInit(): void {
    // Application contexts and microservices have no adapter.
    const adapter = this.http.httpAdapter as HttpAdapterHost['httpAdapter'] | undefined;
    const server: unknown = adapter?.getHttpServer();
    this.newConnections?.watchServer(server);
    // Fastify has a further server for each address of a host name.
    if (adapter?.getType() === 'fastify')
      adapter.getInstance<Fastify>().addHook('onRequest', (_request, { raw }, done) => {
        // A request has no socket if a middleware has stopped reading its body.
        this.newConnections?.watchServer((raw.req.socket as { readonly server?: unknown } | null)?.server);
        this.track(raw);
        done();
      });
    else if (server instanceof EventEmitter)
      server.prependListener('request', (_request: unknown, response: ServerResponse) =>
        this.track(response),
      );
  }

  /** Nest closes its server next. After slow hooks, the server has accepted connections again. */
  async beforeApplicationShutdown(): Promise<void> {
    this.sweepStreams();
    await this.newConnections?.turnAway(Infinity);
  }

  /** Nest would wait for each stream that the hooks of the application have not ended. */
  private sweepStreams(): void {
    if (this.node.state === 'closed') return;
    this.sweeping?.();
    this.sweeping = this.runtime.background(SWEEP_MS, () => {
      for (const response of this.open) this.cutIfEndless(response);
      this.sweepStreams();
    });
  }

  /** A regular end would let the client take a part for the whole. */
  private cutIfEndless(response: ServerResponse): void {
    if (!response.headersSent || response.writableEnded) return;
    if (isEventStream(response)) return void response.destroy();
    if (this.runtime.mono() < this.deadline || /^content-length:/im.test(headOf(response))) return;
    new TextLogger('Cluster').warn(
      'a streamed response is cut; raise shutdownTimeoutMs if it needs more time',
    );
    response.destroy();
  }

  /** A busy client would otherwise send its next request to closed providers, or into a closing connection. */
  private closeAfter(response: ServerResponse): void {
    const { httpVersionMajor, socket } = response.req;
    if (httpVersionMajor !== 1) return;
    if (!response.headersSent) response.setHeader('Connection', 'close');
    // A closing server ends only the connections that are idle at that moment. Fastify would keep this one for 72 s.
    else response.once('finish', () => this.sweeping && socket.destroySoon());
  }

  private track(response: ServerResponse): void {
    if (response.destroyed) return;
    this.open.add(response);
    if (this.node.shutdown.hasBegun) this.closeAfter(response);
    // A pipelined response emits nothing if its connection closes before its turn.
    const owner = response.socket === null ? response.req : response;
    owner.on('close', () => this.open.delete(response));
  }
}

/** Event streams, and the long polls of socket.io, last until they are closed. */
function endsByItself(response: ServerResponse): boolean {
  return !isEventStream(response) && !/[?&]EIO=/.test(response.req.url ?? '');
}

function isEventStream(response: ServerResponse): boolean {
  if (!response.headersSent) return response.req.headers.accept === 'text/event-stream';
  return /^content-type: *(text\/event-stream|multipart\/x-mixed-replace)/im.test(headOf(response));
}
