/**
 * Reads the options of the module by name and group (`leadership.leaseMs`). Given options that were never
 * read are reported as misspelt, with the nearest known name.
 */
import { ClusterError } from '@nest-cluster/protocol';
import type { Environment, OptionProblem } from '../backend/cluster-strategy.js';
import { SettingReader, type Setting } from '../support/setting-reader.js';
import { isRecord, isObject } from '../support/unknown-value.js';
import { groupOf } from './option-group.js';
import { didYouMean } from '../support/nearest-name.js';
import { TextLogger } from '../telemetry/text-logger.js';

const HIDDEN = '(hidden)';

export class OptionReader extends SettingReader {
  private readonly asked = new Set<string>();
  /** The variables of all options that were read. */
  readonly variables = new Set<string>();

  constructor(
    /** Options of a class may be getters. */
    private readonly options: object,
    env: Environment,
  ) {
    super(env);
  }

  /**
   * The setting with this name. Null, which untyped configuration may contain, counts as not set. `variable`
   * is omitted for settings that only code can provide.
   */
  at(option: string, variable?: string): Setting {
    this.asked.add(option);
    if (variable !== undefined) this.variables.add(variable);
    const [group = '', name] = option.split('.');
    const holder = groupOf(this.options, group);
    const value: unknown = name === undefined ? holder : isRecord(holder) ? holder[name] : undefined;
    const given = value ?? undefined;
    return variable === undefined ? { option, given } : { option, variable, given };
  }

  /** All problems, including given options that were never read. Call it last. */
  allProblems(): readonly OptionProblem[] {
    const known = [...this.asked];
    const groups = new Set(known.flatMap((option) => (option.includes('.') ? option.split('.', 1) : [])));
    const strangers: OptionProblem[] = [];
    const misspelt: string[] = [];
    for (const name of Object.keys({ ...this.options })) {
      const value = groupOf(this.options, name);
      if (value === undefined || this.asked.has(name)) continue;
      if (!groups.has(name)) misspelt.push(name);
      else if (!isRecord(value)) strangers.push({ option: name, value, rule: 'an object of options' });
      else misspelt.push(...Object.keys(value).map((key) => `${name}.${key}`));
    }
    for (const option of misspelt.filter((name) => !this.asked.has(name))) {
      const { given: value } = this.at(option);
      strangers.push({
        option,
        // It may be a misspelt secret.
        value: typeof value === 'string' || isObject(value) ? HIDDEN : value,
        rule: `a known option${didYouMean(option, known)}`,
      });
    }
    return [...this.problems, ...strangers];
  }
}

/** Reads the settings of a leadership provider or a store. Throws `CLUSTER_OPTIONS_INVALID` with all problems. */
export function readSettings<Settings>(
  env: Environment,
  read: (reader: SettingReader) => Settings,
): Settings {
  const reader = new SettingReader(env);
  const settings = read(reader);
  const { problems } = reader;
  if (problems.length > 0) throw new ClusterError('CLUSTER_OPTIONS_INVALID', describeProblems(problems));
  logNotes(reader.notes);
  return settings;
}

export function logNotes(notes: readonly string[]): void {
  for (const note of notes) new TextLogger('Cluster').warn(`check the settings: ${note}`);
}

/** One message for all problems, each with option, value, rule and variable. Omits secrets. */
export function describeProblems(problems: readonly OptionProblem[]): string {
  const lines = problems.map(({ option, value, rule, variable }) => {
    const shown =
      /secret|certificates\.|password|token/i.test(option) && value !== undefined ? HIDDEN : show(value);
    return `  - ${option}: ${shown}, must be ${rule}${variable === undefined ? '' : ` (${variable})`}`;
  });
  const count = problems.length === 1 ? 'one option' : `${problems.length} options`;
  return `${count} of ClusterModule cannot be used:\n${lines.join('\n')}`;
}

function show(value: unknown): string {
  if (value === undefined) return 'not set';
  if (typeof value === 'number') return String(value);
  const text = typeof value === 'function' ? `function ${value.name}` : (jsonOf(value) ?? typeof value);
  // A URL or an object with credentials, in the wrong setting.
  const hasLogin = /:(?!\/\/\*\*\*@)|\/\/(?!\*\*\*@)/.test(text.slice(0, text.lastIndexOf('@') + 1));
  const names = text.match(/\b\w+(?=\W*[:=])/g) ?? [];
  if (hasLogin || names.some((name) => /secret|passw|token/i.test(name))) return HIDDEN;
  return text.length > 80 ? `${text.slice(0, 80)}…` : text;
}

/** Undefined for a value without JSON, such as a bigint or a circular object. */
function jsonOf(value: unknown): string | undefined {
  try {
    return JSON.stringify(value);
  } catch {
    return undefined;
  }
}
