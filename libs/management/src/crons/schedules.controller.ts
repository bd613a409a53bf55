/** Schedules that were made at run time. */
import { Get, Inject, Post, Req, Res } from '@nestjs/common';
import { ClusterCrons, type CronStatus, type ScheduleHandlerStatus } from '@nest-cluster/core';
import { findCronState, JobStatus, RUNTIME, type Runtime } from '@nest-cluster/core/internal';
import { OpenTo } from '../access/open-to.decorator.js';
import { answer, type HttpRequest, type HttpResponse } from '../http/http.js';
import { flagOf, nameOf, oneOf, pageOf, parameter } from '../http/input.js';
import { ManagementController } from '../routing/management-controller.decorator.js';
import { notFound } from '../http/problem.js';
import { JOB_STATES, KEYS_PER_PAGE_MAX } from '../limits.js';
import { RESOLVED_MANAGEMENT, type ResolvedManagement } from '../management-options.js';
import { Operation } from '../openapi/operation.js';
import { scheduleOperations } from '../openapi/operations.js';
import { encodeCursor } from '../paging/key-page.js';
import { actionOf, responseOf, type CronResponse } from './crons.controller.js';
import { ScheduleCensus } from './schedule-census.js';
import { abridgeData, createScheduleSource, previewOf, type ScheduleSource } from './schedule-previews.js';
import { findSchedules, type FoundSchedules, type ScheduleSearch } from './schedule-search.js';
import { AuditLog } from '../access/audit-log.js';
import { maySeeValues } from '../http/request-access.js';

/** Response to `GET /cluster/schedules`. */
export interface SchedulesResponse {
  /** All handlers, with the numbers of their schedules. */
  readonly handlers: readonly ScheduleHandlerStatus[];
  /** Schedules of this page, sorted. `name` is `handler/name`, and `data` a short text for people. */
  readonly schedules: readonly (CronResponse & {
    readonly at: number | null;
    readonly data: string | null;
  })[];
  /** Cursor of the next page; null on the last one. */
  readonly cursor: string | null;
}

@ManagementController('schedules')
export class SchedulesController {
  private readonly source: ScheduleSource;
  private readonly census: ScheduleCensus;

  constructor(
    @Inject(AuditLog) private readonly audit: AuditLog,
    @Inject(ClusterCrons) private readonly crons: ClusterCrons,
    @Inject(RESOLVED_MANAGEMENT) private readonly management: ResolvedManagement,
    @Inject(JobStatus) private readonly status: JobStatus,
    @Inject(RUNTIME) runtime: Runtime,
  ) {
    this.source = createScheduleSource(crons, status);
    this.census = new ScheduleCensus(this.source, runtime);
  }

  @Get()
  @OpenTo('readers')
  @Operation(scheduleOperations.list)
  async list(@Req() request: HttpRequest, @Res() response: HttpResponse): Promise<void> {
    const search = searchOf(request);
    const found = await (flagOf(request, 'due') ? this.findDue(search) : findSchedules(this.source, search));
    const schedules = found.schedules.map((status) => ({
      ...responseOf(status, request),
      at: status.at,
      data: maySeeValues(request) ? previewOf(status.data) : null,
    }));
    const cursor = found.last === undefined ? null : encodeCursor(found.last);
    answer(response, 200, { handlers: this.crons.handlers(), schedules, cursor } satisfies SchedulesResponse);
  }

  @Get('counts')
  @OpenTo('readers')
  @Operation(scheduleOperations.count)
  async count(@Req() request: HttpRequest, @Res() response: HttpResponse): Promise<void> {
    await this.status.awaitCopy();
    answer(response, 200, await this.census.countSchedules(parameter(request, 'handler')));
  }

  @Post(':name/:action')
  @Operation(scheduleOperations.act)
  async act(@Req() request: HttpRequest, @Res() response: HttpResponse): Promise<void> {
    const action = actionOf(request);
    const id = nameOf(request, this.management.path, 'schedules', action);
    await this.audit.recordAction(request, { action: `schedule.${action}`, target: id }, () =>
      this.changeSchedule(id, action),
    );
    answer(response, 202, { job: id, accepted: action });
  }

  /** There is one page, because the head of a queue changes all the time. */
  private async findDue({
    handler,
    failing,
    prefix,
    limit,
    matches,
  }: ScheduleSearch): Promise<FoundSchedules> {
    await this.status.awaitCopy();
    const due = await this.status.listDue(
      handler,
      failing || prefix || matches ? KEYS_PER_PAGE_MAX : limit,
      abridgeData,
    );
    const schedules = due.filter(
      (each) =>
        each.id.startsWith(prefix) && (!failing || each.problem === 'failing') && (matches?.(each) ?? true),
    );
    return { schedules: schedules.slice(0, limit), last: undefined };
  }

  private async changeSchedule(id: string, action: ReturnType<typeof actionOf>): Promise<void> {
    const [handler = '', ...name] = id.split('/');
    const result = await this.crons[action](handler, name.join('/')).catch(
      (error: { readonly code?: unknown }) => {
        if (error.code === 'CLUSTER_NO_HANDLER' || error.code === 'CLUSTER_KEY_INVALID') return 'absent';
        throw error;
      },
    );
    if (result === 'absent')
      throw notFound(`no schedule is named ${JSON.stringify(id)}; names are handler/name`);
  }
}

function searchOf(request: HttpRequest): ScheduleSearch {
  const state = oneOf(request, 'state', JOB_STATES);
  const search = parameter(request, 'search')?.toLowerCase() ?? '';
  const withPaused = state === 'failed' && flagOf(request, 'withPaused') === true;
  const matches = (each: CronStatus): boolean =>
    each.id.toLowerCase().includes(search) &&
    (!state || findCronState(each) === state || (withPaused && each.isPaused && each.failures > 0));
  return {
    ...pageOf(request),
    handler: parameter(request, 'handler'),
    failing: oneOf(request, 'failing', ['true', 'false']) === 'true',
    matches: state || search ? matches : undefined,
  };
}
