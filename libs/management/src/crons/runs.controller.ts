/** The history of runs. */
import { Inject } from '@nestjs/common';
import { ClusterCrons } from '@nest-cluster/core';
import { RunSearch } from '@nest-cluster/core/internal';
import { AuditLog } from '../access/audit-log.js';
import { maySeeValues } from '../http/request-access.js';
import { Route, type Answer, type Input } from '../routing/route.decorator.js';
import { runOperations as calls } from '../openapi/run-operations.js';
import { ManagementController } from '../routing/management-controller.decorator.js';

const HOUR_MS = 3_600_000;
/** The length and the number of steps. One more than fit, because the last one has only begun. */
const STEPS = {
  hour: [HOUR_MS / 30, 31],
  day: [HOUR_MS, 25],
  week: [6 * HOUR_MS, 29],
  month: [24 * HOUR_MS, 31],
} as const;

@ManagementController()
export class RunsController {
  constructor(
    @Inject(AuditLog) private readonly audit: AuditLog,
    @Inject(ClusterCrons) private readonly crons: ClusterCrons,
    @Inject(RunSearch) private readonly search: RunSearch,
  ) {}

  @Route(calls.list)
  async list({ request, query }: Input<typeof calls.list>): Promise<Answer<typeof calls.list>> {
    const after = query.cursor;
    const { runs, next, ...coverage } = await this.crons.listRuns({
      handler: query.handler,
      name: query.name,
      search: query.search,
      givenUp: query.givenUp,
      result: query.result,
      since: readTime(query.since),
      until: readTime(query.until),
      limit: query.limit,
      after,
    });
    const shown = maySeeValues(request) ? runs : runs.map((run) => ({ ...run, stack: null }));
    return { runs: shown, cursor: next, ...coverage };
  }

  @Route(calls.count)
  async count({ query }: Input<typeof calls.count>): Promise<Answer<typeof calls.count>> {
    const [stepMs, length] = STEPS[query.period];
    return this.search.countRuns(query.handler, stepMs, length);
  }

  @Route(calls.delete)
  async delete({ request, query }: Input<typeof calls.delete>): Promise<Answer<typeof calls.delete>> {
    const { handler, name } = query;
    const target = handler === undefined ? name : `${handler}/${name}`;
    const deleted = await this.audit.recordAction(request, { action: 'runs.delete', target }, () =>
      handler === undefined ? this.crons.deleteRuns(name) : this.crons.deleteRuns(handler, name),
    );
    return { deleted };
  }
}

function readTime(given: string | undefined): number | string | undefined {
  // A plus sign that is not encoded arrives as a space.
  return given !== undefined && /^\d+$/.test(given) ? Number(given) : given?.replace(/ (?=\d\d:\d\d$)/, '+');
}
