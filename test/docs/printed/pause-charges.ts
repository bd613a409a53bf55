import type { ClusterCrons } from '@nest-cluster/core';

export async function followProvider(crons: ClusterCrons, status: 'up' | 'down'): Promise<void> {
  if (status === 'down') await crons.pauseHandler('charge');
  else await crons.resumeHandler('charge');
}
