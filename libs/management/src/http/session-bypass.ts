/**
 * The session middleware of an application fails each request while the cluster cannot read sessions, which is when an operator needs
 * the dashboard. A management call then goes on with an empty session, which is never saved. At other times it has its own session,
 * because a guard may need it.
 */
import type { IncomingMessage } from 'node:http';
import { Inject, Injectable } from '@nestjs/common';
import { ClusterStore } from '@nest-cluster/core';
import { NODE_RUNTIME, storesWithSessions, WEB_SESSION_PREFIX } from '@nest-cluster/core/internal';

interface FastifySession {
  isModified?(): boolean;
  save?(done?: () => void): Promise<void>;
}

/** The part of a request of Fastify that its plugins for cookies and sessions use. */
export interface FastifySessionRequest {
  readonly raw: IncomingMessage;
  readonly server: { parseCookie?(header: string): unknown };
  cookies?: unknown;
  session?: FastifySession | null;
}

/** A call waits so long for the leader or the engine, in milliseconds. */
const PATIENCE_MS = 1_000;

@Injectable()
export class SessionBypass {
  /** All calls share one read until it ends, so most calls in an outage do not wait. */
  private probe: Promise<boolean> | undefined;
  private readonly afterPlugins = new WeakMap<FastifySessionRequest, () => void>();

  constructor(@Inject(ClusterStore) private readonly store: ClusterStore) {}

  /** `express-session` skips a request that has a session. */
  passExpress(request: IncomingMessage, next: () => void): void {
    this.checkSessions(next, (areReadable) => {
      if (!areReadable) Object.assign(request, { session: {} });
    });
  }

  passFastify(request: FastifySessionRequest, next: () => void): void {
    this.checkSessions(next, (areReadable) => {
      this.afterPlugins.set(request, areReadable ? () => forgiveRenewal(request) : hideCookies(request));
    });
  }

  /** Runs for each request of Fastify, after its plugins and before the guards. */
  finishFastify(request: FastifySessionRequest): void {
    this.afterPlugins.get(request)?.();
  }

  private checkSessions(next: () => void, prepare: (areReadable: boolean) => void): void {
    if (!storesWithSessions.has(this.store)) return next();
    this.probe ??= succeedsSoon(this.store.read(WEB_SESSION_PREFIX).finally(() => (this.probe = undefined)));
    void this.probe.then(prepare).then(() => next());
  }
}

/** `@fastify/session` reads nothing without its cookie, whose name only the application knows. The result shows the cookies to the guards. */
function hideCookies(request: FastifySessionRequest): () => void {
  const { raw, server } = request;
  const { cookie } = raw.headers;
  delete raw.headers.cookie;
  return () => {
    // The plugin has made a new session, which would replace the cookie of the real one.
    request.session = {};
    if (cookie === undefined) return;
    raw.headers.cookie = cookie;
    if (server.parseCookie) request.cookies = server.parseCookie(cookie);
  };
}

/** `@fastify/session` also saves an unchanged session, and would fail the call while the cluster can read but not write. */
function forgiveRenewal({ session }: FastifySessionRequest): void {
  const save = session?.save?.bind(session);
  if (!session || !save) return;
  Object.defineProperty(session, 'save', {
    configurable: true,
    writable: true,
    value: (done?: () => void) =>
      done && session.isModified?.() === false ? succeedsSoon(save()).then(() => done()) : save(done),
  });
}

function succeedsSoon(work: Promise<unknown>): Promise<boolean> {
  return new Promise((resolve) => {
    // HTTP clients live in real time, also if the node runs in virtual time.
    const callOff = NODE_RUNTIME.background(PATIENCE_MS, () => resolve(false));
    void work
      .then(
        () => resolve(true),
        () => resolve(false),
      )
      .finally(callOff);
  });
}
