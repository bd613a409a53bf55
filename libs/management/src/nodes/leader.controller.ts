/** The leader, and the end of its term. */
import { Inject } from '@nestjs/common';
import { ClusterLeadership } from '@nest-cluster/core';
import { ManagementController } from '../routing/management-controller.decorator.js';
import { Problem, notFound } from '../http/problem.js';
import { Route, type Answer, type Input } from '../routing/route.decorator.js';
import { leaderOperations as calls } from '../openapi/operations.js';
import { NodeCommands } from './node-commands.js';
import { OwnView } from './own-view.js';
import { AuditLog } from '../access/audit-log.js';
import type { NodeReport } from '../openapi/response-types.js';
import { unwrapLeadership } from '@nest-cluster/core/internal';

@ManagementController()
export class LeaderController {
  constructor(
    @Inject(AuditLog) private readonly audit: AuditLog,
    @Inject(OwnView) private readonly own: OwnView,
    @Inject(NodeCommands) private readonly commands: NodeCommands,
    @Inject(ClusterLeadership)
    private readonly leadership: Readonly<ClusterLeadership>,
  ) {}

  @Route(calls.show)
  show(): Answer<typeof calls.show> {
    return this.leader();
  }

  @Route(calls.stepDown)
  async stepDown({ request }: Input<typeof calls.stepDown>): Promise<Answer<typeof calls.stepDown>> {
    const { node } = this.leader();
    await this.audit.recordAction(request, { action: 'leader.stepDown', target: node }, () =>
      this.commands.send(node, { do: 'stepDown' }),
    );
    return { node, accepted: 'stepDown' };
  }

  /** For load balancers that only send traffic to the leader. The only call without a token. */
  @Route(calls.readiness)
  readiness(): Answer<typeof calls.readiness> {
    const { token } = this.leadership;
    // Behind such a load balancer, an operator must still reach a cluster that holds its work.
    const { holdsWork, hasLease } = unwrapLeadership(this.leadership);
    if (holdsWork === true ? hasLease : this.leadership.isLeader()) return { leader: true, token };
    const name = this.leadership.leader?.name;
    const who = name === undefined ? 'there is no known leader' : `${name} leads`;
    throw new Problem(503, 'CLUSTER_NOT_LEADER', `this node does not lead; ${who}`);
  }

  private leader(): NonNullable<NodeReport['leader']> {
    const leader = this.own.leader();
    if (leader === null) throw notFound('there is no known leader');
    return leader;
  }
}
