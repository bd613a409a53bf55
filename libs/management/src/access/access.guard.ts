/**
 * Checks the token and the guards of the application. Adds headers to every response that prevent caching and
 * content sniffing.
 */
import {
  Inject,
  Injectable,
  type CanActivate,
  type ExecutionContext,
  type OnModuleInit,
} from '@nestjs/common';
import { ModuleRef, Reflector } from '@nestjs/core';
import { isObservable, lastValueFrom } from 'rxjs';
import { incomingOf, type HttpRequest, type HttpResponse } from '../http/http.js';
import { parameter } from '../http/input.js';
import { Problem } from '../http/problem.js';
import { setAccess, type Access } from '../http/request-access.js';
import {
  MANAGEMENT_ROUTES,
  RESOLVED_MANAGEMENT,
  type ManagementRoutes,
  type ResolvedManagement,
} from '../management-options.js';
import { FailedLogins } from './failed-logins.js';
import { OPERATION, type Operation } from '../openapi/operation.js';
import { bearerOf, ownTokenOf } from '../token.js';
import { GuessLimit, WAIT_MS_MAX } from './guess-limit.js';
import { NODE_RUNTIME } from '@nest-cluster/core/internal';

@Injectable()
export class AccessGuard implements CanActivate, OnModuleInit {
  private guards: readonly CanActivate[] = [];
  private readonly guesses = new GuessLimit();

  constructor(
    @Inject(RESOLVED_MANAGEMENT) private readonly management: ResolvedManagement,
    @Inject(MANAGEMENT_ROUTES) private readonly routes: ManagementRoutes,
    @Inject(ModuleRef) private readonly moduleRef: ModuleRef,
    @Inject(Reflector) private readonly reflector: Reflector,
    @Inject(FailedLogins) private readonly failedLogins: FailedLogins,
  ) {}

  async onModuleInit(): Promise<void> {
    const given = this.routes.guards ?? [];
    this.guards = await Promise.all(
      given.map(async (guard) => (typeof guard === 'function' ? this.moduleRef.create(guard) : guard)),
    );
  }

  async canActivate(context: ExecutionContext): Promise<boolean> {
    const http = context.switchToHttp();
    const [request, response] = [http.getRequest<HttpRequest>(), http.getResponse<HttpResponse>()];
    harden(response);
    setAccess(request, 'none');
    const openTo = this.reflector.get<Operation | undefined>(OPERATION, context.getHandler())?.openTo;
    if (openTo === 'everybody') return true;
    const access = await this.checkToken(request, openTo);
    setAccess(request, access);
    response.header('X-Cluster-Access', access);
    if (access !== 'full' && openTo === undefined)
      throw new Problem(
        403,
        'FORBIDDEN',
        'the read-only token changes nothing and reads no stored values; use the full token',
      );
    for (const guard of this.guards) {
      if (!(await decisionOf(guard, context)))
        throw new Problem(403, 'FORBIDDEN', 'a guard of the application rejected this call');
    }
    return true;
  }

  private async checkToken(request: HttpRequest, openTo: Operation['openTo']): Promise<Access> {
    const { token, readOnlyToken } = this.management;
    if (token === undefined) return 'full';
    const isLink = openTo === 'link';
    const given =
      ownTokenOf(request.headers) ??
      (isLink ? parameter(request, 'token') : undefined) ??
      bearerOf(request.headers.authorization);
    const { remoteAddress } = incomingOf(request).socket;
    if (given === undefined) {
      // A browser that opens the page without a token gets a form for it, so this is not a failed login.
      if (!isLink) this.failedLogins.note('missing', remoteAddress);
      throw unauthorized();
    }
    const access = token.isSameAs(given) ? 'full' : readOnlyToken?.isSameAs(given) ? 'read-only' : 'none';
    const isWrong = access === 'none';
    if (isWrong) this.failedLogins.note('wrong', remoteAddress);
    // HTTP clients live in real time, also if the node runs in virtual time.
    const waitMs = this.guesses.waitMs(remoteAddress ?? '', isWrong ? given : undefined, NODE_RUNTIME.mono());
    if (waitMs > WAIT_MS_MAX)
      throw new Problem(
        429,
        'TOO_MANY_REQUESTS',
        'too many wrong tokens came from this address; try again later',
        {
          'Retry-After': String(Math.ceil(waitMs / 1_000)),
        },
      );
    if (waitMs > 0) await new Promise<void>((resolve) => NODE_RUNTIME.background(waitMs, resolve));
    if (isWrong) throw unauthorized();
    return access;
  }
}

function unauthorized(): Problem {
  return new Problem(
    401,
    'UNAUTHORIZED',
    'send the management token: Authorization: Bearer <token>, or X-Cluster-Token: <token>',
  );
}

async function decisionOf(guard: CanActivate, context: ExecutionContext): Promise<boolean> {
  const decision = guard.canActivate(context);
  return isObservable(decision) ? lastValueFrom(decision) : decision;
}

function harden(response: HttpResponse): void {
  response.header('Cache-Control', 'no-store');
  response.header('X-Content-Type-Options', 'nosniff');
}
