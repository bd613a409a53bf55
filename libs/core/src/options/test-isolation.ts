/**
 * Keeps a test away from the server's cluster, ports and directory. A test runner inherits the server's variables from the shell or
 * from `.env`, so a node in it ignores those. What the test itself sets, in code or in `process.env`, is meant for it and stays.
 */
import type { Environment } from '../backend/cluster-strategy.js';
import { flagOf } from '../support/typed-value.js';
import { isTestRunner } from './application-name.js';
import type { ClusterOptions } from './cluster-options.js';
import { readServerEnvFiles } from './env-file.js';
import { isDefinition } from './read-strategy.js';

/** Marks the options of a test node, which must not depend on the environment under any runner. */
export const ISOLATED = Symbol.for('nest-cluster.isolated');

/** Imports run before the code of a test. */
const AT_IMPORT: Environment = { ...process.env };

const OF_THE_SERVER =
  /^CLUSTER_(NAME|NODE_NAME|ROLE|CANDIDATE|PORT|DATA_PORT|BIND|ADVERTISE\w*|SECRET\w*|TLS_\w+|INSECURE|STORE_DIRECTORY|KUBERNETES_LEASE)$/;
/** A strategy in code may need these. The addresses of engines always stay: there the name of the cluster keeps a test apart. */
const OF_DISCOVERY =
  /^CLUSTER_(STRATEGY|SIZE\w*|HOSTS\w*|NAMESPACE|SERVICE|STATEFULSET|DOMAIN|(GOSSIP|DNS|EPMD|EC2|ECS)_\w+|KUBERNETES_SELECTOR)$/;
const OF_BACKEND = /^CLUSTER_(ENGINE|STORE|LEADERSHIP|STRATEGY|SIZE\w*|SINGLE_HOST)$/;
const OF_ENGINES = /^CLUSTER_(POSTGRES|REDIS|NATS|ETCD)_/;
/** Options into which `forRootAsync()` often copies a variable. */
const COPIES: Readonly<Record<string, keyof ClusterOptions>> = {
  CLUSTER_NAME: 'cluster',
  CLUSTER_NODE_NAME: 'name',
  CLUSTER_PORT: 'port',
  CLUSTER_DATA_PORT: 'dataPort',
  CLUSTER_SIZE: 'size',
};

export interface Settings {
  readonly given: ClusterOptions;
  readonly env: Environment;
}

export function isolatesTest(env: Environment): boolean {
  return isTestRunner(env) && flagOf(env['CLUSTER_ISOLATE_TESTS']) !== false;
}

/** `ignored` names the variables that were taken out. */
export function isolateTest(
  { given, env }: Settings,
  readInherited = (): readonly Environment[] => [AT_IMPORT, ...readServerEnvFiles()],
): Settings & { readonly ignored: readonly string[] } {
  if (ISOLATED in given && flagOf(env['CLUSTER_ISOLATE_TESTS']) !== false)
    return { given, env: withoutSurroundings({ given, env }, readInherited), ignored: [] };
  const isOfServer = (name: string): boolean =>
    OF_THE_SERVER.test(name) || (given.strategy === undefined && OF_DISCOVERY.test(name));
  const names = isolatesTest(env) ? Object.keys(env).filter((name) => isOfServer(name) && env[name]) : [];
  if (names.length === 0) return { given, env, ignored: [] };
  const sources = readInherited();
  const ignored = names.filter((name) => sources.some((source) => source[name] === env[name]));
  const copies = Object.entries(COPIES)
    .filter(
      ([name, option]) =>
        ignored.includes(name) && [env[name], Number(env[name])].some((value) => value === given[option]),
    )
    .map(([, option]): PropertyKey => option);
  // A node on a network of its own reaches no server.
  const keepsOptions = copies.length === 0 || given.transport !== undefined;
  return {
    // Options of a class may be getters, which a copy would lose.
    given: keepsOptions
      ? given
      : new Proxy(
          { ...given },
          { get: (_, key): unknown => (copies.includes(key) ? undefined : Reflect.get(given, key)) },
        ),
    env: Object.fromEntries(Object.entries(env).filter(([name]) => !ignored.includes(name))),
    ignored,
  };
}

/** Only limits and intervals that the test itself has set stay, and what a strategy in its options may need. */
function withoutSurroundings(
  { given, env }: Settings,
  readInherited: () => readonly Environment[],
): Environment {
  const names = Object.keys(env).filter((name) => name.startsWith('CLUSTER_'));
  const sources = names.length === 0 ? [] : readInherited();
  const isIgnored = (name: string): boolean => {
    if (OF_THE_SERVER.test(name) || OF_BACKEND.test(name)) return true;
    if (OF_DISCOVERY.test(name) || OF_ENGINES.test(name))
      return given.strategy === undefined || !isDefinition(given.strategy);
    return sources.some((source) => source[name] === env[name]);
  };
  const ignored = names.filter(isIgnored);
  return Object.fromEntries(Object.entries(env).filter(([name]) => !ignored.includes(name)));
}
