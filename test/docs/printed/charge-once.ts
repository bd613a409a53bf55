import type { ClusterCrons } from '@nest-cluster/core';

export function requestCharge(crons: ClusterCrons, order: string, at: Date): Promise<boolean> {
  // #region printed
  return crons.schedule('charge', { name: order, at, data: { order } }, { if: 'absent' });
  // #endregion
}
