/**
 * The instants of a recurring schedule, and the text that its record keeps of them. An interval and dates are part of that text, such as
 * `every 90000 ms until 2030-01-31T08:00:00.000Z`.
 */
import {
  Interval,
  Period,
  timingOf,
  type CronRecord,
  type Instants,
  type Timing,
} from '@nest-cluster/protocol';
import { scheduleOf } from './cron-expression.js';

const PARTS = /^(.*?)(?: from (\S+Z))?(?: until (\S+Z))?$/s;
const EVERY = /^every (\d+) ms$/;

/** `series`: a cron expression, or an interval in milliseconds. */
export function describeRecurrence(series: string | number, startAt?: number, endAt?: number): string {
  const dated = (word: string, at: number | undefined): string =>
    at === undefined ? '' : ` ${word} ${new Date(at).toISOString()}`;
  return `${typeof series === 'number' ? `every ${series} ms` : series}${dated('from', startAt)}${dated('until', endAt)}`;
}

/** `anchor`: one of the instants of an interval that has no start. Throws `CLUSTER_OPTIONS_INVALID`. */
export function readRecurrence(text: string, timeZone: string, anchor: number): Instants {
  const [, series = '', from, until] = PARTS.exec(text) ?? [];
  const [, everyMs] = EVERY.exec(series) ?? [];
  const startAt = from === undefined ? undefined : Date.parse(from);
  const all =
    everyMs === undefined ? scheduleOf(series, timeZone) : new Interval(Number(everyMs), startAt ?? anchor);
  if (startAt === undefined && until === undefined) return all;
  return new Period(all, startAt ?? -Infinity, until === undefined ? Infinity : Date.parse(until));
}

/** An interval keeps the times of its ticks when only its dates change. Otherwise an end date that moves on would postpone each tick. */
export function continueInterval(timing: Timing, record: CronRecord | undefined): Timing {
  const anchor = record?.nextAt ?? (record?.run ? record.upTo : undefined);
  if (record === undefined || anchor === undefined || record.isCancelled) return timing;
  const [series = '', former] = [timing, timingOf(record)].map(
    ({ expression }) => PARTS.exec(expression)?.[1],
  );
  if (!EVERY.test(series) || series !== former) return timing;
  return { ...timing, schedule: readRecurrence(timing.expression, timing.timeZone, anchor) };
}

/** Returns the instants of the record, or null for a schedule with one tick. Throws if this version cannot read them. */
export function readInstants(record: CronRecord): Instants | null {
  if (typeof record.definition?.at === 'number') return null;
  const { expression, timeZone } = timingOf(record);
  return readRecurrence(expression, timeZone, record.nextAt ?? record.upTo);
}

/** The instants of a record whose times are being replaced. An unreadable expression must not prevent its own replacement. */
export function readFormerInstants(record: CronRecord | undefined): Instants | undefined {
  try {
    return (record && readInstants(record)) ?? undefined;
  } catch {
    return undefined;
  }
}
