/** The history of runs. */
import { Delete, Get, Inject, Req, Res } from '@nestjs/common';
import { ClusterCrons, type ClusterRun, type RunCoverage } from '@nest-cluster/core';
import { RUN_RESULTS, RunSearch } from '@nest-cluster/core/internal';
import { AuditLog } from '../access/audit-log.js';
import { OpenTo } from '../access/open-to.decorator.js';
import { answer, type HttpRequest, type HttpResponse } from '../http/http.js';
import { flagOf, oneOf, parameter, wholeNumber } from '../http/input.js';
import { badRequest } from '../http/problem.js';
import { maySeeValues } from '../http/request-access.js';
import { KEYS_PER_PAGE_MAX, RUN_CURSOR, RUN_PERIODS } from '../limits.js';
import { Operation } from '../openapi/operation.js';
import { runOperations } from '../openapi/run-operations.js';
import { ManagementController } from '../routing/management-controller.decorator.js';

/** Response to `GET /cluster/runs`. */
export interface RunsResponse extends RunCoverage {
  /** The latest comes first. The read-only token gets no `stack`. */
  readonly runs: readonly ClusterRun[];
  /** Cursor of the next page; null on the last one. */
  readonly cursor: string | null;
  /** How far back `search` or `givenUp` has looked, if it stopped before the page was full. The cursor goes on from there. */
  readonly searchedSince?: number;
}

/** Response to `GET /cluster/runs/counts`. */
export interface RunCountsResponse extends RunCoverage {
  /** Length of a step, in milliseconds. */
  readonly stepMs: number;
  /** The numbers of runs that began in the step from `at` on. The last step includes the present. */
  readonly steps: readonly Readonly<Record<'at' | ClusterRun['result'], number>>[];
}

const HOUR_MS = 3_600_000;
/** The length and the number of steps. One more than fit, because the last one has only begun. */
const STEPS = {
  hour: [HOUR_MS / 30, 31],
  day: [HOUR_MS, 25],
  week: [6 * HOUR_MS, 29],
  month: [24 * HOUR_MS, 31],
} as const;

@ManagementController('runs')
export class RunsController {
  constructor(
    @Inject(AuditLog) private readonly audit: AuditLog,
    @Inject(ClusterCrons) private readonly crons: ClusterCrons,
    @Inject(RunSearch) private readonly search: RunSearch,
  ) {}

  @Get()
  @OpenTo('readers')
  @Operation(runOperations.list)
  async list(@Req() request: HttpRequest, @Res() response: HttpResponse): Promise<void> {
    const after = parameter(request, 'cursor');
    if (after !== undefined && !RUN_CURSOR.test(after))
      throw badRequest('cursor must be one that a page gave');
    const { runs, next, ...coverage } = await this.crons.listRuns({
      handler: parameter(request, 'handler'),
      name: parameter(request, 'name'),
      search: parameter(request, 'search'),
      givenUp: flagOf(request, 'givenUp'),
      result: oneOf(request, 'result', RUN_RESULTS),
      since: readTime(request, 'since'),
      until: readTime(request, 'until'),
      limit: wholeNumber(request, 'limit', 1, KEYS_PER_PAGE_MAX),
      after,
    });
    const shown = maySeeValues(request) ? runs : runs.map((run) => ({ ...run, stack: null }));
    answer(response, 200, { runs: shown, cursor: next, ...coverage } satisfies RunsResponse);
  }

  @Get('counts')
  @OpenTo('readers')
  @Operation(runOperations.count)
  async count(@Req() request: HttpRequest, @Res() response: HttpResponse): Promise<void> {
    const [stepMs, length] = STEPS[oneOf(request, 'period', RUN_PERIODS) ?? 'day'];
    const counts = await this.search.countRuns(parameter(request, 'handler'), stepMs, length);
    answer(response, 200, counts satisfies RunCountsResponse);
  }

  @Delete()
  @Operation(runOperations.delete)
  async delete(@Req() request: HttpRequest, @Res() response: HttpResponse): Promise<void> {
    const [handler, name] = [parameter(request, 'handler'), parameter(request, 'name')];
    if (name === undefined) throw badRequest('name is missing; for a schedule, pass its handler too');
    const target = handler === undefined ? name : `${handler}/${name}`;
    const deleted = await this.audit.recordAction(request, { action: 'runs.delete', target }, () =>
      handler === undefined ? this.crons.deleteRuns(name) : this.crons.deleteRuns(handler, name),
    );
    answer(response, 200, { deleted });
  }
}

function readTime(request: HttpRequest, name: string): number | string | undefined {
  const given = parameter(request, name);
  // A plus sign that is not encoded arrives as a space.
  return given !== undefined && /^\d+$/.test(given) ? Number(given) : given?.replace(/ (?=\d\d:\d\d$)/, '+');
}
