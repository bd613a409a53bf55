/** Formats times, sizes and numbers. */
const CLOCK = new Intl.DateTimeFormat([], {
  hour: '2-digit',
  minute: '2-digit',
  second: '2-digit',
  hourCycle: 'h23',
});

export function clock(at: number): string {
  return CLOCK.format(at);
}

/** The largest units, such as `2 h 5 min`. */
export function duration(ms: number, unitsMax = 2): string {
  const seconds = Math.max(0, Math.floor(ms / 1_000));
  const units: [string, number][] = [
    ['d', Math.floor(seconds / 86_400)],
    ['h', Math.floor(seconds / 3_600) % 24],
    ['min', Math.floor(seconds / 60) % 60],
    ['s', seconds % 60],
  ];
  const first = units.findIndex(([, count]) => count > 0);
  if (first < 0) return '0 s';
  return units
    .slice(first, first + unitsMax)
    .filter(([, count]) => count > 0)
    .map(([unit, count]) => `${count} ${unit}`)
    .join(' ');
}

export function bytes(count: number): string {
  const units = ['B', 'kB', 'MB', 'GB', 'TB'];
  const step = Math.min(units.length - 1, Math.floor(Math.log10(Math.max(1, count)) / 3));
  const scaled = count / 1_000 ** step;
  return `${scaled < 10 && step > 0 ? scaled.toFixed(1) : Math.round(scaled)} ${units[step]}`;
}

/** A measured value: the smaller it is, the more decimals. */
export function quantity(value: number): string {
  const maximumFractionDigits = value >= 100 ? 0 : value >= 10 ? 1 : 2;
  return value.toLocaleString('en', { maximumFractionDigits });
}

export function counted(count: number, thing: string): string {
  return `${count.toLocaleString('en')} ${thing}${count === 1 ? '' : 's'}`;
}

/** Some of the names, and the number of the others. */
export function named(names: readonly string[], shown = 6): string {
  const rest = names.length - shown;
  return names.slice(0, shown).join(', ') + (rest > 0 ? ` and ${rest} more` : '');
}

/** Like `duration`, with milliseconds for a short one. */
export function exactDuration(ms: number): string {
  return ms < 10_000 ? `${Math.max(0, Math.round(ms))} ms` : duration(ms);
}

export function dateTime(at: number): string {
  return new Date(at).toLocaleString([], { dateStyle: 'medium', timeStyle: 'medium', hourCycle: 'h23' });
}

/** An interval has no time zone, and its expression counts milliseconds. */
export function describeRecurrence({
  expression,
  timeZone,
}: {
  readonly expression: string;
  readonly timeZone: string;
}): string {
  const [interval, ms] = /^every (\d+) ms/.exec(expression) ?? [];
  if (interval === undefined) return `${expression} ${timeZone}`;
  const rest = Number(ms) % 1_000;
  return expression.replace(
    interval,
    `every ${duration(Number(ms), Infinity)}${rest > 0 ? ` ${rest} ms` : ''}`,
  );
}

/** The folders of a key end with a colon or a slash. */
export function foldersOf(key: string): string[] {
  return key.match(/[^:/]*[:/]/gy) ?? [];
}

export function describeCount(total: number, shown: number, thing: string): string {
  return counted(total, thing) + (shown < total ? `, ${shown} shown` : '');
}
