/** The times in which the cluster had a state, a leader, or missing nodes, calculated from its history. */
import type { HistoryResponse } from '@nest-cluster/management/internal';

export interface Span {
  readonly from: number;
  readonly to: number;
  /** The state, or the name of a node. */
  readonly what: string;
}

export interface Timeline {
  readonly states: readonly Span[];
  /** Times without a leader have no span. */
  readonly leaders: readonly Span[];
  /** Failed nodes. Those that have left are not missing. */
  readonly missing: readonly Span[];
}

/** @param replaced the names of failed nodes that have a successor */
export function timelineOf(
  { since, events }: HistoryResponse,
  now: number,
  replaced: readonly string[] = [],
): Timeline {
  const shorten = (spans: readonly Span[]): Span[] => spans.filter(({ from, to }) => to > from);
  return {
    states: shorten(changes(events, 'stateChanged', 'state', since, now)),
    leaders: shorten(changes(events, 'leaderChanged', 'leader', since, now)).filter(
      ({ what }) => what !== '',
    ),
    missing: missingNodes(events, now, replaced),
  };
}

/** A leader that is elected again is no change. */
export function countChanges(leaders: readonly Span[]): number {
  return leaders.slice(1).filter(({ what }, index) => what !== leaders[index]?.what).length;
}

type Events = HistoryResponse['events'];

/** Each event ends the span of its previous value and starts the next one. */
function changes(events: Events, type: string, field: string, since: number, now: number): Span[] {
  const changed = events.filter((event) => event['type'] === type);
  const first = changed[0];
  if (first === undefined) return [];
  const starts = [
    { at: since, value: first['previous'] },
    ...changed.map((event) => ({ at: Number(event['at']), value: event[field] })),
  ];
  return starts.map(({ at, value }, index) => ({
    from: at,
    to: Math.min(starts[index + 1]?.at ?? now, findTermEnd(events, value)),
    what: nameOf(value),
  }));
}

/** A node may take another for the leader after that one has given up its term. */
function findTermEnd(events: Events, leader: unknown): number {
  const token: unknown = typeof leader === 'object' && leader && Reflect.get(leader, 'token');
  return Number(
    events.find((event) => event['type'] === 'leadershipLost' && event['token'] === token)?.['at'] ??
      Infinity,
  );
}

function missingNodes(events: Events, now: number, replaced: readonly string[]): readonly Span[] {
  const spans: Span[] = [];
  const failedAt = new Map<string, number>();
  const end = (what: string, to: number): void => {
    const from = failedAt.get(what);
    if (failedAt.delete(what) && from !== undefined) spans.push({ from, to, what });
  };
  for (const event of events) {
    const name = nameOf(event['node']);
    const at = Number(event['at']);
    if (event['type'] === 'nodeDown' && event['reason'] !== 'left' && !failedAt.has(name))
      failedAt.set(name, at);
    if (event['type'] === 'nodeUp') end(name, at);
    // Then all expected nodes are up. The replacement of a failed node may have another name.
    if (event['state'] === 'green') for (const failed of failedAt.keys()) end(failed, at);
  }
  for (const [failed, at] of failedAt) {
    // An engine stays green, and the successor may be up before the failure is noticed.
    const successor = events.find((event) => event['type'] === 'nodeUp' && Number(event['at']) >= at);
    end(failed, replaced.includes(failed) ? Number(successor?.['at'] ?? at) : now);
  }
  return spans;
}

/** The value itself, or the name of a leader or node. */
function nameOf(value: unknown): string {
  if (typeof value === 'string') return value;
  if (typeof value !== 'object' || value === null) return '';
  return String(Reflect.get(value, 'name') ?? Reflect.get(value, 'node') ?? '');
}
