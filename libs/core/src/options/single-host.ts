/** Decides whether all nodes run on this host. Then they can be listed, and a closed port proves that its process has ended (V8). */
import { accessSync, constants } from 'node:fs';
import { join } from 'node:path';
import type { ClusterStrategy, Environment } from '../backend/cluster-strategy.js';
import { SingleHostStrategy } from '../strategies/single-host/single-host.js';
import type { ClusterOptions } from './cluster-options.js';
import { DEFAULTS } from './defaults.js';
import { isTestCluster } from './node-address.js';
import type { OptionReader } from './option-reader.js';
import { signOfProduction } from './production.js';
import { userKey } from './user-key.js';

/** Settings that say in another way who the nodes are, or where they run. */
const OTHER_SETUPS = [
  ['size', 'CLUSTER_SIZE'],
  ['advertise', 'CLUSTER_ADVERTISE'],
  ['transport'],
  ['runtime'],
] as const;

/** `isPlain`: there is neither a secret, nor a lease in another system, nor another strategy than the default one. */
export function readSingleHost(reader: OptionReader, env: Environment, isPlain: boolean): boolean {
  const isDevelopment =
    isPlain &&
    signOfProduction(env) === undefined &&
    OTHER_SETUPS.every(([option, variable]) => reader.given(reader.at(option, variable)) === undefined) &&
    findListFolder() !== undefined;
  return reader.flag(reader.at('singleHost', 'CLUSTER_SINGLE_HOST'), isDevelopment);
}

/** Adds the list of this host's processes to the default strategy. Other strategies stay as they are. */
export function withProcessList(
  strategy: ClusterStrategy,
  { singleHost, cluster }: Required<Pick<ClusterOptions, 'singleHost' | 'cluster'>>,
): ClusterStrategy {
  const folder = singleHost && strategy.name === DEFAULTS.strategy ? findListFolder() : undefined;
  // A development server would report the datagrams of a test as those of a foreign cluster.
  return folder === undefined
    ? strategy
    : new SingleHostStrategy(folder, isTestCluster(cluster) ? undefined : strategy);
}

/** The list lies beside the key of this user, which all of the user's processes find. */
function findListFolder(): string | undefined {
  const found = userKey();
  if (!('folder' in found)) return undefined;
  try {
    accessSync(found.folder, constants.W_OK);
    return join(found.folder, 'nodes');
  } catch {
    return undefined;
  }
}
