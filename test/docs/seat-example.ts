import type { ClusterLocks, ClusterStore } from '@nest-cluster/core';

export async function coordinate(store: ClusterStore, locks: ClusterLocks): Promise<void> {
  await store.set('seat:12', 'ada', { if: 'absent' }); // only one node gets the seat
  await store.update<number>('stock:7', (count = 0) => count + 1); // no increment is lost
  await locks.run('invoice:42', ({ token }) => store.set('invoice:42', { token })); // one node at a time
}
