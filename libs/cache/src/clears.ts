/**
 * Clears that the engine has not taken in time. Their callers go on, so this node misses all keys with their start, and repeats them
 * until they succeed.
 */
import type { ClusterStore } from '@nest-cluster/core';
import { codeOf, runtimeOf } from '@nest-cluster/core/internal';

export const RETRY_MS = 1_000;
/** Other errors mean that this node may not write, or has stopped. */
const PASSING: readonly unknown[] = [
  'CLUSTER_STORE_UNAVAILABLE',
  'CLUSTER_STORE_BUSY',
  'CLUSTER_DISK_FAILED',
  'CLUSTER_QUORUM_UNAVAILABLE',
];

const byStore = new WeakMap<ClusterStore, Clears>();

export function isPassing(error: unknown, store: ClusterStore): boolean {
  // A node that starts, or joins again after a long cut, has no copy yet. One that has left will get none.
  if (codeOf(error) === 'CLUSTER_STORE_NOT_READY') return store.ready || store.internals?.access.mustDefer;
  return PASSING.includes(codeOf(error));
}

export class Clears {
  /** By the start of their keys. `due`: a further attempt must begin. */
  private readonly pending = new Map<string, 'due' | 'running'>();

  private constructor(private readonly store: ClusterStore) {}

  static of(store: ClusterStore): Clears {
    let clears = byStore.get(store);
    if (clears === undefined) byStore.set(store, (clears = new Clears(store)));
    return clears;
  }

  hides(key: string): boolean {
    if (this.pending.size === 0) return false;
    return [...this.pending.keys()].some((start) => key.startsWith(start));
  }

  /** Calls with the same start share their attempts. The first of them rejects if it gives up. */
  async repeat(start: string, clear: () => Promise<void>): Promise<void> {
    const { pending } = this;
    const isFirst = !pending.has(start);
    pending.set(start, 'due');
    if (!isFirst) return;
    try {
      while (pending.get(start) === 'due') {
        pending.set(start, 'running');
        await clear().catch((error: unknown) => {
          // A node that was cut off for long joins again, and has no copy meanwhile.
          if (!isPassing(error, this.store) && codeOf(error) !== 'CLUSTER_STORE_NOT_READY') throw error;
          pending.set(start, 'due');
          return new Promise<void>((resolve) => runtimeOf(this.store).background(RETRY_MS, resolve));
        });
      }
    } finally {
      pending.delete(start);
    }
  }
}
