/** Reads the values of Temporal. They are known by their tags, so those of a polyfill or of another realm count too. */
import type { TemporalTime } from './duration-options.js';
import { isObject } from './unknown-value.js';

function tagOf(value: unknown): string {
  const tag: unknown = isObject(value) && Reflect.get(value, Symbol.toStringTag);
  return typeof tag === 'string' ? tag : '';
}

export function isTemporal(value: unknown): boolean {
  return tagOf(value).startsWith('Temporal.');
}

export function isTemporalTime(value: unknown): value is TemporalTime {
  return ['Temporal.Instant', 'Temporal.ZonedDateTime'].includes(tagOf(value));
}

/** True for a duration with months or years, which have no fixed length. */
export function hasMonths(value: unknown): boolean {
  return isTemporalDuration(value) && (value.months !== 0 || value.years !== 0);
}

/** Whole milliseconds, rounded up. A day has 24 hours. Undefined unless the value is a duration of a fixed length. */
export function totalMs(value: unknown): number | undefined {
  if (!isTemporalDuration(value) || hasMonths(value)) return undefined;
  return Math.ceil(value.with({ weeks: 0, days: 7 * value.weeks + value.days }).total('milliseconds'));
}

export function isTemporalDuration(value: unknown): value is Temporal.Duration {
  return tagOf(value) === 'Temporal.Duration';
}
