import { types } from 'node:util';
import type { Duration } from '../../../ports/duration-options.js';
import { isBareNumber, numberOf } from '../../../ports/typed-value.js';
import { instantOf, readDelay } from './option-values.js';

const withoutUnit = new WeakSet<PostponeError>();
const negative = new WeakSet<PostponeError>();

/** A job or a handler of schedules throws this error to run the same tick later. That uses no attempt, and is no failure. */
export class PostponeError extends Error {
  override name = 'PostponeError';
  /** The time of the next run, or the milliseconds until then. */
  readonly until: Date | number;

  /** Takes a duration such as `'60s'`, or a `Date`. A time that has passed lasts 100 ms. Throws `CLUSTER_OPTIONS_INVALID` for anything else. */
  constructor(until: Duration | Date) {
    super('the run is postponed');
    this.until = types.isDate(until)
      ? new Date(
          instantOf('the time of a PostponeError', until, 'a valid Date, such as new Date(seconds * 1000)'),
        )
      : readDelay('the duration of a PostponeError', until, 'a Date');
    if (isBareNumber(until)) withoutUnit.add(this);
    if ((numberOf(until, 'milliseconds') ?? 0) < 0) negative.add(this);
  }
}

export function asksForPast(error: PostponeError, now: number): boolean {
  return typeof error.until === 'number' ? negative.has(error) : error.until.getTime() < now;
}

/** Whether the duration was a text such as `120`, which usually comes from a header with seconds. */
export function lacksUnit(error: PostponeError): boolean {
  return withoutUnit.has(error);
}
