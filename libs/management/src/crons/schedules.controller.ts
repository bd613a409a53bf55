/** Schedules that were made at run time. */
import { inspect } from 'node:util';
import { Get, Inject, Post, Req, Res } from '@nestjs/common';
import { ClusterCrons, type ScheduleHandlerStatus } from '@nest-cluster/core';
import { answer, type HttpRequest, type HttpResponse } from '../http/http.js';
import { nameOf, oneOf, pageOf, parameter } from '../http/input.js';
import { ManagementController } from '../http/management-controller.decorator.js';
import { notFound } from '../http/problem.js';
import { RESOLVED_MANAGEMENT, type ResolvedManagement } from '../management-options.js';
import { Operation } from '../openapi/operation.js';
import { scheduleOperations } from '../openapi/operations.js';
import { encodeCursor } from '../store/key-page.js';
import { actionOf, responseOf, type CronResponse } from './crons.controller.js';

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

const DATA_CHARS_MAX = 500;

@ManagementController('schedules')
export class SchedulesController {
  constructor(
    @Inject(ClusterCrons) private readonly crons: ClusterCrons,
    @Inject(RESOLVED_MANAGEMENT) private readonly management: ResolvedManagement,
  ) {}

  @Get()
  @Operation(scheduleOperations.list)
  list(@Req() request: HttpRequest, @Res() response: HttpResponse): void {
    const { limit, after } = pageOf(request);
    const failing = oneOf(request, 'failing', ['true', 'false']) === 'true';
    const found = this.crons.list({
      handler: parameter(request, 'handler'),
      failing,
      after,
      limit: limit + 1,
    });
    const schedules = found
      .slice(0, limit)
      .map((status) => ({ ...responseOf(status), at: status.at, data: previewOf(status.data) }));
    const last = found.length > limit ? schedules.at(-1) : undefined;
    const cursor = last ? encodeCursor(last.name) : null;
    answer(response, 200, { handlers: this.crons.handlers(), schedules, cursor } satisfies SchedulesResponse);
  }

  @Post(':name/:action')
  @Operation(scheduleOperations.act)
  async act(@Req() request: HttpRequest, @Res() response: HttpResponse): Promise<void> {
    const action = actionOf(request);
    const id = nameOf(request, this.management.path, 'schedules', action);
    const [handler = '', ...name] = id.split('/');
    const result = await this.crons[action](handler, name.join('/')).catch(
      (error: { readonly code?: unknown }) => {
        if (error.code === 'CLUSTER_NO_HANDLER' || error.code === 'CLUSTER_KEY_INVALID') return 'absent';
        throw error;
      },
    );
    if (result === 'absent')
      throw notFound(`no schedule is named ${JSON.stringify(id)}; names are handler/name`);
    answer(response, 202, { job: id, accepted: action });
  }
}

function previewOf(data: unknown): string | null {
  if (data === undefined) return null;
  const text = inspect(data, { breakLength: Infinity, maxArrayLength: 10, maxStringLength: DATA_CHARS_MAX });
  return text.length > DATA_CHARS_MAX ? `${text.slice(0, DATA_CHARS_MAX)}…` : text;
}
