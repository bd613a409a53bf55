/** Options for nodes that only find each other: an in-memory network without sockets and worker threads. */
import { randomUUID } from 'node:crypto';
import type { ClusterOptions, WithDurations } from '@nest-cluster/core';
import { hasFakeTimers, ISOLATED, leadershipSettings, MemoryNetwork } from '@nest-cluster/core/internal';
import { MemoryEngine } from '../engine/index.js';

/** Short intervals for tests, but long enough for a busy machine. */
const LEADERSHIP = { leaseMs: 500, renewMs: 100, stallMs: 400, stableViewMs: 300 };
const LEASE_MS = 1_000;
const MEMBERSHIP = { probeIntervalMs: 100, probeTimeoutMs: 60, suspicionMs: 400, redialMaxMs: 500 };

/**
 * Options for an application without other nodes, independent of other processes and of the server's variables. It leads and
 * has the store when `init()` resolves. If a module under test imports `ClusterModule` itself, override its
 * provider `CLUSTER_OPTIONS` with these options. They replace all options of the module, so pass those that
 * the test needs. With `schedules: 'indexed'` it has an engine in memory, so its schedules accept a transaction.
 */
export function isolatedCluster(given: WithDurations<ClusterOptions> = {}): ClusterOptions {
  // The module reads the texts among the durations.
  const options = given as ClusterOptions;
  const common: ClusterOptions = {
    cluster: `test-${randomUUID()}`,
    name: 'test',
    ...(leadsByItself(options) && { waitForQuorum: 'leader' }),
  };
  if (needsEngine(options)) {
    const engine = new MemoryEngine(options.runtime ? { runtime: options.runtime } : { leaseMs: LEASE_MS });
    const isolated = { ...common, ...options, engine, [ISOLATED]: true };
    return isolated;
  }
  return {
    size: 1,
    ...common,
    ...forTests(options),
    strategy: options.strategy ?? { name: 'nobody', discover: () => Promise.resolve([]) },
    transport: options.transport ?? new MemoryNetwork(options.runtime).transport,
  };
}

/** A mesh has no index. Options that bring their own network, storage or election keep it. */
function needsEngine(options: ClusterOptions): boolean {
  const { schedules, engine, size = 1, strategy, transport, store = {} } = options;
  const storage = 'connectStore' in store ? store : (store.engine ?? store.disk);
  const own = [engine, strategy, transport, storage, leadershipSettings(options)?.provider];
  return schedules === 'indexed' && size === 1 && own.every((part) => part === undefined);
}

/** False if a start that waits for a leader might never end. */
function leadsByItself(options: ClusterOptions): boolean {
  const { size = 1, role = 'member', strategy, store, runtime } = options;
  const { provider, candidate } = leadershipSettings(options) ?? {};
  const hasEngine = store !== undefined && ('connectStore' in store || store.engine !== undefined);
  const needsOthers = size > 1 || role !== 'member' || candidate === false || hasEngine;
  const isFrozen = runtime === undefined && hasFakeTimers();
  return !needsOthers && !isFrozen && strategy === undefined && provider === undefined;
}

/** The options with intervals for tests. Virtual time keeps those of production, because waiting costs nothing. */
export function forTests(given: ClusterOptions): ClusterOptions {
  // A pipeline may run its tests with the NODE_ENV of production.
  const options = { schedulesInMemory: true, ...given, [ISOLATED]: true };
  if (options.runtime !== undefined) return { ...options, thread: 'main' };
  const leadership = leadershipSettings(options);
  return {
    discoveryIntervalMs: 200,
    ...options,
    // Another provider has a lease of its own.
    leadership: leadership?.provider === undefined ? { ...LEADERSHIP, ...leadership } : leadership,
    membership: { ...MEMBERSHIP, ...options.membership },
    thread: 'main',
  };
}
