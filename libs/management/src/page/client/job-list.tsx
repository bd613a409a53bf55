/** The jobs, and a page of the schedules that were made at run time, filtered by state, name and handler. */
import type {
  HandlerResponse,
  ScheduleCountsResponse,
  SchedulesResponse,
} from '@nest-cluster/management/internal';
import type { JSX } from 'preact';
import type { Api } from './api.js';
import { Button, Card, SearchField, Switch } from './controls.js';
import { quantity } from './format.js';
import { HandlerList } from './handler-list.js';
import { areMany, countOf, describeResult, isInState, queryOf, type JobFilter } from './job-filter.js';
import { JobRow, type ShownJob } from './job-row.js';
import { SelectionBar, useSelection } from './job-selection.js';
import type { JobSummary } from './job-summary.js';
import { RunChart } from './load-charts.js';
import { usePage } from './page-state.js';
import { addressOf, parameterOf, setParameters } from './route.js';
import { useQuery, useStateOf } from './use-query.js';

const SCHEDULES_PER_PAGE = '50';
const STATES = ['', ...'failed retrying blocked due running scheduled paused stopped disabled'.split(' ')];

export function JobsView({ summary }: { readonly summary: JobSummary }): JSX.Element {
  const { api } = usePage();
  const { jobs = [], handlers = [] } = summary;
  const [state, search] = [parameterOf('state'), parameterOf('search')];
  // A link may name a job, or a handler that is gone.
  const own = handlers.filter(({ name }) => name === parameterOf('handler'));
  const handler = own[0]?.name ?? '';
  const filter: JobFilter = { state, search, handler, scans: parameterOf('part') !== '' };
  const usesIndex = areMany(handler ? own : handlers);
  const query = queryOf(filter, usesIndex);
  /** The cursors of the pages up to the current one. */
  const [cursors, turnTo] = useStateOf<readonly string[]>(JSON.stringify(query), []);
  const page = useQuery(summary.handlers && JSON.stringify([query, cursors]), () =>
    readPage(api, query, cursors.at(-1)),
  );
  const counts = useQuery(summary.handlers && handler, () => api.scheduleCounts(handler)).data;
  // A new filter ends the selection, so no action hits what the operator no longer sees.
  const selection = useSelection(JSON.stringify(filter));
  const matching = jobs.filter(
    (job) => !handler && isInState(job, state) && job.name.toLowerCase().includes(search.toLowerCase()),
  );
  const { schedules = [], cursor } = page.data ?? {};
  const error = summary.error ?? page.error;
  const count =
    jobs.length === 0
      ? 'No node has a method with @ClusterCron().'
      : `${matching.length} of ${jobs.length} shown`;
  const rowsOf = (list: readonly ShownJob[]): JSX.Element[] =>
    list.map((job) => (
      <JobRow
        key={job.name}
        job={job}
        handler={handlers.find(({ name }) => 'at' in job && job.name.startsWith(`${name}/`))}
        isSelected={selection.has(job)}
        select={(isSelected) => selection.select([job], isSelected)}
      />
    ));

  return (
    <>
      <RunChart />
      {handlers.length > 0 && <HandlerList handlers={handlers} counts={counts} />}
      <div class="row">
        <StateFilter jobs={handler ? [] : jobs} handlers={handler ? own : handlers} counts={counts} />
        <SearchField id="job-search" parameter="search" label="Filter by name" />
      </div>
      <SelectionBar
        selection={selection}
        jobs={matching}
        schedules={page.data?.schedules ?? (page.error ? [] : undefined)}
        query={cursor || cursors.length > 0 ? query : undefined}
      />
      {(matching.length > 0 || handlers.length === 0 || error) && (
        <Card
          id="jobs"
          title="Jobs"
          head={
            <p id="job-count" class="small" role="status">
              {error ? `This list may be outdated: ${error}` : summary.jobs && count}
            </p>
          }
        >
          <ul id="job-list">{rowsOf(matching)}</ul>
        </Card>
      )}
      {handlers.length > 0 && (
        <Card
          id="schedules"
          title="Schedules"
          head={
            usesIndex &&
            search && (
              <Switch id="schedules-part" parameter="part" label="also inside names, which is slower" />
            )
          }
        >
          <ul id="schedule-list">{rowsOf(schedules)}</ul>
          <div class="actions">
            {cursors.length > 0 && (
              <button type="button" id="schedules-previous" onClick={() => turnTo(cursors.slice(0, -1))}>
                Previous
              </button>
            )}
            <span id="schedules-page" role="status">
              {page.data
                ? describeResult(query, page.data, cursors.length + 1)
                : (page.error ?? 'Searching…')}
            </span>
            {search && (
              <a id="schedules-past" href={addressOf('runs', { handler, name: search })}>
                Look in the history
              </a>
            )}
            {page.last?.cursor && (
              <button
                type="button"
                id="schedules-next"
                onClick={() => cursor && turnTo([...cursors, cursor])}
              >
                Next
              </button>
            )}
          </div>
        </Card>
      )}
    </>
  );
}

/** A schedule with the very name stands first, because thousands of longer names of other handlers may sort before it. */
async function readPage(
  api: Api,
  query: Readonly<Record<string, string>>,
  cursor = '',
): Promise<SchedulesResponse> {
  const page = await api.schedules({ ...query, limit: SCHEDULES_PER_PAGE, cursor });
  const { namePrefix: name, ...others } = query;
  if (!name || cursor || page.cursor === null) return page;
  const { schedules: named } = await api.schedules({ ...others, name, limit: SCHEDULES_PER_PAGE });
  return {
    ...page,
    schedules: [...new Map([...named, ...page.schedules].map((each) => [each.name, each])).values()],
  };
}

interface StateFilterProps {
  readonly jobs: readonly ShownJob[];
  readonly handlers: readonly HandlerResponse[];
  readonly counts: ScheduleCountsResponse | undefined;
}

function StateFilter({ jobs, handlers, counts }: StateFilterProps): JSX.Element {
  return (
    <div id="job-states" class="row chips grow" role="group" aria-label="Filter by state">
      {STATES.map((state) => {
        const { count, isLowerBound } = counts ? countOf(state, jobs, handlers, counts) : {};
        return (
          <Button
            class={count && ['failed', 'blocked'].includes(state) ? 'bad' : undefined}
            title={isLowerBound ? 'At least so many. Not all schedules were counted.' : undefined}
            aria-pressed={state === parameterOf('state')}
            act={() => setParameters({ state })}
          >
            {(state || 'all') + (count === undefined ? '' : ` ${quantity(count)}${isLowerBound ? '+' : ''}`)}
          </Button>
        );
      })}
    </div>
  );
}
