/** The instants of a cron expression in a time zone. */
import { ClusterError, Schedule } from '@nest-cluster/protocol';
import { messageOf } from '../../support/unknown-value.js';
import { readCronFields } from './cron-fields.js';
import { MatchingTimes } from './matching-times.js';

/** Clocks are changed at the start of a quarter of an hour. */
const QUARTER_MS = 900_000;

/** Number of schedules and of time zones that are kept. A formatter for a zone needs milliseconds to create. */
const KEPT_MAX = 1_024;
const FIXED_ZONE = /^(?:UTC)?([+-])(0?\d|1[0-4])(?::([0-5]\d))?$/i;

const schedules = new Map<string, Schedule>();
const formats = new Map<string, Intl.DateTimeFormat>();

/** Throws `CLUSTER_OPTIONS_INVALID`. */
export function scheduleOf(expression: string, timeZone: string, whose?: string): Schedule {
  return kept(schedules, `${expression}\0${timeZone}`, () => parsed(expression, timeZone, whose));
}

/** The time zone that is so many minutes ahead of UTC. */
export function zoneOfOffset(minutes: number): string {
  const time = new Date(Math.abs(minutes) * 60_000).toISOString().slice(11, 16);
  return minutes === 0 ? 'UTC' : `UTC${minutes < 0 ? '-' : '+'}${time}`;
}

function kept<Value>(known: Map<string, Value>, key: string, create: () => Value): Value {
  const value = known.get(key) ?? create();
  if (known.size > KEPT_MAX) known.clear();
  known.set(key, value);
  return value;
}

function parsed(expression: string, timeZone: string, whose: string | undefined): Schedule {
  try {
    const schedule = new Schedule(new MatchingTimes(readCronFields(expression)), offsetsOf(timeZone));
    // Throws if no day matches. Expressions have no year, so any start will do.
    schedule.next(Date.UTC(2000, 0));
    return schedule;
  } catch (error) {
    const [reason] = messageOf(error).split('\n');
    throw new ClusterError(
      'CLUSTER_OPTIONS_INVALID',
      `the schedule '${expression}' with time zone ${timeZone} is invalid${whose === undefined ? '' : ` for ${whose}`}: ${reason}`,
    );
  }
}

/** Local time minus UTC in this time zone. Throws a `RangeError` for an unknown one. */
function offsetsOf(timeZone: string): (instant: number) => number {
  const [, sign, hours, minutes = 0] = FIXED_ZONE.exec(timeZone) ?? [];
  if (sign !== undefined)
    return () => (sign === '-' ? -1 : 1) * (Number(hours) * 60 + Number(minutes)) * 60_000;
  const format = kept(
    formats,
    timeZone,
    () =>
      new Intl.DateTimeFormat('en-US', {
        timeZone,
        hourCycle: 'h23',
        year: 'numeric',
        month: 'numeric',
        day: 'numeric',
        hour: 'numeric',
        minute: 'numeric',
        second: 'numeric',
      }),
  );
  let known = { start: NaN, offset: 0 };
  return (instant) => {
    const start = Math.floor(instant / QUARTER_MS) * QUARTER_MS;
    if (start !== known.start) {
      const [month = 1, day, year = 1970, ...time] = format.format(start).split(/\D+/).map(Number);
      known = { start, offset: Date.UTC(year, month - 1, day, ...time) - start };
    }
    return known.offset;
  };
}
