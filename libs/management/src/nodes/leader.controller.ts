/** The leader, and the end of its term. */
import { Delete, Get, Inject, Req, Res } from '@nestjs/common';
import { ClusterLeadership } from '@nest-cluster/core';
import { OpenTo } from '../access/open-to.decorator.js';
import { answer, type HttpRequest, type HttpResponse } from '../http/http.js';
import { ManagementController } from '../routing/management-controller.decorator.js';
import { Problem, notFound } from '../http/problem.js';
import { Operation } from '../openapi/operation.js';
import { leaderOperations } from '../openapi/operations.js';
import { NodeCommands } from './node-commands.js';
import type { NodeReport } from './node-report.js';
import type { CommandResponse } from './nodes.controller.js';
import { OwnView } from './own-view.js';
import { AuditLog } from '../access/audit-log.js';

@ManagementController('leader')
export class LeaderController {
  constructor(
    @Inject(AuditLog) private readonly audit: AuditLog,
    @Inject(OwnView) private readonly own: OwnView,
    @Inject(NodeCommands) private readonly commands: NodeCommands,
    @Inject(ClusterLeadership)
    private readonly leadership: Pick<
      ClusterLeadership,
      'token' | 'holdsWork' | 'hasLease' | 'isLeader' | 'leader'
    >,
  ) {}

  @Get()
  @OpenTo('readers')
  @Operation(leaderOperations.show)
  show(@Res() response: HttpResponse): void {
    answer(response, 200, this.leader());
  }

  @Delete()
  @Operation(leaderOperations.stepDown)
  async stepDown(@Req() request: HttpRequest, @Res() response: HttpResponse): Promise<void> {
    const { node } = this.leader();
    await this.audit.recordAction(request, { action: 'leader.stepDown', target: node }, () =>
      this.commands.send(node, { do: 'stepDown' }),
    );
    answer(response, 202, { node, accepted: 'stepDown' } satisfies CommandResponse);
  }

  /** For load balancers that only send traffic to the leader. The only call without a token. */
  @Get('readiness')
  @OpenTo('everybody')
  @Operation(leaderOperations.readiness)
  readiness(@Res() response: HttpResponse): void {
    const { token } = this.leadership;
    // Behind such a load balancer, an operator must still reach a cluster that holds its work.
    const { holdsWork, hasLease } = this.leadership;
    if (holdsWork === true ? hasLease : this.leadership.isLeader())
      return answer(response, 200, { leader: true, token });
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
