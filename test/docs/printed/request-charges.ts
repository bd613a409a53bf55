import type { ClusterCrons } from '@nest-cluster/core';

export function requestCharges(crons: ClusterCrons, orders: string[], at: Date): Promise<void> {
  // #region printed
  const schedules = orders.map((order) => ({ name: order, at, data: { order } }));
  return crons.scheduleMany('charge', schedules);
  // #endregion
}
