/**
 * Reads a cron expression with `croner`. An expression must mean the same as under `@Cron()` of `@nestjs/schedule`, so the forms that
 * `croner` refuses or reads in another way are rewritten first.
 */
import { Cron, CronPattern } from 'croner';
import type { CronFields } from './matching-times.js';

const PRESETS = new Map([
  ['@yearly', '0 0 1 1 *'],
  ['@monthly', '0 0 1 * *'],
  ['@weekly', '0 0 * * 0'],
  ['@daily', '0 0 * * *'],
  ['@hourly', '0 * * * *'],
  ['@minutely', '* * * * *'],
  ['@secondly', '* * * * * *'],
  ['@weekdays', '0 0 * * 1-5'],
  ['@weekends', '0 0 * * 0,6'],
]);
const MONTHS = ['jan', 'feb', 'mar', 'apr', 'may', 'jun', 'jul', 'aug', 'sep', 'oct', 'nov', 'dec'];
const WEEKDAYS = ['sun', 'mon', 'tue', 'wed', 'thu', 'fri', 'sat'];

/** Throws an error that says what is wrong. */
export function readCronFields(expression: string): CronFields {
  const text = expression.trim().toLowerCase();
  const given = (PRESETS.get(text) ?? text).split(/\s+/);
  if (given.length === 5) given.unshift('0');
  if (given.length !== 6) throw new Error('it needs five fields, or six with the seconds first');
  const [second = '', minute = '', hour = '', day = '', month = '', last = ''] = given;
  const weekday = last.replace(/^\+/, '');
  const isDay = dependsOnMonth(day) ? matcherOf(`${day} * *`) : undefined;
  const isWeekday = dependsOnMonth(weekday) ? matcherOf(`* * ${weekday}`) : undefined;
  const pattern = new CronPattern(
    [
      rewriteField(second, 0, 59),
      rewriteField(minute, 0, 59),
      rewriteField(hour, 0, 23),
      // Any single value makes the field count as restricted.
      isDay ? '1' : rewriteField(day, 1, 31),
      rewriteField(month, 1, 12),
      isWeekday ? '1' : rewriteField(weekday, 0, 7),
    ].join(' '),
  );
  return {
    seconds: valuesOf(pattern.second, 0),
    minutes: valuesOf(pattern.minute, 0),
    hours: valuesOf(pattern.hour, 0),
    days: valuesOf(pattern.day, 1),
    months: valuesOf(pattern.month, 1),
    weekdays: valuesOf(pattern.dayOfWeek, 0),
    isDay,
    isWeekday,
    needsBothDays: weekday !== last,
  };
}

/** True for a field with `L`, `W` or `#`. */
function dependsOnMonth(field: string): boolean {
  return /[lw#]/.test(field.replace(/jul|wed/g, ''));
}

function matcherOf(datePart: string): (date: Date) => boolean {
  const days = new Cron(`0 0 0 ${datePart}`, { utcOffset: 0 });
  return (date) => days.match(date);
}

/** Replaces names by numbers, gives each step a range, and drops a step that is longer than its range. */
function rewriteField(field: string, min: number, max: number): string {
  const rewriteItem = (item: string): string => {
    const [, from, to, step] =
      /^(\d+)(?:-(\d+))?(?:\/(\d+))?$/.exec(item.replace(/^\*/, `${min}-${max}`)) ?? [];
    if (from === undefined) throw new Error(`'${item}' is no value, range or step`);
    const [first, last] = [Number(from), Number(to ?? (step === undefined ? from : max))];
    if (first < min || Math.max(first, last) > max)
      throw new Error(`${item} is out of range (${min}-${max})`);
    return `${first}-${Number(step) > last - first ? Math.min(first, last) : last}/${Math.min(Number(step ?? 1), max)}`;
  };
  return field
    .replace(/[a-z]{3}/g, numberOfName)
    .split(',')
    .map(rewriteItem)
    .join(',');
}

function numberOfName(name: string): string {
  if (MONTHS.includes(name)) return String(MONTHS.indexOf(name) + 1);
  return WEEKDAYS.includes(name) ? String(WEEKDAYS.indexOf(name)) : name;
}

function valuesOf(flags: readonly number[], first: number): number[] {
  return flags.flatMap((flag, index) => (flag ? index + first : []));
}
