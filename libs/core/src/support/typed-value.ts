/**
 * Values as people type them: in any letter case, in quotes, with units. Variables, options and the options of calls are all read
 * here. Each function returns undefined for a value that is invalid or ambiguous.
 */
import parseDuration from 'parse-duration';
import { hasMonths, totalMs } from './temporal.js';

/** Spaces, and the invisible characters that come with copied text. The look behind keeps the time linear. */
const PADDING = /^[\s\u200b\u2060]+|(?<![\s\u200b\u2060])[\s\u200b\u2060]+$/g;
const QUOTED = /^(?:"([^"]*)"|'([^']*)'|`([^`]*)`|[“„]([^“”]*)[”“]|‘([^‘’]*)’)$/;

/** Without padding, and without the quotes that `docker --env-file` and cmd.exe leave around a value. */
export function unquoted(text: string): string {
  const trimmed = text.replace(PADDING, '');
  return QUOTED.test(trimmed) ? trimmed.slice(1, -1).trim() : trimmed;
}

/** Without the comment that some readers of `.env` files leave after a value. */
export function uncommented(text: string): string {
  return text.replace(/[ \t]#(?:[ \t].*)?$/gm, '');
}

/** `true`, `yes`, `on`, `1`, or the opposite. */
export function flagOf(value: unknown): boolean | undefined {
  if (typeof value === 'boolean') return value;
  if (typeof value !== 'string' && typeof value !== 'number') return undefined;
  const text = unquoted(String(value));
  if (/^(true|yes|y|on|enabled|1)$/i.test(text)) return true;
  return /^(false|no|n|off|disabled|0)$/i.test(text) ? false : undefined;
}

/** What a number without a unit means. */
export type Unit = 'count' | 'milliseconds' | 'seconds' | 'bytes';

/** Months and years have no fixed length. */
const UNIT_MS_MAX = 7 * 86_400_000;
const TIME_PART = /(?<!\d)(\d+(?:[.,]\d+)?)\s*([a-z]+)/g;
const SEVERAL_TIMES = /^(?:\d+(?:\.\d+)?\s*[a-z]+,?(?: and)?\s*){1,5}\d+(?:\.\d+)?\s*[a-z]+$/;
/** ISO 8601. Some libraries write the years and months even if there are none. */
const ISO_DURATION = /^p(?:0y)?(?:0m)?((?:\d+(?:[.,]\d+)?[wd]){0,2})(?:t((?:\d+(?:[.,]\d+)?[hms]){1,3}))?$/;

/** As in Kubernetes. */
const SIZES: readonly (readonly [unit: RegExp, bytes: number])[] = [
  [/^(b|bytes?)$/, 1],
  [/^kb?$/, 1e3],
  [/^mb?$/, 1e6],
  [/^gb?$/, 1e9],
  [/^kib?$/, 2 ** 10],
  [/^mib?$/, 2 ** 20],
  [/^gib?$/, 2 ** 30],
];

/** `1.500` and `1,500` are 1500 in some countries, and 1.5 in others. */
export function isAmbiguousNumber(value: unknown): boolean {
  return typeof value === 'string' && /^[+-]?[1-9]\d{0,2}[.,]\d{3}\s*[a-z]*$/i.test(unquoted(value));
}

/** A text such as `120`, whose unit its reader must guess. */
export function isBareNumber(value: unknown): boolean {
  return typeof value === 'string' && numberOf(value) !== undefined;
}

/** Months and years have no fixed length. `1M` is a month in libraries for dates, but a minute for `numberOf`. */
export function namesMonths(value: unknown): boolean {
  if (typeof value !== 'string') return hasMonths(value);
  const text = unquoted(value);
  if (sumTimes(text.toLowerCase()) !== undefined) return false;
  if (/^p/i.test(text)) return /^p[^t]*\d[ym]/i.test(text);
  return /\d\s*M$/.test(text) || /\d\s*(mos?|months?|y|yrs?|years?)(?![a-z])/i.test(text);
}

/** A number, a `Temporal.Duration`, or a text such as `60_000`, `1.5s`, `1h30m`, `PT15M` or `64Mi`. Helm writes large numbers as `1e+06`. */
export function numberOf(value: unknown, unit: Unit = 'count'): number | undefined {
  if (typeof value === 'number') return value;
  if (typeof value !== 'string') return convertMs(totalMs(value), unit);
  if (isAmbiguousNumber(value)) return undefined;
  const text = unquoted(value)
    .toLowerCase()
    .replace(/^[1-9]\d{0,2}([_,'\s])\d{3}(?:\1\d{3})*(?!\d)/, (grouped) => grouped.replace(/\D/g, ''));
  const [, digits, suffix = ''] =
    /^([+-]?(?:\d+(?:\.\d+)?|\.\d+)(?:e[+-]?\d+)?)\s*([a-z]*)$/.exec(text) ?? [];
  if (digits !== undefined && suffix === '') return Number(digits);
  if (unit === 'count') return undefined;
  if (unit === 'bytes') {
    const factor = SIZES.find(([name]) => name.test(suffix))?.[1];
    return factor && Math.round(Number(digits) * factor);
  }
  return convertMs(digits === undefined ? sumTimes(text) : readTime([[text, digits, suffix]]), unit);
}

function convertMs(ms: number | undefined, unit: Unit): number | undefined {
  if (unit === 'seconds') return ms && ms / 1_000;
  return unit === 'milliseconds' ? ms : undefined;
}

/** The milliseconds of `1h30m` or `pt15m`. */
function sumTimes(text: string): number | undefined {
  return readTime(splitTimes(text));
}

/** The library takes any text, so the units are checked first. They must get smaller, because the `m` of `1m2d` would be a month. */
function readTime(parts: readonly (readonly string[])[]): number | undefined {
  const units = parts.map(([, , unit]) => parseDuration(`1${unit}`) ?? 0);
  const isValid = units.every((ms, at) => ms >= 1 && ms < (units[at - 1] ?? UNIT_MS_MAX + 1));
  const ms = isValid ? parseDuration(parts.map(([part = '']) => part.replace(',', '.')).join(' ')) : null;
  // 1.1 * 1000 is not exactly 1100.
  return ms === null ? undefined : Number(ms.toPrecision(15));
}

function splitTimes(text: string): readonly RegExpExecArray[] {
  const [, days, time = ''] = ISO_DURATION.exec(text) ?? [];
  if (days !== undefined) return [...(days + time).matchAll(TIME_PART)];
  const parts = SEVERAL_TIMES.test(text) ? [...text.matchAll(TIME_PART)] : [];
  return parts.some(([part]) => isAmbiguousNumber(part)) ? [] : parts;
}

/** `Read_Only` is `read-only`. */
export function choiceOf<const Choice extends string>(
  value: unknown,
  choices: readonly Choice[],
): Choice | undefined {
  if (typeof value !== 'string') return undefined;
  const wanted = folded(unquoted(value));
  return choices.find((choice) => folded(choice) === wanted);
}

/** The items of an array, of a list in JSON or YAML, or of a text with commas, semicolons or spaces between them. */
export function itemsOf(value: unknown): readonly string[] {
  const listed = Array.isArray(value) ? value : jsonTextsOf(String(value));
  if (listed !== undefined) return listed.map((item) => String(item).trim()).filter((item) => item !== '');
  const text = unquoted(String(value));
  // An IPv6 address has brackets, too.
  const isEnclosed = /^\[[^]*\]$/.test(text) && !/^\[[\da-f]*:[\da-f]*:[\da-f:.]*(%[^\]]+)?\]/i.test(text);
  return (isEnclosed ? text.slice(1, -1) : text)
    .replace(/^[ \t]*-[ \t]/gm, '')
    .split(/[\s,;]+/)
    .map(unquoted)
    .filter((item) => item !== '');
}

/** The texts in a JSON array of texts. */
export function jsonTextsOf(text: string): readonly string[] | undefined {
  try {
    const parsed: unknown = JSON.parse(unquoted(text));
    return Array.isArray(parsed) && parsed.every((item) => typeof item === 'string') ? parsed : undefined;
  } catch {
    return undefined;
  }
}

/** Without letter case, and without what separates words. */
export function folded(name: string): string {
  return name.toLowerCase().replace(/[\s_-]/g, '');
}
