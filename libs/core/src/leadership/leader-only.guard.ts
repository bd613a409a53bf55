/**
 * Rejects requests before pipes and interceptors run if this node does not lead (N5). Calls that are not
 * requests pass; the method itself decides.
 */
import { Inject, Injectable, Optional, type CanActivate, type ExecutionContext } from '@nestjs/common';
import { ClusterLeadership, unwrapLeadership } from './cluster-leadership.js';
import { findLead, hasSubscription, leads, otherwiseOf, refusesAnyway } from './leader-only.rules.js';
import { notLeader } from './not-leader.js';
import { originOf } from '../host/handler-metadata.js';
import { NodeLeadership } from './node-leadership.js';

const REQUESTS: readonly string[] = ['http', 'graphql', 'rpc', 'ws'];

@Injectable()
export class LeaderOnlyGuard implements CanActivate {
  constructor(
    @Optional() @Inject(ClusterLeadership) private readonly leadership: ClusterLeadership | undefined,
  ) {}

  canActivate(context: ExecutionContext): boolean | Promise<boolean> {
    const transport = context.getType<string>();
    if (!REQUESTS.includes(transport)) return true;
    const handler = context.getHandler();
    const label = `${context.getClass().name}.${handler.name}()`;
    const leadership = findLead(handler, this.leadership && unwrapLeadership(this.leadership), label);
    if (hasSubscription(handler, 'forward')) return true;
    if (otherwiseOf(handler) === 'skip' && !refusesAnyway(transport)) return true;
    const admit = (): boolean => {
      if (leads(leadership)) return true;
      const origin = originOf(handler);
      throw notLeader(
        // An event of a microservice has no waiting client. Nest would log an `RpcException`.
        origin === 'event' ? origin : transport,
        leadership,
        label,
      );
    };
    const election = leadership instanceof NodeLeadership && leadership.awaitElection();
    return election ? election.then(admit) : admit();
  }
}
