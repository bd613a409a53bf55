import { types } from 'node:util';
import type { Duration } from '../../../ports/duration-options.js';
import { instantOf, readSpan } from './job-options.js';

/** A job or a handler of schedules throws this error to run the same tick later. That uses no attempt, and is no failure. */
export class PostponeError extends Error {
  override name = 'PostponeError';
  /** The time of the next run, or the milliseconds until then. */
  readonly until: Date | number;

  /** Takes a duration such as `'60s'`, or a `Date`. Throws `CLUSTER_OPTIONS_INVALID` for anything else. */
  constructor(until: Duration | Date) {
    super('the run is postponed');
    this.until = types.isDate(until)
      ? new Date(instantOf('the time of a PostponeError', until))
      : readSpan('the duration of a PostponeError', until, 0, 'a Date');
  }
}
