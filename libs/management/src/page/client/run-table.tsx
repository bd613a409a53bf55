/** Past runs, each in one line. A click on an error opens its stack. */
import type { RunsResponse } from '@nest-cluster/management/internal';
import type { ComponentChild, JSX } from 'preact';
import { cellsOf, Columns } from './controls.js';
import { counted, dateTime, exactDuration } from './format.js';
import { addressOf } from './route.js';

type Run = RunsResponse['runs'][number];

export const RESULT_SIGNS = {
  done: '✓',
  failed: '✕',
  interrupted: '!',
  cancelled: '–',
  missed: '?',
} as const;

export function RunTable({ runs }: Pick<RunsResponse, 'runs'>): JSX.Element {
  const rows = runs.map((run) => ({ ...run, cells: describeRun(run) }));
  // The names get the room of empty columns.
  const titles = Object.keys(rows[0]?.cells ?? {}).filter((title) => rows.some(({ cells }) => cells[title]));
  return (
    <table id="history-table" class="stacks">
      <Columns titles={['Name', ...titles]} />
      <tbody id="history-rows">
        {rows.map(({ handler, name, scheduledAt, startedAt, attempt, result, cells }) => (
          <tr key={JSON.stringify([handler, name, scheduledAt, startedAt, attempt, result])}>
            <th scope="row">
              <a href={addressOf('runs', { handler: handler ?? '', name })}>
                {handler === null ? name : `${handler}/${name}`}
              </a>
            </th>
            {cellsOf(Object.fromEntries(titles.map((title) => [title, cells[title]])))}
          </tr>
        ))}
      </tbody>
    </table>
  );
}

function describeRun(run: Run): Record<string, ComponentChild> {
  const { result, attempt, startedAt, scheduledAt, durationMs } = run;
  return {
    Started: dateTime(startedAt),
    Result: (
      <span>
        <span class={`badge ${result}`}>{`${RESULT_SIGNS[result]} ${result}`}</span>
        {run.isGivenUp && <span class="badge failed">given up</span>}
      </span>
    ),
    Attempt: attempt || '–',
    Node: run.node ?? '–',
    Wait: attempt === 0 ? '–' : exactDuration(startedAt - scheduledAt),
    'Lock or limit': run.waitedMs ? exactDuration(run.waitedMs) : '',
    Duration: durationMs === null ? '–' : exactDuration(durationMs),
    Error: describeEnd(run),
  };
}

function describeEnd({ result, attempt, missed, scheduledAt, error, stack, traceId }: Run): ComponentChild {
  if (result === 'missed')
    return `${missed < 100 ? counted(missed, 'tick') : '100 or more ticks'} did not run`;
  if (attempt === 0 && result === 'interrupted') return 'it was too late for another attempt';
  if (attempt === 0) return `it was due at ${dateTime(scheduledAt)}`;
  const text = error ?? (result === 'interrupted' ? 'its node went down' : '');
  const more = [stack, traceId && `trace ${traceId}`].filter(Boolean).join('\n');
  if (!more) return text && <div class="text">{text}</div>;
  return (
    <details>
      <summary>{text || 'trace'}</summary>
      <p class="stack">{more}</p>
    </details>
  );
}
