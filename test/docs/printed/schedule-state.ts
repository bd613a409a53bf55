import type { ClusterCrons } from '@nest-cluster/core';

export async function describeCharge(crons: ClusterCrons, name: string): Promise<string> {
  const schedule = await crons.getSchedule('charge', name);
  if (schedule === undefined) return 'nothing is pending';
  return schedule.state === 'failed' ? `failed: ${schedule.last?.error}` : schedule.state;
}
