/**
 * Rejects unknown parameters and conditions, and bodies of calls without one. Uses the same description as the OpenAPI
 * document, so the document is always correct. It also refuses to speak for another node while it is outside of the cluster.
 */
import { Inject, Injectable, type CanActivate, type ExecutionContext } from '@nestjs/common';
import { Reflector } from '@nestjs/core';
import type { Cluster } from '@nest-cluster/core';
import { OWN_CLUSTER } from '@nest-cluster/core/internal';
import { Joining } from '../events/joining.js';
import { OPERATION, type Operation } from '../openapi/operation.js';
import { incomingOf, type HttpRequest } from '../http/http.js';
import { assertKnownConditions, assertKnownParameters } from '../http/input.js';
import { badRequest, unavailable } from '../http/problem.js';
import { bodyHeadOf } from '../http/deferred-body.js';

@Injectable()
export class RequestGuard implements CanActivate {
  constructor(
    @Inject(Reflector) private readonly reflector: Reflector,
    @Inject(OWN_CLUSTER) private readonly cluster: Cluster,
    @Inject(Joining) private readonly joining: Joining,
  ) {}

  canActivate(context: ExecutionContext): boolean {
    const call = this.reflector.get<Operation | undefined>(OPERATION, context.getHandler());
    if (call === undefined) return true;
    const request = context.switchToHttp().getRequest<HttpRequest>();
    assertKnownParameters(request, Object.keys(call.query ?? {}));
    assertKnownConditions(request, Object.keys(call.headers ?? {}));
    const { bytes = Infinity } = bodyHeadOf(incomingOf(request));
    if (call.body === undefined && bytes > 0) throw badRequest('this call takes no body');
    this.refuseOtherViewpoint(request);
    return true;
  }

  /** A page behind a load balancer repeats its request, and so stays with the nodes that know the cluster. */
  private refuseOtherViewpoint(request: HttpRequest): void {
    const { cluster } = this;
    const wanted = request.headers['x-cluster-viewpoint'];
    if (!wanted || incomingOf(request).method !== 'GET' || (cluster.isMember && !this.joining.isActive))
      return;
    if (!cluster.isStarted || wanted !== encodeURIComponent(cluster.self.name))
      throw unavailable('this node is outside of the cluster; ask another one');
  }
}
