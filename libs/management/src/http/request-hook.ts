/**
 * Runs before the application for every management call. Hides the body, rejects calls that would not
 * reach a handler, and leads the others past sessions that cannot be read. Ignores other routes.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { Inject, Injectable } from '@nestjs/common';
import { ApplicationConfig, HttpAdapterHost, type AbstractHttpAdapter } from '@nestjs/core';
import { RESOLVED_MANAGEMENT, type ResolvedManagement } from '../management-options.js';
import { answer, type HttpResponse } from './http.js';
import { badRequest, methodNotAllowed, problemOf, INTERNAL, type Problem } from './problem.js';
import { deferBody } from './deferred-body.js';
import { SessionBypass, type FastifySessionRequest } from './session-bypass.js';

type Next = () => void;

/** OPTIONS is for the application, which may answer other origins. */
const METHODS: ReadonlySet<string> = new Set(['GET', 'HEAD', 'PUT', 'POST', 'DELETE', 'OPTIONS']);

/** The required part of Fastify. */
interface FastifyLike {
  addHook(name: 'onRoute', hook: (route: { url: string }) => void): void;
  addHook(
    name: 'onRequest' | 'preValidation',
    hook: (request: FastifyRequest, reply: HttpResponse, done: Next) => void,
  ): void;
}
interface FastifyRequest extends FastifySessionRequest {
  /** Undefined if there is no route. */
  readonly routeOptions: { readonly url?: string };
}

@Injectable()
export class RequestHook {
  constructor(
    @Inject(HttpAdapterHost) host: HttpAdapterHost,
    @Inject(ApplicationConfig) private readonly application: ApplicationConfig,
    @Inject(RESOLVED_MANAGEMENT) private readonly management: ResolvedManagement,
    @Inject(SessionBypass) private readonly sessions: SessionBypass,
  ) {
    withAdapter(host, () => this.install(host));
  }

  /**
   * At this time the adapter exists, but the application has not mounted anything. Applications without HTTP
   * have no adapter.
   */
  private install(host: HttpAdapterHost): void {
    const httpAdapter: AbstractHttpAdapter | null = host.httpAdapter;
    if (httpAdapter === null) return;
    if (httpAdapter.getType() === 'fastify') this.meetFastify(httpAdapter.getInstance<FastifyLike>());
    else
      httpAdapter.use((request: IncomingMessage, response: ServerResponse, next: Next) => {
        const path = pathIn(request);
        if (!this.isOurs(path)) return next();
        const refusal = admit(request, path);
        if (refusal === undefined) this.sessions.passExpress(request, next);
        else refuse(response, refusal);
      });
  }

  private meetFastify(instance: FastifyLike): void {
    instance.addHook('onRoute', (route) => {
      // The wildcard of this path belongs to `diff`. Ids of partitions are short.
      if (route.url.endsWith('/partitions/:id/changes')) return;
      // In Fastify, the length of a parameter is limited, but not that of a wildcard. A wildcard has no name.
      if (this.isOurs(route.url)) route.url = route.url.replace(/(\/:\w+){1,4}(\/\w+)?$|\/\*\w+$/, '/*');
    });
    instance.addHook('onRequest', (request, reply, done) => {
      const path = pathIn(request.raw);
      if (!this.isOurs(request.routeOptions.url ?? path)) return done();
      const refusal = admit(request.raw, path);
      if (refusal === undefined) return this.sessions.passFastify(request, done);
      for (const [name, value] of Object.entries(refusal.headers)) reply.header(name, value);
      answer(reply, refusal.getStatus(), refusal.getResponse());
    });
    instance.addHook('preValidation', (request, _reply, done) => {
      this.sessions.finishFastify(request);
      done();
    });
  }

  /** Runs before routing, so the version prefix is unknown. The calls do not depend on versions. */
  private isOurs(given: string): boolean {
    const path = given.toLowerCase();
    const prefix = this.application.getGlobalPrefix().replace(/^\/+|(?<!\/)\/+$/g, '');
    const bases = [`/${this.management.path}`, `/${prefix}/${this.management.path}`];
    return bases
      .map((base) => base.toLowerCase())
      .some((base) => path === base || path.startsWith(`${base}/`));
  }
}

/** Nest has `init$` since 11.1.4. A testing module gets its adapter after the providers were created. */
function withAdapter(host: HttpAdapterHost, act: () => void): void {
  if (host.init$ !== undefined) return void host.init$.subscribe(act);
  if (host.httpAdapter !== undefined) return act();
  Object.defineProperty(host, 'httpAdapter', {
    configurable: true,
    set(adapter: AbstractHttpAdapter) {
      Reflect.deleteProperty(host, 'httpAdapter');
      host.httpAdapter = adapter;
      act();
    },
  });
}

/** The reason to reject a call, independent of the caller. */
function admit(request: IncomingMessage, path: string): Problem | undefined {
  deferBody(request);
  const { method = '' } = request;
  if (!METHODS.has(method)) return methodNotAllowed(method);
  try {
    decodeURIComponent(path);
    return undefined;
  } catch {
    return badRequest('the address is not percent-encoded UTF-8');
  }
}

function pathIn({ url = '/' }: IncomingMessage): string {
  const [path = '/'] = url.split(/[?#]/, 1);
  return path;
}

function refuse(response: ServerResponse, problem: Problem): void {
  const body = JSON.stringify(problemOf(problem) ?? INTERNAL);
  response.writeHead(problem.getStatus(), {
    ...problem.headers,
    'Content-Type': 'application/json; charset=utf-8',
    'Content-Length': Buffer.byteLength(body),
    'Cache-Control': 'no-store',
    'X-Content-Type-Options': 'nosniff',
  });
  response.end(body);
}
