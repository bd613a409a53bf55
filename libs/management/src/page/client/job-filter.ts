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
  /** The operator wants a search inside names, even if it must scan. */
  readonly scans: boolean;
}

export interface FilterCount {
  readonly count: number;
  readonly isLowerBound: boolean;
}

/** An open page repeats its query every few seconds, so it avoids a scan of more schedules. */
const FEW_MAX = 1_000;

export function areMany(handlers: Handlers): boolean {
  return handlers.reduce((sum, { schedules }) => sum + schedules, 0) > FEW_MAX;
}

/** Among many schedules, the query uses what their index can answer: the start of the name, and those that keep failing. */
export function queryOf(
  { state, search, handler, scans }: JobFilter,
  usesIndex: boolean,
): Record<string, string> {
  const name = usesIndex && !scans ? { namePrefix: search } : { search };
  const failed = usesIndex ? { failing: 'true' } : { state, withPaused: 'true', withFailing: 'true' };
  const query = {
    handler,
    ...name,
    ...(state === 'failed' ? failed : state === 'due' ? { due: 'true' } : { state }),
  };
  return Object.fromEntries(Object.entries(query).filter(([, value]) => value));
}

/** Says that nothing matches only if all names were searched as a whole. */
export function describeResult(
  query: Readonly<Record<string, string>>,
  { schedules, cursor }: Pick<SchedulesResponse, 'schedules' | 'cursor'>,
  page: number,
): string {
  const { namePrefix, search, due } = query;
  const scope = namePrefix
    ? ` Searched only for names that begin with “${namePrefix}”, with these capitals.`
    : '';
  if (due && (namePrefix || search)) return `Searched among the 1,000 that have waited longest.${scope}`;
  if (schedules.length > 0) return due ? 'These have waited longest.' : `Page ${page}${scope && `.${scope}`}`;
  if (cursor !== null) return `Found none in this part of the schedules. Next searches on.${scope}`;
  if (page > 1) return `Found none in the last part of the schedules.${scope}`;
  return scope ? `Found none.${scope}` : 'No schedule matches.';
}

/** A job waits for no place, so it is due only while no node runs it. A failed one stays in sight until a run of it succeeds. */
export function isInState(job: CronResponse, state: string): boolean {
  if (state === 'failed' && job.failures > 0) return job.state !== 'disabled';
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
  const failing = sumOf((handler) => handler.failing);
  exact['failed'] = areMany(handlers) ? failing : Math.max(failing, counts.states.failed);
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
