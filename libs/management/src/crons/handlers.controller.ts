/** The pause of all schedules of one handler. */
import { Inject, Post, Req, Res } from '@nestjs/common';
import { ClusterCrons } from '@nest-cluster/core';
import { JobStatus } from '@nest-cluster/core/internal';
import { AuditLog } from '../access/audit-log.js';
import { answer, type HttpRequest, type HttpResponse } from '../http/http.js';
import { nameOf } from '../http/input.js';
import { notFound } from '../http/problem.js';
import { RESOLVED_MANAGEMENT, type ResolvedManagement } from '../management-options.js';
import { Operation } from '../openapi/operation.js';
import { scheduleOperations } from '../openapi/operations.js';
import { ManagementController } from '../routing/management-controller.decorator.js';
import { actionOf } from './crons.controller.js';

@ManagementController('handlers')
export class HandlersController {
  constructor(
    @Inject(AuditLog) private readonly audit: AuditLog,
    @Inject(ClusterCrons) private readonly crons: ClusterCrons,
    @Inject(RESOLVED_MANAGEMENT) private readonly management: ResolvedManagement,
    @Inject(JobStatus) private readonly status: JobStatus,
  ) {}

  @Post(':name/:action')
  @Operation(scheduleOperations.actOnHandler)
  async act(@Req() request: HttpRequest, @Res() response: HttpResponse): Promise<void> {
    const action = actionOf(request) === 'resume' ? 'resume' : 'pause';
    const name = nameOf(request, this.management.path, 'handlers', action);
    await this.status.awaitCopy();
    if (!this.crons.handlers().some((handler) => handler.name === name))
      throw notFound(`no handler is named ${JSON.stringify(name)}`);
    const job = `${name}/*`;
    await this.audit.recordAction(request, { action: `schedule.${action}`, target: job }, () =>
      this.crons[`${action}Handler`](name),
    );
    answer(response, 202, { job, accepted: action });
  }
}
