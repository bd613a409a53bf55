/** Reads the options of calls, decorators and adapters in the same way as those of the module. */
import { ClusterError } from '@nest-cluster/protocol';
import { didYouMean } from '../support/nearest-name.js';
import { Once } from '../support/once.js';
import { shorten } from '../support/printable.js';
import { flagOf, choiceOf, namesMonths, numberOf } from '../support/typed-value.js';
import { isRecord } from '../support/unknown-value.js';
import { TextLogger } from '../telemetry/text-logger.js';

/** Maximum number of different lines, because options may be built from the input of clients. */
const LINES_MAX = 1_000;

const logger = new TextLogger('Cluster');
const lines = new Once<string>(LINES_MAX);

/** The compiler demands each option of the type here, and no other. */
export type Names<Options> = Readonly<Record<keyof Options, true>>;

/** What to do instead, by the name of an option that another library has. */
export type Hints = ReadonlyMap<string, string>;

export function listNames<Options>(names: Names<Options>): readonly string[] {
  return Object.keys(names);
}

/** Logs each unknown option of a call once. It is no error: programs pass objects with further fields. Throws if they are no object. */
export function noteUnknown(call: string, options: unknown, known: readonly string[], hints?: Hints): void {
  if (options === undefined || options === null) return;
  if (!isRecord(options))
    throw new ClusterError(
      'CLUSTER_OPTIONS_INVALID',
      `the options of ${call} are no object; pass an object with ${known.join(', ')}`,
    );
  for (const name in options) {
    if (known.includes(name) || options[name] === undefined || !lines.isFirst(`${call} ${name}`)) continue;
    const hint = hints?.get(name);
    const advice = hint === undefined ? didYouMean(name, known) : `; ${hint}`;
    logger.warn(`${name} has no effect: it is not an option of ${call}${advice}`);
  }
}

/** The text `'false'` is false. Throws for what is neither true nor false. */
export function flagOption(name: string, value: unknown, fallback: boolean): boolean {
  const flag = isUnset(value) ? fallback : flagOf(value);
  if (flag === undefined) throw invalidOption(name, value, 'true or false');
  return flag;
}

/** Undefined if it is not set. Throws for another value. */
export function choiceOption<const Choice extends string>(
  name: string,
  value: unknown,
  choices: readonly Choice[],
): Choice | undefined {
  const choice = choiceOf(value, choices);
  if (choice === undefined && !isUnset(value)) throw invalidOption(name, value, choices.join(' or '));
  return choice;
}

/** Configuration gives null or an empty text for a missing value. */
export function isUnset(value: unknown): boolean {
  return value === undefined || value === null || value === '';
}

/** The error for an option of a call. */
export function invalidOption(name: string, value: unknown, rule: string): ClusterError {
  const shown = typeof value === 'string' ? `the text '${shorten(value)}'` : shorten(String(value));
  return new ClusterError('CLUSTER_OPTIONS_INVALID', `${name} is ${shown}; it must be ${rule}`);
}

/** NaN unless the option is a duration. Throws for months, and for `1M`, which could be a month or a minute. */
export function readMs(name: string, value: unknown): number {
  if (namesMonths(value)) throw invalidOption(name, value, 'a fixed time, such as 1m for a minute or 30d');
  return numberOf(value, 'milliseconds') ?? NaN;
}

/** People think of a history in days. Returns a line for the log if the value looks like that, and means less. */
export function explainShortHistory(name: string, value: unknown): string | undefined {
  const ms = numberOf(value) ?? 0;
  return ms > 0 && ms < 60_000
    ? `${name} has no unit, so it is read as milliseconds; write 30d for 30 days`
    : undefined;
}

/** Logs that line once. */
export function noteShortHistory(name: string, value: unknown): void {
  const shortHistory = explainShortHistory(name, value);
  if (shortHistory && lines.isFirst(shortHistory)) logger.warn(shortHistory);
}

/** Throws unless the option is a duration within these bounds. */
export function checkedMs(name: string, value: unknown, min: number, max: number): number {
  const ms = readMs(name, value);
  if (ms >= min && ms <= max) return ms;
  throw invalidOption(name, value, `a number of milliseconds from ${min} to ${max}`);
}
