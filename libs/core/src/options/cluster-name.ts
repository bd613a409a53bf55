/** Reads the name of the cluster. All that an engine or a disk keeps belongs to it, so in production it must not follow the package (N18). */
import type { Environment } from '../backend/cluster-strategy.js';
import { isTestRunner } from './application-name.js';
import { defaultClusterName, isName, NAME_RULE } from './node-address.js';
import type { OptionReader } from './option-reader.js';
import { signOfProduction } from './production.js';

/** `keepsData`: the cluster has an engine or disks. */
export function readClusterName(reader: OptionReader, env: Environment, keepsData: boolean): string {
  const setting = reader.at('cluster', 'CLUSTER_NAME');
  const fallback = defaultClusterName(env);
  const isNamed = Boolean(setting.given) || reader.variable(setting.variable) !== undefined;
  const sign = signOfProduction(env);
  if (keepsData && !isNamed && sign !== undefined && !isTestRunner(env))
    reader.problem(
      setting,
      `set in production (${sign}), because the stored data belongs to this name, and its default changes with the name of the package. ` +
        `Set CLUSTER_NAME=${fallback} to keep the name that this cluster has had until now`,
    );
  return reader.text(setting, NAME_RULE, isName, fallback);
}
