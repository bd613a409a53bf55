/** What happened: the states, the leaders and the missing nodes over time. */
import type { JSX } from 'preact';
import { Card } from './controls.js';
import { clock, counted, duration } from './format.js';
import type { OfCluster } from './overview.js';
import { usePage } from './page-state.js';
import { countChanges, timelineOf, type Span } from './timeline-spans.js';
import { useQuery } from './use-query.js';

/** Maximum number of rows for missing nodes. */
const MISSING_MAX = 6;

export function Timeline({ cluster }: OfCluster): JSX.Element | null {
  const { api, now } = usePage();
  const history = useQuery('history', api.history).data;
  if (history === undefined) return null;
  const replaced = cluster.nodes.filter((node) => node.replaced).map(({ name }) => name);
  const { states, leaders, missing } = timelineOf(history, now, replaced);
  if (states.length === 0) return null;
  const { since } = history;
  const length = Math.max(1, now - since);
  const share = (ms: number): string => `${(100 * Math.max(0, ms)) / length}%`;
  const row = (kind: string, verb: string, spans: readonly Span[]): JSX.Element => (
    <div class="bars">
      {spans.map(({ from, to, what }) => (
        <span
          class={`bar ${kind}`}
          data-what={what}
          title={`${what}${verb}, ${clock(from)} to ${clock(to)}, ${duration(to - from)}`}
          style={{ left: share(from - since), width: share(to - Math.max(from, since)) }}
        >
          {what + verb}
        </span>
      ))}
    </div>
  );
  const names = [...new Set(missing.map(({ what }) => what))].slice(-MISSING_MAX);
  return (
    <Card id="timeline" title="What happened">
      <p id="timeline-text">
        In the last {duration(length)}: {counted(countChanges(leaders), 'change')} of the leader,{' '}
        {counted(missing.length, 'failed node')}.
      </p>
      <div id="timeline-picture" role="img" aria-labelledby="timeline-title timeline-text">
        {row('state', '', states)}
        {row('leader', ' leads', leaders)}
        {names.map((name) =>
          row(
            'missing',
            ' down',
            missing.filter(({ what }) => what === name),
          ),
        )}
      </div>
      <p class="small ends" aria-hidden="true">
        <span>{clock(since)}</span>
        <span>now</span>
      </p>
    </Card>
  );
}
