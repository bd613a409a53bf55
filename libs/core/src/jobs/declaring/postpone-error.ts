import { types } from 'node:util';
import type { Duration, TemporalTime } from '../../support/duration-options.js';
import { isBareNumber } from '../../support/typed-value.js';
import { invalidOption } from '../../options/call-options.js';
import { instantOf, readDelay } from './option-values.js';
import { isTemporal, isTemporalDuration } from '../../support/temporal.js';

/** A job or a handler of schedules throws this error to run the same tick later. That uses no attempt, and is no failure. */
export class PostponeError extends Error {
  override name = 'PostponeError';
  /** The time of the next run, or the milliseconds until then. */
  readonly until: Date | number;

  /** Takes a duration such as `'60s'`, or a time as a `Date` or of Temporal. A time that has passed lasts 100 ms. Throws `CLUSTER_OPTIONS_INVALID` for anything else, also for a text without a unit. */
  constructor(until: Duration | Date | TemporalTime) {
    super('the run is postponed');
    // Such a text usually comes from the header Retry-After, which has seconds.
    if (isBareNumber(until))
      throw invalidOption(
        'the duration of a PostponeError',
        until,
        'a number of milliseconds, or a text with a unit, such as 120s',
      );
    this.until = isPointInTime(until)
      ? new Date(
          instantOf(
            'the time of a PostponeError',
            until,
            'a valid Date, such as new Date(seconds * 1000), or a Temporal.Instant or ZonedDateTime',
          ),
        )
      : readDelay('the duration of a PostponeError', until, 'a Date');
  }
}

/** A value of Temporal without a zone counts too, so that its error names the values that have one. */
function isPointInTime(until: Duration | Date | TemporalTime): until is Date | TemporalTime {
  return types.isDate(until) || (isTemporal(until) && !isTemporalDuration(until));
}

/** 0 counts too, because `Math.max(0, readyAt - Date.now())` makes the same loop. */
export function asksForPast({ until }: PostponeError, now: number): boolean {
  return typeof until === 'number' ? until === 0 : until.getTime() < now;
}
