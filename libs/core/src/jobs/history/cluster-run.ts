/** What applications ask of the history of runs, and what they get. */
import { RUN_RESULTS, STORE_DEFAULTS, type EndedRun, type EndedRunResult } from '@nest-cluster/protocol';
import { checkKey } from '../../codecs/store-key.js';
import { firstRunIdAt } from '../../backend/run-log.js';
import { flagOption, invalidOption, isUnset, noteUnknown } from '../../options/call-options.js';
import { choice, instantOf, whole } from '../declaring/option-values.js';
import type { PointInTime } from '../../support/duration-options.js';
import { isTemporal } from '../../support/temporal.js';

/** A row of the history: an attempt that has ended, or work that was cancelled or missed. */
export interface ClusterRun extends EndedRun {
  /** The handler of a schedule; null for a job. */
  readonly handler: string | null;
  /** The name of the schedule or the job. */
  readonly name: string;
}

/** A search in the history. Each field narrows it. */
export interface RunQuery {
  /** The name of a handler, or of a job. */
  readonly handler?: string | undefined;
  /** The whole name of a schedule, or of a job. */
  readonly name?: string | undefined;
  /** A part of the name, or of `handler/name`, in upper or lower case. See `searchedSince`. */
  readonly search?: string | undefined;
  /** Only the last row of each tick that was given up, whatever its result. See `searchedSince`. */
  readonly givenUp?: boolean | undefined;
  /** What became of the runs. */
  readonly result?: EndedRunResult | undefined;
  /** The earliest `startedAt`: a `Date`, milliseconds since 1970, or an ISO string with an offset. */
  readonly since?: PointInTime | undefined;
  /** Only runs with an earlier `startedAt`. */
  readonly until?: PointInTime | undefined;
  /** The `next` of the page before. */
  readonly after?: string | null | undefined;
  /** Most runs on the page, up to 1,000. Default 100. */
  readonly limit?: number | undefined;
}

/** How far an answer of the history can be trusted. */
export interface RunCoverage {
  /** No matching run with this `startedAt` or a later one is missing, except those of `notKept`. Null if no history is kept. */
  readonly keptSince: number | null;
  /** The matching jobs and handlers that some node runs without `keepRunsMs`. */
  readonly notKept: readonly string[];
}

/** A page of the history. */
export interface RunPage extends RunCoverage {
  /** The latest `startedAt` comes first. */
  readonly runs: readonly ClusterRun[];
  /** Pass it as `after` for the next page. Null on the last one. */
  readonly next: string | null;
  /** `search` and `givenUp` look at about 10,000 runs for a page. If that did not fill it, this is how far back they got, and `next` goes on. */
  readonly searchedSince?: number;
}

/**
 * An attempt has ended. Its node emits this, or after a crash the node that takes over. Only listeners of this type get it: `*` and
 * `events$` do not.
 */
export class CronEndedEvent {
  readonly type = 'cronEnded';
  constructor(
    /** Name of the job, or `handler/name` of a schedule. */
    readonly job: string,
    /** The attempt, as `listRuns()` shows it. */
    readonly run: ClusterRun,
    /** Wall clock of this node when it happened, in milliseconds since 1970. */
    readonly at: number,
  ) {}
}

declare module '../../node/events/cluster-event.js' {
  interface ClusterEventMap {
    /** An attempt of a job or a schedule has ended. */
    readonly cronEnded: CronEndedEvent;
  }
}

/** A checked `RunQuery`, whose times are ids. */
export interface RunFilter {
  readonly handler: string | undefined;
  readonly name: string | undefined;
  readonly search: string;
  readonly givenUp: boolean;
  readonly results: readonly EndedRunResult[];
  readonly from: string;
  readonly before: string;
  readonly limit: number;
}

const TIME_MAX = 1e14 - 1;
export const ALL_TIMES = { from: firstRunIdAt(0), before: firstRunIdAt(TIME_MAX) } as const;
export const RUN_CURSOR = /^\d{14}[\da-f]{18}$/;
const CALL = 'crons.listRuns()';

/** Throws `CLUSTER_OPTIONS_INVALID` and `CLUSTER_KEY_INVALID`. */
export function readRunQuery(query: RunQuery): RunFilter {
  if (typeof query !== 'object' || query === null)
    throw invalidOption(`the query of ${CALL}`, query, 'an object such as { handler, name }');
  noteUnknown(CALL, query, [
    'handler',
    'name',
    'search',
    'givenUp',
    'result',
    'since',
    'until',
    'after',
    'limit',
  ]);
  const { result, after } = query;
  const [handler, name] = [query.handler ?? undefined, query.name ?? undefined];
  for (const key of [handler, name]) if (key !== undefined) checkKey(key, STORE_DEFAULTS.keyBytesMax);
  if (after && !RUN_CURSOR.test(after))
    throw invalidOption(`after of ${CALL}`, after, 'the next of the page before');
  const search = query.search ?? '';
  if (typeof search !== 'string') throw invalidOption(`search of ${CALL}`, search, 'a part of a name');
  const givenUp = flagOption(`givenUp of ${CALL}`, query.givenUp, false);
  const results = isUnset(result) ? RUN_RESULTS : [choice(`result of ${CALL}`, result, RUN_RESULTS)];
  const until = readTime('until', query.until) ?? ALL_TIMES.before;
  return {
    handler,
    name,
    search: search.toLowerCase(),
    givenUp,
    results: results.filter((each) => !givenUp || (each !== 'done' && each !== 'cancelled')),
    from: readTime('since', query.since) ?? ALL_TIMES.from,
    before: after && after < until ? after : until,
    limit: whole(`limit of ${CALL}`, query.limit, 1, 1_000) ?? 100,
  };
}

function readTime(field: string, time: RunQuery['since']): string | undefined {
  if (isUnset(time)) return undefined;
  return firstRunIdAt(
    !isTemporal(time) && Number(time) === 0 ? 0 : Math.min(instantOf(`${field} of ${CALL}`, time), TIME_MAX),
  );
}
