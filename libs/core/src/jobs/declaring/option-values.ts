/** Reads the names, numbers and times that the options of jobs and the calls for schedules have in common. */
import { ClusterError } from '@nest-cluster/protocol';
import { checkKey } from '../../codecs/store-key.js';
import { choiceOf, namesMonths, numberOf, unquoted } from '../../support/typed-value.js';
import { invalidOption, isUnset, readMs } from '../../options/call-options.js';
import { zoneOfOffset } from '../timing/cron-expression.js';
import type { PointInTime } from '../../support/duration-options.js';
import { isTemporal, isTemporalTime } from '../../support/temporal.js';

export const SPAN_MAX_MS = 10 * 366 * 86_400_000;
const HANDLER_BYTES_MAX = 128;
const NAME_BYTES_MAX = 256;
/** A smaller `at` is seconds since 1970, or a delay. It would run at once. */
const AT_MIN = 1e11;
const AT_MAX = Date.UTC(9999, 11, 31);
const INSTANT_RULE =
  'a Date, a Temporal.Instant or ZonedDateTime, milliseconds since 1970 such as Date.now() + 60_000, or a text such as 2030-01-31T08:00:00Z';
const ISO_TIME = /^(\d{4}-\d\d-\d\d)T[\d:.]+(?:Z|[+-]\d\d:\d\d)$/;

/** Throws `CLUSTER_KEY_INVALID`. */
export function checkNames(handler: string, name: string): void {
  checkHandler(handler);
  checkKey(name, NAME_BYTES_MAX);
}

export function checkHandler(handler: string): void {
  checkKey(handler, HANDLER_BYTES_MAX);
  if (handler.includes('/'))
    throw new ClusterError(
      'CLUSTER_KEY_INVALID',
      `the name of the handler ${handler} must not contain a slash`,
    );
}

/** Reads a whole number. Returns undefined if the option is not set. */
export function whole(name: string, value: unknown, min: number, max: number): number | undefined {
  if (isUnset(value)) return undefined;
  const number = numberOf(value) ?? NaN;
  if (Number.isInteger(number) && number >= min && number <= max) return number;
  throw invalidOption(name, value, `a whole number from ${min} to ${max}`);
}

/** `resetAt - Date.now()` is negative if that time has passed. Far below, it has mixed seconds with milliseconds, or lacks its time. */
export function readDelay(name: string, value: unknown, calendar: string): number {
  const ms = numberOf(value, 'milliseconds') ?? 0;
  if (ms < -SPAN_MAX_MS)
    throw invalidOption(name, value, `at most ten years in the past; for a time, use ${calendar}`);
  return readSpan(name, ms < 0 ? 0 : value, 0, calendar);
}

/** `calendar`: the field that can express months. */
export function readSpan(name: string, value: unknown, min: number, calendar: string): number {
  if (namesMonths(value))
    throw invalidOption(
      name,
      value,
      `a fixed time, such as 1m for a minute or 30d; for months and years use ${calendar}`,
    );
  const ms = duration(name, value, min) ?? NaN;
  if (ms <= SPAN_MAX_MS) return ms;
  throw invalidOption(name, value, 'at most ten years');
}

export function zoneOf(
  whose: string,
  { timeZone, utcOffset }: { timeZone?: string | undefined; utcOffset?: unknown },
): string {
  if (!isUnset(timeZone) && typeof timeZone !== 'string')
    throw invalidOption(`timeZone of ${whose}`, timeZone, 'a name such as Europe/Warsaw');
  const zone = unquoted(timeZone ?? '');
  const minutes = whole(`utcOffset of ${whose}, in minutes,`, utcOffset, -720, 840);
  if (minutes === undefined) return zone || 'UTC';
  if (zone !== '') throw invalidOption(`utcOffset of ${whose}`, utcOffset, 'left out if timeZone is set');
  return zoneOfOffset(minutes);
}

export function instantOf(name: string, at: PointInTime | undefined, rule = INSTANT_RULE): number {
  const instant = readTime(at);
  if (instant >= AT_MIN && instant <= AT_MAX) return instant;
  throw invalidOption(name, at, rule);
}

function readTime(at: PointInTime | undefined): number {
  if (typeof at === 'string') return parsedTime(unquoted(at));
  if (isTemporalTime(at)) return at.epochMilliseconds;
  // The other values of Temporal lack a zone or a day, and throw when they are taken for a number.
  return isTemporal(at) ? NaN : Math.ceil(Number(at));
}

/** `Date.parse` alone reads a time without an offset by the zone of this host, and 30 February as a day in March. */
function parsedTime(text: string): number {
  const [, day] = ISO_TIME.exec(text) ?? [];
  return day !== undefined && new Date(day).getUTCDate() === Number(day.slice(-2)) ? Date.parse(text) : NaN;
}

export function duration(name: string, value: unknown, min: number): number | undefined {
  if (isUnset(value)) return undefined;
  const ms = readMs(name, value);
  if (Number.isFinite(ms) && ms >= min) return Math.ceil(ms);
  throw invalidOption(name, value, `at least ${min} ms, as a number or a text such as 30s`);
}

export function choice<Choice extends string>(
  name: string,
  value: unknown,
  choices: readonly Choice[],
): Choice {
  const chosen = choiceOf(value, choices);
  if (chosen === undefined) throw invalidOption(name, value, `one of ${choices.join(', ')}`);
  return chosen;
}
