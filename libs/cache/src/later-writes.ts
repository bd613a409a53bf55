/** The writes that this node begins during a clear. The clear takes several steps, and must not delete what was set after its call. */
import type { ClusterStore } from '@nest-cluster/core';

/** The latest write of each key. */
export type LaterWrites = Map<string, Promise<unknown>>;

const byStore = new WeakMap<ClusterStore, Set<LaterWrites>>();

export function noteWrite(store: ClusterStore, key: string, written: Promise<unknown>): void {
  byStore.get(store)?.forEach((writes) => writes.set(key, written));
}

/** Calls the function with the writes that begin before it ends. */
export async function watchWrites<Result>(
  store: ClusterStore,
  clear: (later: LaterWrites) => Promise<Result>,
): Promise<Result> {
  const watches = byStore.get(store) ?? new Set();
  const later: LaterWrites = new Map();
  byStore.set(store, watches.add(later));
  try {
    return await clear(later);
  } finally {
    watches.delete(later);
  }
}
