/** Scheduled jobs. The cluster records what an operator asks for, and the node of the job does it. */
import { Get, Inject, Post, Req, Res } from '@nestjs/common';
import { ClusterCrons, type CronStatus } from '@nest-cluster/core';
import { findCronState, JobStatus } from '@nest-cluster/core/internal';
import { OpenTo } from '../access/open-to.decorator.js';
import { answer, pathOf, type HttpRequest, type HttpResponse } from '../http/http.js';
import { flagOf, nameOf } from '../http/input.js';
import { ManagementController } from '../routing/management-controller.decorator.js';
import { badRequest, notFound } from '../http/problem.js';
import { maySeeValues } from '../http/request-access.js';
import { RESOLVED_MANAGEMENT, type ResolvedManagement } from '../management-options.js';
import { Operation } from '../openapi/operation.js';
import { cronOperations } from '../openapi/operations.js';
import { AuditLog } from '../access/audit-log.js';

/** A scheduled job. Times are wall clock times in milliseconds since 1970. */
export interface CronResponse {
  /** Its name. */
  readonly name: string;
  /** Its cron expression. */
  readonly expression: string;
  /** Time zone of the expression. */
  readonly timeZone: string;
  /** The next tick; null while the job is paused. */
  readonly next: number | null;
  /** No runs start until it is resumed. */
  readonly paused: boolean;
  /** Number of missed ticks since the start of the cluster. */
  readonly missed: number;
  /** The current run; null if there is none. */
  readonly running: {
    readonly node: string;
    readonly scheduledAt: number;
    readonly startedAt: number;
    readonly attempt: number;
    /** Since when it has waited for the lock, permit or rate limit of its method. */
    readonly postponedAt?: number;
    /** The method itself has postponed the run until then. */
    readonly postponedTo?: number;
  } | null;
  /** When a run was requested that no node has taken yet. Missing without one. */
  readonly requestedAt?: number;
  /** The last run that has ended; null before the first one. */
  readonly last: CronStatus['last'];
  /** `failed` means that its last run has failed. `blocked` means that it is due, and no node runs it. `stopped` means that its timer is stopped on the leader. */
  readonly state:
    'scheduled' | 'running' | 'retrying' | 'failed' | 'blocked' | 'paused' | 'stopped' | 'disabled';
  /** The last runs, latest first. The read-only token gets no `stack`. */
  readonly history: CronStatus['history'];
  /** Number of runs in a row that have failed. */
  readonly failures: number;
  /** Names of the nodes that can run it. */
  readonly nodes: readonly string[];
}

const ACTIONS = ['run', 'pause', 'resume', 'cancel'] as const;

@ManagementController('crons')
export class CronsController {
  constructor(
    @Inject(AuditLog) private readonly audit: AuditLog,
    @Inject(ClusterCrons) private readonly crons: ClusterCrons,
    @Inject(RESOLVED_MANAGEMENT) private readonly management: ResolvedManagement,
    @Inject(JobStatus) private readonly status: JobStatus,
  ) {}

  @Get()
  @OpenTo('readers')
  @Operation(cronOperations.list)
  list(@Req() request: HttpRequest, @Res() response: HttpResponse): void {
    // Both values list all jobs, but the document allows no other.
    flagOf(request, 'all');
    answer(
      response,
      200,
      this.crons.list().map((job) => responseOf(job, request)),
    );
  }

  @Post(':name/:action')
  @Operation(cronOperations.act)
  async act(@Req() request: HttpRequest, @Res() response: HttpResponse): Promise<void> {
    const action = actionOf(request);
    const name = nameOf(request, this.management.path, 'crons', action);
    await this.status.awaitCopy();
    const job = this.crons.list().find((each) => each.name === name);
    if (job === undefined) throw notFound(`no job is named ${JSON.stringify(name)}`);
    if (action === 'cancel' && (job.nodes.length > 0 || job.isDisabled))
      throw badRequest('a node has this job; pause it instead');
    if (action === 'run' && job.isDisabled) throw badRequest('this job is disabled on all nodes');
    await this.audit.recordAction<unknown>(request, { action: `job.${action}`, target: name }, () =>
      this.crons[action](name),
    );
    answer(response, 202, { job: name, accepted: action });
  }
}

/** Another action is no call, which `nameOf` rejects. */
export function actionOf(request: HttpRequest): (typeof ACTIONS)[number] {
  return ACTIONS.find((known) => pathOf(request).replace(/\/$/, '').endsWith(`/${known}`)) ?? 'run';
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
