/** What the filters of the jobs view ask for, and how many jobs and schedules each would show. */
import type {
  CronResponse,
  ScheduleCountsResponse,
  SchedulesResponse,
} from '@nest-cluster/management/internal';

type Handlers = SchedulesResponse['handlers'];

export interface JobFilter {
  readonly state: string;
  readonly search: string;
  readonly handler: string;
}

export interface FilterCount {
  readonly count: number;
  readonly isLowerBound: boolean;
}

/** An open page repeats its query every few seconds, so it avoids a scan of more schedules. */
const FEW_MAX = 1_000;

export function areMany(counts: ScheduleCountsResponse | undefined): boolean {
  return (counts?.total ?? 0) > FEW_MAX;
}

/** Among many schedules, the query uses what their index can answer: the start of the name, and those that keep failing. */
export function queryOf({ state, search, handler }: JobFilter, usesIndex: boolean): string {
  const prefix = search && handler && !search.startsWith(`${handler}/`) ? `${handler}/${search}` : search;
  const condition = state === 'due' ? { due: 'true' } : { state };
  const query = usesIndex
    ? { handler, prefix, ...(state === 'failed' ? { failing: 'true' } : condition) }
    : { handler, search, ...condition, ...(state === 'failed' && { withPaused: 'true' }) };
  return String(new URLSearchParams(Object.entries(query).filter(([, value]) => value !== '')));
}

/** A job waits for no place, so it is due only while no node runs it. A failed one stays in sight when it is paused. */
export function isInState(job: CronResponse, state: string): boolean {
  if (state === 'failed' && job.state === 'paused') return job.failures > 0;
  return !state || job.state === (state === 'due' ? 'blocked' : state);
}

/** An empty state stands for all. */
export function countOf(
  state: string,
  jobs: readonly CronResponse[],
  handlers: Handlers,
  counts: ScheduleCountsResponse,
): FilterCount {
  const { count, isLowerBound } = countSchedules(state, handlers, counts);
  return { count: count + jobs.filter((job) => isInState(job, state)).length, isLowerBound };
}

function countSchedules(state: string, handlers: Handlers, counts: ScheduleCountsResponse): FilterCount {
  const sumOf = (count: (handler: Handlers[number]) => number): number =>
    handlers.reduce((sum, handler) => sum + count(handler), 0);
  const exact: Record<string, number> = { '': counts.total, due: sumOf(({ due }) => due) };
  const seen: Record<string, number> = { ...counts.states };
  if (areMany(counts)) exact['failed'] = sumOf(({ failing }) => failing);
  if (counts.isPartial) {
    exact['running'] = sumOf(({ running }) => running);
    exact['blocked'] = sumOf(({ nodes, schedules }) => (nodes.length === 0 ? schedules : 0));
    exact['stopped'] = exact['disabled'] = 0;
    const held = sumOf(({ isPaused, nodes, schedules, running, failing }) =>
      isPaused && nodes.length > 0 ? Math.max(0, schedules - running - failing) : 0,
    );
    seen['paused'] = Math.max(counts.states.paused, held);
  }
  return { count: exact[state] ?? seen[state] ?? 0, isLowerBound: counts.isPartial && !(state in exact) };
}
