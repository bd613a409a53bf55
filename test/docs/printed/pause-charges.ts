import { Injectable } from '@nestjs/common';
import { ClusterCrons, ClusterTick, OnClusterSchedule } from '@nest-cluster/core';

@Injectable()
export class Renewals {
  constructor(private readonly crons: ClusterCrons) {}

  // This handler has the monthly schedules, and is never paused.
  @OnClusterSchedule('renew', { missed: 'each', threshold: '8w' })
  async renew({ name, scheduledAt }: ClusterTick): Promise<void> {
    const order = `${name}-${scheduledAt}`;
    await this.crons.schedule('charge', { name: order, at: scheduledAt, data: { order } }, { if: 'absent' });
  }
}

export async function followProvider(crons: ClusterCrons, status: 'up' | 'down'): Promise<void> {
  if (status === 'down') await crons.pauseHandler('charge');
  else await crons.resumeHandler('charge');
}
