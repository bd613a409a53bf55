/**
 * Finds the strategy: a definition from a function, an instance, a class for Nest, or names from the
 * environment. Strategies for other systems are separate packages, loaded on demand.
 */
import type {
  ClusterStrategy,
  Environment,
  OptionProblem,
  StrategyDefinition,
} from '../backend/cluster-strategy.js';
import { combine, dns, epmd, gossip, hostsFile, staticHosts, statefulSet } from '../strategies/index.js';
import { STRATEGY_NAMES, type StrategyName, type StrategySource } from './cluster-options.js';
import { DEFAULTS } from './defaults.js';
import type { Setting } from '../support/setting-reader.js';
import type { OptionReader } from './option-reader.js';
import { hasMethod, installationOf, madeFor, SYSTEMS, type SystemName } from '../host/optional-package.js';
import { choiceOf, itemsOf } from '../support/typed-value.js';
import { variablesOf } from './variables.js';

/** The variable that selects a strategy if none is named. The address of an engine does not: it may be for the store or the lease. */
const IMPLIED_BY: readonly (readonly [StrategyName, variable: string])[] = [
  ['static', 'CLUSTER_HOSTS'],
  ['statefulset', 'CLUSTER_SERVICE'],
  ['file', 'CLUSTER_HOSTS_FILE'],
  ['dns', 'CLUSTER_DNS_QUERY'],
  ['epmd', 'CLUSTER_EPMD_HOSTS'],
  ['kubernetes', 'CLUSTER_KUBERNETES_SELECTOR'],
  ['ec2', 'CLUSTER_EC2_TAG'],
  ['ecs', 'CLUSTER_ECS_SERVICE'],
];

export function readStrategy(reader: OptionReader, env: Environment): StrategySource {
  const setting = reader.at('strategy', 'CLUSTER_STRATEGY');
  const { given } = setting;
  if (isSource(given)) {
    reader.overrides(setting, (text) => String(namesOf(text)) === String(partsOf(given)));
    return given;
  }
  const rule = `one of ${STRATEGY_NAMES.join(', ')}, or several of them separated by commas`;
  const names = reader.read(setting, rule, namesOf, undefined) ?? impliedNames(reader, env);
  const definitions = names.map((name) => definitionOf(name, reader, setting));
  const [only] = definitions;
  return only !== undefined && definitions.length === 1 ? only : combine(...definitions);
}

/** For a strategy in code, which also applies on a developer's machine, where the variables of production are missing. */
export function adviseOnMissingSettings(problems: readonly OptionProblem[]): readonly string[] {
  if (!problems.some(({ value }) => value === undefined)) return [];
  return [
    'A strategy in code applies on every machine. If it is only for production, remove it from the options of ClusterModule, and set CLUSTER_STRATEGY in production instead.',
  ];
}

/** The names of the strategies that a combined one consists of. */
export function partsOf({ name }: StrategySource): readonly string[] {
  return String(name).toLowerCase().split('-');
}

/** Incomplete settings select nothing, because other programs use names like `CLUSTER_SERVICE`, too. */
function impliedNames(reader: OptionReader, env: Environment): readonly StrategyName[] {
  const isSet = (variable: string): boolean => reader.variable(variable) !== undefined;
  const names = IMPLIED_BY.flatMap(([name, variable]) => {
    if (!isSet(variable)) return [];
    const obstacle = obstacleOf(name, env);
    if (obstacle === undefined) return [name];
    reader.note(`${variable} does not select the strategy ${name}: ${obstacle}`);
    return [];
  });
  return names.length === 0 || variablesOf(DEFAULTS.strategy).some(isSet)
    ? [...names, DEFAULTS.strategy]
    : names;
}

function obstacleOf(name: StrategyName, env: Environment): string | undefined {
  const definition = isSystem(name) ? madeFor(name, '', isDefinition) : FACTORIES[name]();
  if (definition === undefined && isSystem(name)) return `it must be ${installationOf(name)}`;
  const [problem] = definition?.problems(env) ?? [];
  return problem && `${problem.variable} must be ${problem.rule}`;
}

function definitionOf(name: StrategyName, reader: OptionReader, setting: Setting): StrategyDefinition {
  if (!isSystem(name)) return FACTORIES[name]();
  const loaded = madeFor(name, '', isDefinition);
  if (loaded !== undefined) return loaded;
  reader.problem(setting, installationOf(name));
  return FACTORIES[DEFAULTS.strategy]();
}

export function isDefinition(value: unknown): value is StrategyDefinition {
  return hasMethod(value, 'create') && hasMethod(value, 'problems');
}

export function isStrategy(value: unknown): value is ClusterStrategy {
  return hasMethod(value, 'discover');
}

/** A definition, a strategy, or a class. */
export function isSource(value: unknown): value is StrategySource {
  return isDefinition(value) || isStrategy(value) || typeof value === 'function';
}

/** Undefined if one of the names is unknown, or there is none. */
function namesOf(value: unknown): readonly StrategyName[] | undefined {
  const texts = itemsOf(value);
  const names = texts.flatMap((text) => choiceOf(text, STRATEGY_NAMES) ?? []);
  return names.length > 0 && names.length === texts.length ? names : undefined;
}

function isSystem(name: StrategyName): name is SystemName {
  return name in SYSTEMS;
}

const FACTORIES: Readonly<Record<Exclude<StrategyName, SystemName>, () => StrategyDefinition>> = {
  gossip,
  epmd,
  dns,
  statefulset: statefulSet,
  static: staticHosts,
  file: hostsFile,
};
