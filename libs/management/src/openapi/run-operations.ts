/** Declarations of the calls for the history of runs. */
import { RUN_RESULTS } from '@nest-cluster/core/internal';
import { KEY_CHARS_MAX, RUN_CURSOR, RUN_PERIODS } from '../limits.js';
import type { Operation } from './operation.js';
import { cursorOf, page } from './page-parameters.js';
import {
  bounded,
  byDefault,
  choice,
  decimal,
  flag,
  formed,
  list,
  numbersOf,
  object,
  orNull,
  text,
  whole,
  withOptional,
} from './schema.js';

const TIME = /^([1-9]\d{11,13}|2\d{3}-\d\d-\d\dT[\d:.]+(Z|[+-]\d\d:\d\d))$/;
const name = bounded(KEY_CHARS_MAX, 'the whole name of a schedule or a job');
const coverage = {
  keptSince: orNull(whole('no matching run since this time is missing; null without a history')),
  notKept: list(text('a job or handler that some node runs without keepRunsMs')),
};
const run = withOptional(
  object({
    handler: orNull(text('null for a job')),
    name: text(),
    result: choice(...RUN_RESULTS),
    scheduledAt: decimal('milliseconds since 1970'),
    startedAt: whole('milliseconds since 1970'),
    durationMs: orNull(whole('null after a crash, or if nothing ran')),
    node: orNull(text()),
    attempt: whole('0 if nothing ran'),
    missed: whole('number of missed ticks'),
    error: orNull(text()),
    stack: orNull(text('null for the read-only token')),
    traceId: orNull(text()),
  }),
  {
    isGivenUp: flag('its tick gets no further attempt, and has not succeeded; missing if that is unknown'),
    waitedMs: whole('the wait for its lock, permit or rate limit; missing if that is unknown'),
  },
);
const step = numbersOf(['at', ...RUN_RESULTS]);

export const runOperations = {
  list: {
    method: 'GET',
    route: 'runs',
    openTo: 'readers',
    summary: 'List the past runs of jobs and schedules, the latest first',
    query: {
      handler: bounded(KEY_CHARS_MAX, 'only those of this handler or job'),
      name,
      search: text('a part of the name, or of handler/name'),
      givenUp: flag('only the last row of each tick that was given up'),
      result: choice(...RUN_RESULTS),
      since: formed(TIME, text('the earliest start: milliseconds since 1970, or ISO 8601 with an offset')),
      until: formed(TIME, text('only those with an earlier start')),
      limit: page('', 'runs per page').limit,
      cursor: cursorOf(RUN_CURSOR),
    },
    answer: {
      description: 'a page of runs',
      schema: withOptional(
        object({ runs: list(run), cursor: orNull(text('cursor of the next page')), ...coverage }),
        {
          searchedSince: whole(
            'how far back search or givenUp has looked, if it stopped before the page was full',
          ),
        },
      ),
    },
    errors: [503],
  },
  count: {
    method: 'GET',
    route: 'runs/counts',
    openTo: 'readers',
    summary: 'Count the past runs by result and time',
    query: {
      handler: text('only those of this handler or job'),
      period: byDefault('day', choice(...RUN_PERIODS)),
    },
    answer: {
      description: 'the numbers, the oldest first',
      schema: object({ stepMs: whole(), steps: list(step), ...coverage }),
    },
    errors: [503],
  },
  delete: {
    method: 'DELETE',
    route: 'runs',
    summary: 'Delete the past runs of one schedule or job',
    query: {
      handler: bounded(KEY_CHARS_MAX, 'the handler of a schedule'),
      name: { ...name, ifMissing: 'name is missing; for a schedule, pass its handler too' },
    },
    answer: { description: 'their number', schema: object({ deleted: whole() }) },
    errors: [409, 503],
  },
} satisfies Record<string, Operation>;
