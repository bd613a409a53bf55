/**
 * Chooses who keeps the entries of the store: the nodes, or another system. A system in code overrides one from the
 * environment, whose package is loaded on demand.
 */
import type { StoreEngineSource } from '../backend/store-engine.js';
import type { OptionReader } from './option-reader.js';
import { hasMethod, installationOf, madeFor, type SystemName } from '../host/optional-package.js';
import { isObject } from '../support/unknown-value.js';
import type { ClusterOptions } from './cluster-options.js';

const SYSTEMS_WITH_STORE = ['etcd', 'nats', 'postgres', 'redis'] as const satisfies readonly SystemName[];

/** Undefined for the memory of the nodes. */
export function readStoreEngine(reader: OptionReader): StoreEngineSource | undefined {
  const setting = reader.at('store.engine', 'CLUSTER_STORE');
  // The compiler checks systems in code.
  if (isObject(setting.given)) {
    const given = setting.given as StoreEngineSource;
    reader.overrides(setting, (text) => text.toLowerCase() === given.name);
    return given;
  }
  const name = reader.choice<'embedded' | (typeof SYSTEMS_WITH_STORE)[number], 'embedded'>(
    setting,
    ['embedded', ...SYSTEMS_WITH_STORE],
    'embedded',
  );
  if (name === 'embedded') return undefined;
  const engine = madeFor(name, 'Store', isEngine);
  if (engine === undefined) reader.problem(setting, installationOf(name, 'Store'));
  return engine;
}

/** Reports options that only make sense if the nodes keep the entries. */
export function checkStoreEngine(
  reader: OptionReader,
  {
    storeEngine,
    storeResolver,
    recovery,
    minority,
  }: Pick<ClusterOptions, 'recovery' | 'minority'> & {
    readonly storeEngine: StoreEngineSource | undefined;
    readonly storeResolver: unknown;
  },
): void {
  if (storeEngine === undefined) return;
  const where = `because ${storeEngine.name} keeps the store and decides all writes`;
  if (storeResolver !== undefined) reader.problem(reader.at('store.resolver'), `unset, ${where}`);
  if (recovery === 'manual') reader.problem(reader.at('recovery', 'CLUSTER_RECOVERY'), `automatic, ${where}`);
  if (minority === 'read-only')
    reader.problem(reader.at('minority', 'CLUSTER_MINORITY'), `available, ${where}`);
}

function isEngine(value: unknown): value is StoreEngineSource {
  return hasMethod(value, 'connectStore');
}
