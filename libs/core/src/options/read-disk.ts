/** Chooses the disk of this node. One in code overrides the directory from the environment, whose package is loaded on demand. */
import type { DiskProvider } from '../backend/disk.js';
import type { StoreEngineSource } from '../backend/store-engine.js';
import { unquoted } from '../support/typed-value.js';
import type { ClusterOptions } from './cluster-options.js';
import type { OptionReader } from './option-reader.js';
import { exportOf, hasMethod } from '../host/optional-package.js';

/** Undefined if the data is only in memory, or in an engine. */
export function readDisk(
  reader: OptionReader,
  role: ClusterOptions['role'],
  engine: StoreEngineSource | undefined,
): DiskProvider | undefined {
  const setting = reader.at('store.disk', 'CLUSTER_STORE_DIRECTORY');
  const directory = unquoted(reader.variable(setting.variable) ?? '');
  if (setting.given === undefined && directory === '') return undefined;
  if (engine !== undefined) {
    reader.problem(setting, `unset, because ${engine.name} keeps the store; choose a disk or an engine`);
    return undefined;
  }
  if (role === 'client') return undefined;
  if (role === 'observer') {
    reader.note('store.disk (CLUSTER_STORE_DIRECTORY) has no effect: an observer stores nothing');
    return undefined;
  }
  reader.overrides(setting, () => false);
  const disk = setting.given ?? diskIn(directory);
  if (isDisk(disk)) return disk;
  reader.problem(
    setting,
    setting.given === undefined
      ? 'used with its package: add @nest-cluster/disk in the same way as @nest-cluster/core; in a bundle, pass disk() in code'
      : "the result of disk({ directory: '/data' }) from @nest-cluster/disk",
  );
  return undefined;
}

function diskIn(directory: string): unknown {
  const disk = exportOf('@nest-cluster/disk', 'disk');
  return typeof disk === 'function' ? disk({ directory }) : undefined;
}

function isDisk(value: unknown): value is DiskProvider {
  return hasMethod(value, 'openDisk');
}
