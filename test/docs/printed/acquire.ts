import type { ClusterLocks } from '@nest-cluster/core';

// #region printed
export async function importOnce(
  locks: ClusterLocks,
  work: (signal: AbortSignal) => Promise<void>,
): Promise<boolean> {
  await using lock = await locks.acquire('import', { waitMs: 0 });
  if (lock === null) return false; // another import is running
  await work(lock.signal);
  return true;
}
// #endregion
