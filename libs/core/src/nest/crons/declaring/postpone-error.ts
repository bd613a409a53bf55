import { types } from 'node:util';
import type { Duration } from '../../../ports/duration-options.js';
import { isBareNumber } from '../../../ports/typed-value.js';
import { instantOf, readDelay } from './option-values.js';

const withoutUnit = new WeakSet<PostponeError>();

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
  }
}

/** 0 counts too, because `Math.max(0, readyAt - Date.now())` makes the same loop. */
export function asksForPast({ until }: PostponeError, now: number): boolean {
  return typeof until === 'number' ? until === 0 : until.getTime() < now;
}

/** Whether the duration was a text such as `120`, which usually comes from a header with seconds. */
export function lacksUnit(error: PostponeError): boolean {
  return withoutUnit.has(error);
}
