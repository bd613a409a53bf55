/** The state of the store, as applications see it. */
import type { RecoveryMode } from '@nest-cluster/protocol';
import type { StoreProvider } from '../backend/store-provider.js';
import type { ClusterDiskStatus } from './store-disk.js';

/** State of this node's store. */
export interface ClusterStoreStatus {
  /** This node has the complete store. */
  readonly ready: boolean;
  /** Number of readable keys. */
  readonly size: number;
  /** Estimated memory of the entries on this node. */
  readonly bytes: number;
  /** The smallest `store.bytesMax` among the nodes. */
  readonly bytesMax: number;
  /**
   * Number of connected replicas, and of those that held everything this one holds when they last compared. They
   * compare every 2.5 s, or 500 ms during writes, so `inSync` is often lower for a moment after a write.
   */
  readonly replicas: { readonly all: number; readonly inSync: number };
  /** Number of resolved conflicts since the start. */
  readonly conflicts: number;
  /** Number of times that the conflict resolver threw and the latest write won. */
  readonly resolverFailures: number;
  /** Number of subscriptions. */
  readonly subscriptions: number;
  /** Recovery after a partition: stores merge automatically, or wait for a choice. */
  readonly recovery: RecoveryMode;
  /**
   * `best-effort` means that a crash or failover of the engine may lose acknowledged writes. It is null if the nodes keep the
   * entries themselves.
   */
  readonly guarantee: 'engine' | 'best-effort' | null;
  /** What may happen to the entries in that system: one sentence each, for operators. */
  readonly limits: readonly string[];
  /** Only if this node has a disk. */
  readonly disk?: ClusterDiskStatus;
}

/** `provider`: undefined before the start and after the end. */
export function statusOf(
  provider: StoreProvider | undefined,
  subscriptions: number,
): Omit<ClusterStoreStatus, 'bytes' | 'bytesMax'> {
  if (provider === undefined) return { ...NOTHING, subscriptions };
  const { ready, size, replicas, conflicts, resolverFailures, recovery } = provider.status();
  const { guarantee = null, limits = [] } = provider;
  return {
    ready,
    size,
    replicas,
    conflicts,
    resolverFailures,
    recovery,
    guarantee,
    limits,
    subscriptions,
  };
}

const NOTHING = {
  ready: false,
  size: 0,
  replicas: { all: 0, inSync: 0 },
  conflicts: 0,
  resolverFailures: 0,
  recovery: 'automatic',
  guarantee: null,
  limits: [],
} as const;
