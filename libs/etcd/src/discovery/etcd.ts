/** Discovery with etcd: nodes publish their addresses there, and read those of the others. */
import { registryStrategy, type StrategyDefinition } from '@nest-cluster/core';
import { defineStrategy } from '@nest-cluster/core/engine';
import { readEtcdSettings, type EtcdOptions } from '../settings.js';
import { EtcdRegistry } from './etcd-registry.js';

/**
 * Finds the nodes that have published their address in etcd. Addresses are encrypted if the cluster has a
 * secret. Missing options come from `CLUSTER_ETCD_*`.
 */
export function etcd(options: EtcdOptions = {}): StrategyDefinition {
  return defineStrategy(
    'etcd',
    (reader) => readEtcdSettings(reader, 'etcd', options),
    (settings) => registryStrategy('etcd', (cluster) => new EtcdRegistry(settings, cluster)),
  );
}
