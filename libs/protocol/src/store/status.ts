/**
 * The status of a replica.
 */
import type { Core } from './core.js';
import type { Partition, StoreStatus } from './machine.js';
import type { RecoveryMode } from './message.js';
import { isLinked } from './replication/peers.js';

export function statusOf(core: Core, recovery: RecoveryMode, partitions: readonly Partition[]): StoreStatus {
  const { state, peers, acks } = core;
  const { entries } = state;
  const linked = peers.where(isLinked);
  return {
    ready: core.hasStore,
    size: entries.size,
    replicas: { all: linked.length, inSync: linked.filter((peer) => core.isInSync(peer)).length },
    conflicts: entries.conflicts,
    resolverFailures: entries.resolverFailures,
    waiting: acks.size,
    recovery,
    partitions,
  };
}
