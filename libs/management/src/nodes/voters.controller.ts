/** The recovery of a lost majority (V8), and the reports of lost decisions (V5). */
import { Inject } from '@nestjs/common';
import { Cluster } from '@nest-cluster/core';
import { ManagementController } from '../routing/management-controller.decorator.js';
import { badRequest } from '../http/problem.js';
import { Route, type Answer, type Input } from '../routing/route.decorator.js';
import { voterOperations as calls } from '../openapi/operations.js';
import { plainValue } from '../http/plain-value.js';
import { AuditLog } from '../access/audit-log.js';

@ManagementController()
export class VotersController {
  constructor(
    @Inject(AuditLog) private readonly audit: AuditLog,
    @Inject(Cluster) private readonly cluster: Cluster,
  ) {}

  @Route(calls.recover)
  async recover({ request, readFields }: Input<typeof calls.recover>): Promise<Answer<typeof calls.recover>> {
    const { ended } = await readFields();
    if (!Array.isArray(ended) || !ended.every((name) => typeof name === 'string'))
      throw badRequest('ended must list the names of the voters that have ended');
    await this.audit.recordAction(request, { action: 'voters.recover', target: ended.join(', ') }, () =>
      this.cluster.recover({ ended }),
    );
    return this.cluster.voters;
  }

  @Route(calls.losses)
  losses(): Answer<typeof calls.losses> {
    const losses = this.cluster.losses.map(({ cause, at, conflicts }) => ({
      cause,
      at,
      conflicts: conflicts.map(({ kind, key, kept, dropped }) => ({
        kind,
        key,
        kept: plainValue(kept ?? null).value,
        dropped: plainValue(dropped).value,
      })),
    }));
    return { losses };
  }
}
