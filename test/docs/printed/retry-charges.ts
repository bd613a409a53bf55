import { ClusterError, type ClusterCrons } from '@nest-cluster/core';

export async function retryFailedCharges(crons: ClusterCrons): Promise<void> {
  // #region printed
  let after: string | undefined;
  do {
    const page = await crons.listSchedules({ handler: 'charge', failing: true, limit: 100, after });
    for (const { name, next, running, isPaused } of page) {
      if (next !== null || running !== null || isPaused) continue; // it goes on by itself, or must wait
      try {
        await crons.run('charge', name);
      } catch (error) {
        const isGone = error instanceof ClusterError && error.code === 'CLUSTER_NO_HANDLER';
        if (!isGone) throw error;
      }
    }
    after = page.at(-1)?.id;
  } while (after !== undefined);
  // #endregion
}
