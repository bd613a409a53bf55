/** Schedules that were made at run time. */
import { Inject } from '@nestjs/common';
import { ClusterCrons, type CronStatus } from '@nest-cluster/core';
import { findCronState, JobStatus, RUNTIME, type Runtime } from '@nest-cluster/core/internal';
import { ManagementController } from '../routing/management-controller.decorator.js';
import { badRequest, notFound } from '../http/problem.js';
import { KEYS_PER_PAGE_MAX } from '../limits.js';
import { Route, type Answer, type Input } from '../routing/route.decorator.js';
import { scheduleOperations as calls } from '../openapi/operations.js';
import { encodeCursor, pageOf } from '../paging/key-page.js';
import { responseOf } from './crons.controller.js';
import { ScheduleCensus } from './schedule-census.js';
import { abridgeData, createScheduleSource, previewOf, type ScheduleSource } from './schedule-previews.js';
import {
  findByStarts,
  findSchedules,
  listIdsOf,
  type FoundSchedules,
  type ScheduleSearch,
} from './schedule-search.js';
import { AuditLog } from '../access/audit-log.js';
import { maySeeValues } from '../http/request-access.js';

@ManagementController()
export class SchedulesController {
  private readonly source: ScheduleSource;
  private readonly census: ScheduleCensus;

  constructor(
    @Inject(AuditLog) private readonly audit: AuditLog,
    @Inject(ClusterCrons) private readonly crons: ClusterCrons,
    @Inject(JobStatus) private readonly status: JobStatus,
    @Inject(RUNTIME) runtime: Runtime,
  ) {
    this.source = createScheduleSource(crons, status);
    this.census = new ScheduleCensus(this.source, runtime);
  }

  @Route(calls.list)
  async list({ request, query }: Input<typeof calls.list>): Promise<Answer<typeof calls.list>> {
    const found = await this.find(query);
    const schedules = found.schedules.map((status) => ({
      ...responseOf(status, request),
      at: status.at,
      data: maySeeValues(request) ? previewOf(status.data) : null,
    }));
    const cursor = found.last === undefined ? null : encodeCursor(found.last);
    return { handlers: this.crons.handlers(), schedules, cursor };
  }

  @Route(calls.count)
  async count({ query }: Input<typeof calls.count>): Promise<Answer<typeof calls.count>> {
    await this.status.awaitCopy();
    return this.census.countSchedules(query.handler);
  }

  @Route(calls.act)
  async act({ request, path }: Input<typeof calls.act>): Promise<Answer<typeof calls.act>> {
    const { action } = path;
    const id = path.name;
    await this.audit.recordAction(request, { action: `schedule.${action}`, target: id }, () =>
      this.changeSchedule(id, action),
    );
    return { job: id, accepted: action };
  }

  private async find(query: Input<typeof calls.list>['query']): Promise<FoundSchedules> {
    const search = searchOf(query);
    const { due, name, namePrefix } = query;
    if (name !== undefined && namePrefix !== undefined)
      throw badRequest('name and namePrefix exclude each other; send one of them');
    const text = name ?? namePrefix;
    if (text === undefined) return due ? this.findDue(search) : findSchedules(this.source, search);
    await this.status.awaitCopy();
    const starts = listIdsOf(
      text,
      search.handler === undefined ? this.crons.handlers().map((each) => each.name) : [search.handler],
    );
    if (!due) return findByStarts(this.source, search, starts, name !== undefined);
    const isNamed = ({ id }: CronStatus): boolean =>
      starts.some((start) => (name === undefined ? id.startsWith(start) : id === start));
    return this.findDue({ ...search, matches: (each) => isNamed(each) && (search.matches?.(each) ?? true) });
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

  private async changeSchedule(id: string, action: Input<typeof calls.act>['path']['action']): Promise<void> {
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

function searchOf(query: Input<typeof calls.list>['query']): ScheduleSearch {
  const { state } = query;
  const search = query.search?.toLowerCase() ?? '';
  const withPaused = state === 'failed' && query.withPaused === true;
  const withFailing = query.withFailing === true && state === 'failed';
  const matches = (each: CronStatus): boolean =>
    each.id.toLowerCase().includes(search) &&
    (!state ||
      findCronState(each) === state ||
      (withPaused && each.isPaused && each.failures > 0) ||
      (withFailing && each.problem === 'failing'));
  return {
    ...pageOf(query),
    handler: query.handler,
    failing: query.failing ?? false,
    matches: state || search ? matches : undefined,
  };
}
