/** Lets open HTTP requests finish before the application's modules are destroyed. Nest itself waits for them only afterwards (N2). */
import { EventEmitter } from 'node:events';
import type { ServerResponse } from 'node:http';
import { Inject, Injectable, type OnModuleInit } from '@nestjs/common';
import { HttpAdapterHost } from '@nestjs/core';
import type { Runtime } from '../../ports/runtime.js';
import { LocalNode } from '../node/local-node.js';
import { waitForOpen } from '../node/open-work.js';
import { RUNTIME } from '../tokens.js';

interface Fastify {
  addHook(
    name: 'onRequest',
    hook: (request: unknown, reply: { raw: ServerResponse }, done: () => void) => void,
  ): void;
}

@Injectable()
export class OpenRequests implements OnModuleInit {
  private readonly open = new Set<ServerResponse>();

  constructor(
    @Inject(HttpAdapterHost) private readonly http: HttpAdapterHost,
    @Inject(LocalNode) node: LocalNode,
    @Inject(RUNTIME) runtime: Runtime,
  ) {
    // `leave()` destroys no module, and is often called by a request.
    const awaited = (): ServerResponse[] =>
      node.shutdown.hasBegun ? [...this.open].filter(endsByItself) : [];
    const wait = waitForOpen('HTTP requests', awaited, runtime);
    node.register('HTTP requests', { drain: wait, settle: wait });
  }

  onModuleInit(): void {
    // Application contexts and microservices have no adapter.
    const adapter = this.http.httpAdapter as HttpAdapterHost['httpAdapter'] | undefined;
    const server: unknown = adapter?.getHttpServer();
    // Fastify has a further server for each address of a host name.
    if (adapter?.getType() === 'fastify')
      adapter.getInstance<Fastify>().addHook('onRequest', (_request, { raw }, done) => {
        this.track(raw);
        done();
      });
    else if (server instanceof EventEmitter)
      server.prependListener('request', (_request: unknown, response: ServerResponse) =>
        this.track(response),
      );
  }

  private track(response: ServerResponse): void {
    if (response.destroyed) return;
    this.open.add(response);
    // A pipelined response emits nothing if its connection closes before its turn.
    const owner = response.socket === null ? response.req : response;
    owner.once('close', () => this.open.delete(response));
  }
}

/** Streams, and the long polls of socket.io, last until the application closes them. */
function endsByItself({ headersSent, req }: ServerResponse): boolean {
  return !headersSent && req.headers.accept !== 'text/event-stream' && !/[?&]EIO=/.test(req.url ?? '');
}
