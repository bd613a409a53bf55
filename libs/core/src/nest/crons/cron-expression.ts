/**
 * Cron expressions, parsed by the package `cron`, which `@nestjs/schedule` uses as well. Only its parser is used. It takes milliseconds
 * to find an instant, and runs some daily jobs twice when clocks are set back.
 */
import { ClusterError, Schedule } from '@nest-cluster/protocol';
import { isObject, messageOf } from '../../ports/unknown-value.js';
import { exportOf } from '../options/optional-package.js';
import { MatchingTimes, type CronFields } from './matching-times.js';

/** Clocks are changed at the start of a quarter of an hour. */
const QUARTER_MS = 900_000;

/** Throws `CLUSTER_OPTIONS_INVALID`. */
export function scheduleOf(expression: string, timeZone: string): Schedule {
  const own = exportOf('cron', 'CronTime');
  const found = isSupported(own) ? own : exportOf('cron', 'CronTime', '@nestjs/schedule');
  if (typeof found !== 'function')
    throw new ClusterError(
      'CLUSTER_OPTIONS_INVALID',
      '@ClusterCron() needs the package cron 3 or later; install it with: npm install @nestjs/schedule',
    );
  try {
    const times = new MatchingTimes(fieldsOf(Reflect.construct(found, [expression, 'UTC'])));
    const schedule = new Schedule(times, offsetsOf(timeZone));
    // Throws if no day matches. Expressions have no year, so any start will do.
    schedule.next(Date.UTC(2000, 0));
    return schedule;
  } catch (error) {
    const [reason] = messageOf(error).split('\n');
    throw new ClusterError(
      'CLUSTER_OPTIONS_INVALID',
      `the schedule '${expression}' with time zone ${timeZone} is invalid: ${reason}`,
    );
  }
}

/** The application may have an older version for something else. Before version 3, January was 0. */
function isSupported(parser: unknown): boolean {
  return (
    typeof parser === 'function' && fieldsOf(Reflect.construct(parser, ['0 0 0 1 jan *'])).months[0] === 1
  );
}

/** `toJSON()` of a `CronTime` is not exact: it returns `*` for the hours `0-22`. */
function fieldsOf(time: unknown): CronFields {
  const valuesOf = (field: string): readonly number[] => {
    const values: unknown = isObject(time) ? Reflect.get(time, field) : undefined;
    if (!isObject(values)) throw new Error('the installed version of the package cron is not supported');
    return Object.keys(values)
      .map(Number)
      .sort((one, other) => one - other);
  };
  return {
    seconds: valuesOf('second'),
    minutes: valuesOf('minute'),
    hours: valuesOf('hour'),
    days: valuesOf('dayOfMonth'),
    months: valuesOf('month'),
    weekdays: valuesOf('dayOfWeek'),
  };
}

/** Local time minus UTC in this time zone. Throws a `RangeError` for an unknown one. */
function offsetsOf(timeZone: string): (instant: number) => number {
  const format = new Intl.DateTimeFormat('en-US', {
    timeZone,
    hourCycle: 'h23',
    year: 'numeric',
    month: 'numeric',
    day: 'numeric',
    hour: 'numeric',
    minute: 'numeric',
    second: 'numeric',
  });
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
