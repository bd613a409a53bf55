/** Scheduled jobs. The cluster records what an operator asks for, and the node of the job does it. */
import { Inject } from '@nestjs/common';
import { ClusterCrons, type CronStatus } from '@nest-cluster/core';
import { findCronState, JobStatus } from '@nest-cluster/core/internal';
import type { HttpRequest } from '../http/http.js';
import { ManagementController } from '../routing/management-controller.decorator.js';
import { badRequest, notFound } from '../http/problem.js';
import { maySeeValues } from '../http/request-access.js';
import { Route, type Answer, type Input } from '../routing/route.decorator.js';
import { cronOperations as calls } from '../openapi/operations.js';
import { AuditLog } from '../access/audit-log.js';
import type { CronResponse } from '../openapi/response-types.js';

@ManagementController()
export class CronsController {
  constructor(
    @Inject(AuditLog) private readonly audit: AuditLog,
    @Inject(ClusterCrons) private readonly crons: ClusterCrons,
    @Inject(JobStatus) private readonly status: JobStatus,
  ) {}

  @Route(calls.list)
  list({ request, query }: Input<typeof calls.list>): Answer<typeof calls.list> {
    // Both values list all jobs, but the document allows no other.
    void query.all;
    return this.crons.list().map((job) => responseOf(job, request));
  }

  @Route(calls.act)
  async act({ request, path }: Input<typeof calls.act>): Promise<Answer<typeof calls.act>> {
    const { name, action } = path;
    await this.status.awaitCopy();
    const job = this.crons.list().find((each) => each.name === name);
    if (job === undefined) throw notFound(`no job is named ${JSON.stringify(name)}`);
    if (action === 'cancel' && (job.nodes.length > 0 || job.isDisabled))
      throw badRequest('a node has this job; pause it instead');
    if (action === 'run' && job.isDisabled) throw badRequest('this job is disabled on all nodes');
    await this.audit.recordAction<unknown>(request, { action: `job.${action}`, target: name }, () =>
      this.crons[action](name),
    );
    return { job: name, accepted: action };
  }
}

export function responseOf(status: CronStatus, request: HttpRequest): CronResponse {
  const {
    id: name,
    expression,
    timeZone,
    next,
    missed,
    isPaused,
    running,
    history,
    failures,
    nodes,
    last: end,
  } = status;
  const last = end && {
    scheduledAt: end.scheduledAt,
    endedAt: end.endedAt,
    node: end.node,
    result: end.result,
    error: end.error,
  };
  const run = running && {
    node: running.node,
    scheduledAt: running.scheduledAt,
    startedAt: running.startedAt,
    attempt: running.attempt,
    ...(running.postponedAt !== undefined && { postponedAt: running.postponedAt }),
    ...(running.postponedTo !== undefined && { postponedTo: running.postponedTo }),
  };
  return {
    name,
    expression,
    timeZone,
    next,
    paused: isPaused,
    missed,
    running: run,
    ...(status.requestedAt !== undefined && { requestedAt: status.requestedAt }),
    last,
    state: findCronState(status),
    // A stack names files of the server, which are not for the read-only token.
    history: maySeeValues(request) ? history : history.map(({ stack: _stack, ...run }) => run),
    failures,
    nodes,
  };
}
