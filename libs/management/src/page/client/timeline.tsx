/** Draws what happened: the states, the leaders and the missing nodes over time. */
import type { HistoryResponse } from '@nest-cluster/management/internal';
import { element, part, setText, show } from './dom.js';
import { clock, counted, duration } from './format.js';
import { countChanges, timelineOf, type Span } from './timeline-spans.js';

/** Maximum number of rows for missing nodes. */
const MISSING_MAX = 6;

export function drawTimeline(history: HistoryResponse, now: number, replaced: readonly string[]): void {
  const { states, leaders, missing } = timelineOf(history, now, replaced);
  const names = [...new Set(missing.map(({ what }) => what))].slice(-MISSING_MAX);
  const length = Math.max(1, now - history.since);
  const row = (kind: string, spans: readonly Span[]): HTMLElement =>
    element('div', { class: 'bars' }, ...spans.map((span) => bar(kind, span, history.since, length)));
  part('timeline-picture').replaceChildren(
    row('state', states),
    row('leader', leaders),
    ...names.map((name) =>
      row(
        'missing',
        missing.filter(({ what }) => what === name),
      ),
    ),
  );
  show(part('timeline'), states.length > 0);
  setText(part('timeline-from'), clock(history.since));
  const changes = counted(countChanges(leaders), 'change');
  const failures = counted(missing.length, 'failed node');
  setText(part('timeline-text'), `In the last ${duration(length)}: ${changes} of the leader, ${failures}.`);
}

function bar(kind: string, { from, to, what }: Span, since: number, length: number): HTMLElement {
  const label = kind === 'missing' ? `${what} down` : kind === 'leader' ? `${what} leads` : what;
  const title = `${label}, ${clock(from)} to ${clock(to)}, ${duration(to - from)}`;
  const made = element('span', { class: `bar ${kind}`, 'data-what': what, title }, label);
  made.style.left = `${(100 * Math.max(0, from - since)) / length}%`;
  made.style.width = `${(100 * (to - Math.max(from, since))) / length}%`;
  return made;
}
