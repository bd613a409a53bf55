/**
 * Resolves a setting: the option in code, then the environment variable, then the default. Collects problems
 * instead of throwing, so all of them are reported at once.
 */
import { isPort } from './contact-point.js';
import { didYouMean } from './nearest-name.js';
import {
  choiceOf,
  flagOf,
  isAmbiguousNumber,
  itemsOf,
  numberOf,
  uncommented,
  unquoted,
  type Unit,
} from './typed-value.js';
import { isRecord } from './unknown-value.js';
import { hasMonths } from './temporal.js';

/** One setting: its names, and its value in code. */
export interface Setting {
  /** Name of the option, such as `dns.port`. */
  readonly option: string;
  /** Environment variable. Absent for settings that only code can set. */
  readonly variable?: string;
  /** Value given in code; undefined when there is none. */
  readonly given: unknown;
}

/** Quotes may belong to these values. Without them, a node would be in another cluster, or miss its data, or its login. */
const KEPT_AS_TYPED = /^CLUSTER_NAME$|^CLUSTER_ETCD_PREFIX$|_PASSWORD$|_TOKEN$/;

/** Reads the options of a strategy or a provider and collects all problems with them. */
export class SettingReader {
  private readonly found: OptionProblem[] = [];

  private readonly noted = new Set<string>();
  private readonly seen = new Set<string>();
  private readonly expected: string[] = [];

  private readonly padded = new Map<string, string | undefined>();

  constructor(private readonly env: Environment) {
    for (const name of Object.keys(env)) if (name !== name.trim()) this.padded.set(name.trim(), env[name]);
  }

  /** All problems so far. */
  get problems(): readonly OptionProblem[] {
    return this.found;
  }

  /** Lines for the log about settings that have no effect, or that may be meant in another way. Read it last. */
  get notes(): readonly string[] {
    const unread = this.expected.filter((option) => !this.seen.has(option));
    return [
      ...this.noted,
      ...unread.map((option) => `${option} has no effect${didYouMean(option, [...this.seen])}`),
    ];
  }

  /** Adds a line to `notes`. It must not contain a value, which may be a secret. */
  note(text: string): void {
    this.noted.add(text);
  }

  /** Each of these options gets a note unless it is read. `others`: those that are used without this reader. */
  expect(group: string, options: object, ...others: readonly string[]): void {
    for (const name of others) this.seen.add(`${group}.${name}`);
    if (!isRecord(options)) return this.note(`the options of ${group}() have no effect: pass an object`);
    for (const [name, value] of Object.entries(options))
      if (value !== undefined) this.expected.push(`${group}.${name}`);
  }

  /** Undefined when neither code nor environment sets it. An empty variable counts as unset. */
  given({ option, given, variable }: Setting): unknown {
    this.seen.add(option);
    return given ?? this.variable(variable);
  }

  /** The text of a variable as it is. `node --env-file` leaves a byte order mark or a blank line in the next name. */
  raw(variable: string): string | undefined {
    return this.env[variable] ?? this.padded.get(variable);
  }

  /**
   * The value of a variable. Ignores the URL that Kubernetes sets: for a Service called `cluster`, every container of the namespace
   * gets `CLUSTER_PORT`.
   */
  variable(variable: string | undefined): string | undefined {
    const text = variable && this.raw(variable)?.trim();
    if (!text || (variable.endsWith('_PORT') && /^(tcp|udp|sctp):\/\//.test(text))) return undefined;
    const clean = unquoted(uncommented(text));
    if (clean === text || !KEPT_AS_TYPED.test(variable)) return clean || undefined;
    this.note(`the quotes or the comment in ${variable} count as a part of its value`);
    return text;
  }

  /** Notes that code overrides a variable with another value. `isSame` gets the value of the variable. */
  overrides({ option, given, variable }: Setting, isSame: (text: string) => boolean): void {
    const text = given === undefined || given === null ? undefined : this.variable(variable);
    if (text !== undefined && !isSame(text))
      this.note(`${variable} has no effect: the option ${option} is set in code, which takes precedence`);
  }

  /** `accept` converts the value, or returns undefined when it breaks the rule. */
  read<T>(setting: Setting, rule: string, accept: (value: unknown) => T | undefined, fallback: T): T {
    const value = this.given(setting);
    if (value === undefined) return fallback;
    const accepted = accept(value);
    // Configuration gives an empty text for a missing value.
    if (accepted === undefined && value === '' && fallback !== '')
      return this.read({ ...setting, given: undefined }, rule, accept, fallback);
    if (accepted === undefined) this.problem(setting, rule);
    this.overrides(setting, (text) => String(accept(text)) === String(accepted));
    return accepted ?? fallback;
  }

  /** Reports a problem when the setting is missing. For settings without a default. */
  require(setting: Setting, rule: string): void {
    if ((this.given(setting) ?? '') === '') this.problem(setting, rule);
  }

  /** Reports that a setting breaks a rule. */
  problem(setting: Setting, rule: string): void {
    const { option, variable } = setting;
    const value = this.given(setting);
    if (
      this.found.some(
        (known) => known.option === option && known.rule === rule && Object.is(known.value, value),
      )
    )
      return;
    this.found.push({ option, value, rule, ...(variable ? { variable } : {}) });
  }

  /** With `fallback` undefined, the number is optional. The name of the option shows its unit, as in `leaseMs`. */
  integer<T extends number | undefined>(setting: Setting, min: number, max: number, fallback: T): number | T {
    const accept = (value: unknown): number | undefined => {
      const number = integerOf(value, unitOf(setting.option));
      return number !== undefined && number >= min && number <= max ? number : undefined;
    };
    const given = this.given(setting);
    let advice = hasMonths(given) ? ', or a duration without months and years' : '';
    if (isAmbiguousNumber(given)) advice = ', without a point or comma, which is ambiguous';
    return this.read<number | T>(setting, `a whole number from ${min} to ${max}${advice}`, accept, fallback);
  }

  /** With `fallback` undefined, the port is optional. */
  port<T extends number | undefined>(setting: Setting, fallback: T): number | T {
    const accept = (value: unknown): number | undefined => {
      const number = integerOf(value);
      return isPort(number) ? number : undefined;
    };
    return this.read<number | T>(setting, 'a port from 1 to 65535', accept, fallback);
  }

  /** A boolean: `true`, `yes`, `1` or the opposite. */
  flag(setting: Setting, fallback: boolean): boolean {
    return this.read(setting, 'true or false', flagOf, fallback);
  }

  /** A text that passes `holds`. `rule` describes the requirement. */
  text<T extends string | undefined>(
    setting: Setting,
    rule: string,
    holds: (text: string) => boolean,
    fallback: T,
  ): string | T {
    const accept = (value: unknown): string | undefined =>
      typeof value === 'string' ? [value, unquoted(uncommented(value))].find(holds) : undefined;
    return this.read<string | T>(setting, rule, accept, fallback);
  }

  /** One of the given choices. */
  choice<Choice extends string, T extends Choice>(
    setting: Setting,
    choices: readonly Choice[],
    fallback: T,
  ): Choice {
    const accept = (value: unknown): Choice | undefined => choiceOf(value, choices);
    return this.read<Choice>(setting, `one of ${choices.join(', ')}`, accept, fallback);
  }

  /** An array, or a text that lists items. Every item must pass `holds`; empty items are skipped. */
  list(setting: Setting, rule: string, holds: (item: string) => boolean): readonly string[] {
    const accept = (value: unknown): readonly string[] | undefined => {
      const texts = itemsOf(value);
      return texts.every(holds) ? texts : undefined;
    };
    return this.read(setting, rule, accept, []);
  }
}

function unitOf(option: string): Unit {
  if (option.endsWith('Ms')) return 'milliseconds';
  if (option.endsWith('Seconds')) return 'seconds';
  return /bytes/i.test(option) ? 'bytes' : 'count';
}

function integerOf(value: unknown, unit?: Unit): number | undefined {
  const number = numberOf(value, unit);
  return Number.isSafeInteger(number) ? number : undefined;
}

/** Environment variables, as read at start. */
export type Environment = Readonly<Record<string, string | undefined>>;

/** An invalid setting. All of them are reported at once, at start. */
export interface OptionProblem {
  /** Name of the option in code, such as `gossip.port`. */
  readonly option: string;
  /** The invalid value. */
  readonly value: unknown;
  /** The rule, such as `a whole number from 1 to 65535`. */
  readonly rule: string;
  /** The environment variable that sets it, if there is one. */
  readonly variable?: string;
}
