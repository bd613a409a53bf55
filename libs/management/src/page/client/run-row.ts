/** One past run in one line. A click on its error opens the stack. */
import type { ClusterRun } from '@nest-cluster/core';
import { element } from './dom.js';
import { counted, dateTime, exactDuration } from './format.js';
import { addressOf } from './route.js';

export const RESULT_SIGNS = {
  done: '✓',
  failed: '✕',
  interrupted: '!',
  cancelled: '–',
  missed: '?',
} as const;
export const RUN_COLUMNS = [
  'Name',
  'Started',
  'Result',
  'Attempt',
  'Node',
  'Wait',
  'Lock or limit',
  'Duration',
  'Error',
];

export function runRow(run: ClusterRun): Element {
  const { handler, name, result, attempt, startedAt, scheduledAt, durationMs } = run;
  const link = element(
    'a',
    { href: addressOf('runs', { handler: handler ?? '', name }) },
    handler === null ? name : `${handler}/${name}`,
  );
  const cells = [
    dateTime(startedAt),
    element(
      'span',
      {},
      element('span', { class: `badge ${result}` }, `${RESULT_SIGNS[result]} ${result}`),
      run.isGivenUp ? element('span', { class: 'badge failed' }, 'given up') : '',
    ),
    String(attempt || '–'),
    run.node ?? '–',
    attempt === 0 ? '–' : exactDuration(startedAt - scheduledAt),
    run.waitedMs ? exactDuration(run.waitedMs) : '',
    durationMs === null ? '–' : exactDuration(durationMs),
    describeEnd(run),
  ];
  return element(
    'tr',
    {},
    element('th', { scope: 'row' }, link),
    ...cells.map((cell, at) => element('td', { 'data-label': RUN_COLUMNS[at + 1] }, cell)),
  );
}

function describeEnd({
  result,
  attempt,
  missed,
  scheduledAt,
  error,
  stack,
  traceId,
}: ClusterRun): Element | string {
  if (result === 'missed')
    return `${missed < 100 ? counted(missed, 'tick') : '100 or more ticks'} did not run`;
  if (attempt === 0 && result === 'interrupted') return 'it was too late for another attempt';
  if (attempt === 0) return `it was due at ${dateTime(scheduledAt)}`;
  const text = error ?? (result === 'interrupted' ? 'its node went down' : '');
  const more = [stack, traceId && `trace ${traceId}`].filter(Boolean).join('\n');
  return more
    ? element('details', {}, element('summary', {}, text || 'trace'), element('p', { class: 'stack' }, more))
    : text && element('div', { class: 'text' }, text);
}
