/** The pause of all schedules of one handler. */
import { Inject } from '@nestjs/common';
import { ClusterCrons } from '@nest-cluster/core';
import { JobStatus } from '@nest-cluster/core/internal';
import { AuditLog } from '../access/audit-log.js';
import { notFound } from '../http/problem.js';
import { Route, type Answer, type Input } from '../routing/route.decorator.js';
import { scheduleOperations as calls } from '../openapi/operations.js';
import { ManagementController } from '../routing/management-controller.decorator.js';

@ManagementController()
export class HandlersController {
  constructor(
    @Inject(AuditLog) private readonly audit: AuditLog,
    @Inject(ClusterCrons) private readonly crons: ClusterCrons,
    @Inject(JobStatus) private readonly status: JobStatus,
  ) {}

  @Route(calls.actOnHandler)
  async act({ request, path }: Input<typeof calls.actOnHandler>): Promise<Answer<typeof calls.actOnHandler>> {
    const { name, action } = path;
    await this.status.awaitCopy();
    if (!this.crons.handlers().some((handler) => handler.name === name))
      throw notFound(`no handler is named ${JSON.stringify(name)}`);
    const job = `${name}/*`;
    await this.audit.recordAction(request, { action: `schedule.${action}`, target: job }, () =>
      this.crons[`${action}Handler`](name),
    );
    return { job, accepted: action };
  }
}
