/**
 * Values as people type them: in any letter case, in quotes, with units. Variables, options and the options of calls are all read
 * here. Each function returns undefined for a value that is invalid or ambiguous.
 */

/** Spaces, and the invisible characters that come with copied text. */
const PADDING = /^[\s\u200b\u2060]+|[\s\u200b\u2060]+$/g;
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

type Factors = readonly (readonly [unit: RegExp, factor: number])[];

const TIMES: Factors = [
  [/^(ms|msecs?|millis|milliseconds?)$/, 1],
  [/^(s|secs?|seconds?)$/, 1_000],
  [/^(m|mins?|minutes?)$/, 60_000],
  [/^(h|hrs?|hours?)$/, 3_600_000],
  [/^(d|days?)$/, 86_400_000],
  [/^(w|wks?|weeks?)$/, 604_800_000],
];

const FACTORS: Readonly<Record<Unit, Factors>> = {
  count: [],
  milliseconds: TIMES,
  seconds: TIMES.map(([unit, factor]) => [unit, factor / 1_000]),
  // As in Kubernetes.
  bytes: [
    [/^(b|bytes?)$/, 1],
    [/^kb?$/, 1e3],
    [/^mb?$/, 1e6],
    [/^gb?$/, 1e9],
    [/^kib?$/, 2 ** 10],
    [/^mib?$/, 2 ** 20],
    [/^gib?$/, 2 ** 30],
  ],
};

/** `1.500` and `1,500` are 1500 in some countries, and 1.5 in others. */
export function isAmbiguousNumber(value: unknown): boolean {
  return typeof value === 'string' && /^[+-]?[1-9]\d{0,2}[.,]\d{3}\s*[a-z]*$/i.test(unquoted(value));
}

/** Months and years have no fixed length. `1M` is a month in libraries for dates, but a minute for `numberOf`. */
export function namesMonths(value: unknown): boolean {
  if (typeof value !== 'string') return false;
  const text = unquoted(value);
  return /\d\s*M$/.test(text) || /\d\s*(mos?|months?|y|yrs?|years?)$/i.test(text);
}

/** A number, or a text such as `60_000`, `1.5s` or `64Mi`. Helm writes large numbers as `1e+06`. */
export function numberOf(value: unknown, unit: Unit = 'count'): number | undefined {
  if (typeof value === 'number') return value;
  if (typeof value !== 'string' || isAmbiguousNumber(value)) return undefined;
  const text = unquoted(value)
    .toLowerCase()
    .replace(/^[1-9]\d{0,2}([_,'\s])\d{3}(?:\1\d{3})*(?!\d)/, (grouped) => grouped.replace(/\D/g, ''));
  const [, digits, suffix = ''] =
    /^([+-]?(?:\d+(?:\.\d+)?|\.\d+)(?:e[+-]?\d+)?)\s*([a-z]*)$/.exec(text) ?? [];
  if (digits === undefined) return undefined;
  if (suffix === '') return Number(digits);
  const factor = FACTORS[unit].find(([name]) => name.test(suffix))?.[1];
  if (factor === undefined) return undefined;
  // 1.1 * 1000 is not exactly 1100.
  const product = Number((Number(digits) * factor).toPrecision(15));
  return unit === 'bytes' ? Math.round(product) : product;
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
