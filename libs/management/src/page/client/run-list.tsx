/** The history of runs, filtered by name, handler, result and period. */
import type { RunsResponse } from '@nest-cluster/management/internal';
import type { JSX } from 'preact';
import type { Api } from './api.js';
import { Button, Card, Menu, SearchField, Switch } from './controls.js';
import { dateTime, named } from './format.js';
import type { JobSummary } from './job-summary.js';
import { usePage } from './page-state.js';
import { ResultChart } from './result-chart.js';
import { addressOf, parameterOf, setParameters } from './route.js';
import { RESULT_SIGNS, RunTable } from './run-table.js';
import { POLL_MS, useQuery, useStateOf } from './use-query.js';

const PERIOD_HOURS: Readonly<Record<string, number>> = { hour: 1, day: 24, week: 7 * 24, month: 30 * 24 };
const PERIODS = Object.entries({
  '': 'Any time',
  hour: 'Last hour',
  day: 'Last 24 hours',
  week: 'Last 7 days',
  month: 'Last 30 days',
});
const GIVEN_UP = 'given up';
/** A search may read thousands of runs, so the page rests so many times as long before it repeats one. */
const REST_FACTOR = 20;
const REST_MAX_MS = 60_000;

type FoundRuns = RunsResponse & { readonly isWholeName?: boolean };

export function RunsView({
  summary: { jobs = [], handlers = [] },
}: {
  readonly summary: JobSummary;
}): JSX.Element {
  const { api } = usePage();
  const [name, handler, result] = [parameterOf('name'), parameterOf('handler'), parameterOf('result')];
  /** The cursors of the pages up to the current one. */
  const [cursors, turnTo] = useStateOf<readonly string[]>(location.hash, []);
  const pauseOf = (ms: number): number =>
    Math.max(POLL_MS, name || result === GIVEN_UP ? Math.min(REST_FACTOR * ms, REST_MAX_MS) : 0);
  const { data, last, error } = useQuery(
    [location.hash, ...cursors].join(' '),
    () => searchRuns(api, cursors.at(-1)),
    { pauseOf },
  );
  const { runs = [], cursor } = (error ? undefined : data) ?? {};
  const methods = [...handlers, ...jobs].map((method) => [method.name, method.name] as const);
  const head = [
    <p id="history-text" class="small grow">
      {error ? `The runs cannot be read: ${error}` : data ? describeSearch(data) : 'Searching…'}
    </p>,
    (last?.isWholeName || parameterOf('part')) && (
      <Switch id="history-contains" parameter="part" label="also longer names" />
    ),
    cursors.length > 0 && (
      <button type="button" id="history-newer" onClick={() => turnTo(cursors.slice(0, -1))}>
        Newer
      </button>
    ),
    last?.cursor && (
      <button type="button" id="history-older" onClick={() => cursor && turnTo([...cursors, cursor])}>
        Older
      </button>
    ),
  ];
  return (
    <>
      {last && (last.keptSince === null || last.notKept.length > 0) && (
        <p id="history-off" class="card">
          <strong>No history is kept{last.notKept.length > 0 && ` for ${named(last.notKept)}`}.</strong> To
          switch it on, pass <code>keepRunsMs: '7d'</code> to a job, to a handler or to{' '}
          <code>ClusterModule.forRoot()</code>, or set <code>CLUSTER_KEEP_RUNS_MS=7d</code> on all nodes.
        </p>
      )}
      {last && (
        <ResultChart handler={handler} period={parameterOf('period') || choosePeriod(last.keptSince)} />
      )}
      <div class="row">
        <div id="history-results" class="row chips grow" role="group" aria-label="Filter by result">
          {['', ...Object.keys(RESULT_SIGNS), GIVEN_UP].map((each) => (
            <Button aria-pressed={each === result} act={() => setParameters({ result: each })}>
              {each || 'all'}
            </Button>
          ))}
        </div>
        <Menu
          id="history-handler"
          parameter="handler"
          label="Job or handler"
          options={[['', 'All jobs and handlers'], ...methods]}
        />
        <Menu id="history-period" parameter="period" label="Started within" options={PERIODS} />
        <SearchField
          id="history-name"
          parameter="name"
          label="Whole name, or a part"
          hint="Name, or a part"
        />
      </div>
      <Card id="past-runs" title="Past runs" head={head}>
        {runs.length > 0 && <RunTable runs={runs} />}
        {data?.runs.length === 0 && !error && data.searchedSince === undefined && (
          <p id="history-none">
            No past run matches.{' '}
            <a href={addressOf('jobs', { handler, search: name })}>Look among those that wait or run</a>
          </p>
        )}
      </Card>
    </>
  );
}

/** A whole name comes first, because it is found at any age. The log and the other views show it as `handler/name`. */
async function searchRuns(api: Api, cursor = ''): Promise<FoundRuns> {
  const [text, result] = [parameterOf('name'), parameterOf('result')];
  const hours = PERIOD_HOURS[parameterOf('period')];
  const query = {
    handler: parameterOf('handler'),
    ...(result === GIVEN_UP ? { givenUp: 'true' } : { result }),
    since: hours ? String(Date.now() - hours * 3_600_000) : '',
    cursor,
    limit: '50',
  };
  const search = text.trim();
  const [, handler, name] = /^([^/]+)\/(.+)$/s.exec(search) ?? [];
  const names = [...new Set([text, search])].map((each): Record<string, string> => ({ name: each }));
  if (handler && name) names.push({ handler, name });
  for (const whole of search && !parameterOf('part') ? names : []) {
    const page = await api.runs({ ...query, ...whole });
    if (page.runs.length > 0) return { ...page, isWholeName: true };
  }
  return api.runs({ ...query, search });
}

function describeSearch({ keptSince, searchedSince, isWholeName }: FoundRuns): string {
  const sentences = [
    parameterOf('name') && !isWholeName && `Names that contain “${parameterOf('name').trim()}”.`,
    searchedSince && `Searched back to ${dateTime(searchedSince)}. Older searches on.`,
    keptSince !== null && keptSince > (searchedSince ?? -1) && `Complete since ${dateTime(keptSince)}.`,
  ];
  return sentences.filter(Boolean).join(' ');
}

/** A young history would fill only one bar of a week. */
function choosePeriod(keptSince: number | null): string {
  const hours = Math.round((Date.now() - (keptSince ?? 0)) / 60_000) / 60;
  return ['hour', 'day'].find((period) => hours <= Number(PERIOD_HOURS[period])) ?? 'week';
}
