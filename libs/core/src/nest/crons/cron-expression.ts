/**
 * Cron expressions, parsed by the package `cron`, which `@nestjs/schedule` uses as well. Only its parser is used. It takes milliseconds
 * to find an instant, and runs some daily jobs twice when clocks are set back. It lacks `L`, `W` and `#`, so `croner` reads the day
 * fields that contain them. It reads no others, because the two differ in what they accept.
 */
import { ClusterError, Schedule } from '@nest-cluster/protocol';
import { Cron } from 'croner';
import { isObject, messageOf } from '../../ports/unknown-value.js';
import { exportOf } from '../options/optional-package.js';
import { MatchingTimes, type CronFields } from './matching-times.js';

/** Clocks are changed at the start of a quarter of an hour. */
const QUARTER_MS = 900_000;

/** Number of schedules and of time zones that are kept. A formatter for a zone needs milliseconds to create. */
const KEPT_MAX = 1_024;
const FIXED_ZONE = /^UTC([+-])(0\d|1[0-4]):([0-5]\d)$/;

const schedules = new Map<string, Schedule>();
const formats = new Map<string, Intl.DateTimeFormat>();
let parser: unknown;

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

function installedParser(): unknown {
  const own = exportOf('cron', 'CronTime');
  return isSupported(own) ? own : exportOf('cron', 'CronTime', '@nestjs/schedule');
}

function parsed(expression: string, timeZone: string, whose: string | undefined): Schedule {
  parser ??= installedParser();
  if (typeof parser !== 'function')
    throw new ClusterError(
      'CLUSTER_OPTIONS_INVALID',
      '@ClusterCron() needs the package cron 3 or later; install it with: npm install @nestjs/schedule',
    );
  try {
    const fields = expression.trim().split(/\s+/);
    const isDay = takeSpecial(fields, -3, (field) => `${field} * *`);
    const isWeekday = takeSpecial(fields, -1, (field) => `* * ${field}`);
    const plain = fieldsOf(Reflect.construct(parser, [fields.join(' '), 'UTC']));
    const schedule = new Schedule(new MatchingTimes({ ...plain, isDay, isWeekday }), offsetsOf(timeZone));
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

/** If a field has `L`, `W` or `#`, returns its test. Puts a plain value in its place, so that it still counts as restricted. */
function takeSpecial(
  fields: string[],
  index: number,
  datePartOf: (field: string) => string,
): CronFields['isDay'] {
  const field = fields.at(index) ?? '';
  if (fields.length < 5 || !/[lw#]/i.test(field.replace(/jul|wed/gi, ''))) return undefined;
  fields.splice(index, 1, '1');
  const days = new Cron(`0 0 0 ${datePartOf(field)}`, { utcOffset: 0 });
  return (date) => days.match(date);
}

/** The application may have an older version for something else. Before version 3, January was 0. */
function isSupported(found: unknown): boolean {
  return typeof found === 'function' && fieldsOf(Reflect.construct(found, ['0 0 0 1 jan *'])).months[0] === 1;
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
  const [, sign, hours, minutes] = FIXED_ZONE.exec(timeZone) ?? [];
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
