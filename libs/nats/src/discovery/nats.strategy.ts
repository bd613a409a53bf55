/** Discovery with NATS: nodes publish their addresses in a stream, and read those of the others. */
import { registryStrategy, type ContactRegistry, type StrategyDefinition } from '@nest-cluster/core';
import { defineStrategy } from '@nest-cluster/core/engine';
import { readNatsSettings, type NatsOptions, type NatsSettings } from '../settings.js';
import { ClusterStream } from '../stream/cluster-stream.js';
import { NatsClient } from '../stream/nats-client.js';
import { NatsRegistry } from './nats-registry.js';

/** Shorter than the time that the strategy allows, so that its error names the cause. */
const REQUEST_TIMEOUT_MS = 4_000;

/**
 * Finds the nodes that have published their address in NATS. Needs JetStream. Addresses are encrypted if the cluster
 * has a secret. Missing options come from `CLUSTER_NATS_*`.
 */
export function nats(options: NatsOptions = {}): StrategyDefinition {
  return defineStrategy(
    'nats',
    (reader) => readNatsSettings(reader, 'nats', options),
    (settings) => registryStrategy('nats', (cluster) => natsRegistry(settings, cluster)),
  );
}

/** The addresses of a cluster's nodes. */
export function natsRegistry(settings: NatsSettings, cluster: string): ContactRegistry {
  const client = new NatsClient(settings, REQUEST_TIMEOUT_MS);
  return new NatsRegistry(client, new ClusterStream(client, settings.replicas), cluster);
}
