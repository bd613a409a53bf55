/** The results of the kept runs over time, as stacked bars. */
import type { RunCountsResponse } from '@nest-cluster/management/internal';
import type { JSX } from 'preact';
import { Card } from './controls.js';
import { dateTime, duration, quantity } from './format.js';
import { usePage } from './page-state.js';
import { RESULT_SIGNS } from './run-table.js';
import { useQuery } from './use-query.js';

const RESULTS = Object.keys(RESULT_SIGNS) as (keyof typeof RESULT_SIGNS)[];
/** The engine may count millions of rows, so the pause is this many times as long as the last request, and at least `PAUSE_MS`. */
const PAUSE_FACTOR = 100;
const PAUSE_MS = 5_000;

export function ResultChart({
  handler,
  period,
}: Readonly<Record<'handler' | 'period', string>>): JSX.Element | null {
  const { api } = usePage();
  const { data, last, error } = useQuery(`${period} ${handler}`, () => api.runCounts({ period, handler }), {
    pauseOf: (ms) => Math.max(PAUSE_MS, PAUSE_FACTOR * ms),
  });
  if (typeof (data ?? last)?.keptSince !== 'number') return null;
  const { steps = [], stepMs = 0, keptSince } = data ?? {};
  const top = Math.max(1, ...steps.map((step) => RESULTS.reduce((sum, result) => sum + step[result], 0)));
  const totals = RESULTS.map((result) => (
    <span class={`badge ${result}`}>
      {quantity(steps.reduce((sum, step) => sum + step[result], 0))} {result}
    </span>
  ));
  return (
    <Card
      id="results"
      title={`Results of ${handler || 'all jobs and handlers'} in the last ${period}`}
      head={[
        <span class="grow" />,
        <p id="results-totals" class="row">
          {error ?? (data ? totals : 'Counting…')}
        </p>,
      ]}
    >
      <div id="results-bars" role="img" aria-labelledby="results-totals">
        {steps.map((step) => barOf(step, top, step.at < (keptSince ?? 0)))}
      </div>
      <div class="row small axis">
        <span>{steps[0] && dateTime(steps[0].at)}</span>
        <span>now</span>
      </div>
      <div class="small">
        {data && `A bar stands for ${duration(stepMs)}, and the highest has ${quantity(top)}. `}Hatched times
        may lack runs.
      </div>
    </Card>
  );
}

function barOf(step: RunCountsResponse['steps'][number], top: number, isPartial: boolean): JSX.Element {
  const results = RESULTS.filter((result) => step[result] > 0);
  const counts = results.map((result) => `${quantity(step[result])} ${result}`).join(', ');
  return (
    <div class={isPartial ? 'partial' : undefined} title={`${dateTime(step.at)}: ${counts || 'none'}`}>
      {results.map((result) => (
        <span class={result} style={{ height: `${(100 * step[result]) / top}%` }} />
      ))}
    </div>
  );
}
