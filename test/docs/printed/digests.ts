import { Injectable } from '@nestjs/common';
import { ClusterCrons, ClusterTick, OnClusterSchedule } from '@nest-cluster/core';

@Injectable()
export class Digests {
  readonly sent: string[] = [];

  constructor(private readonly crons: ClusterCrons) {}

  async subscribe(user: string, timeZone: string): Promise<void> {
    // Each Monday at 08:00, where the user lives.
    await this.crons.schedule('digest', { name: user, cron: '0 8 * * 1', timeZone });
  }

  async startTrial(user: string, endAt: Date): Promise<void> {
    // Every 90 minutes, until the trial ends.
    await this.crons.schedule('digest', { name: user, every: '90m', endAt });
  }

  @OnClusterSchedule('digest')
  send({ name, scheduledAt }: ClusterTick): void {
    this.sent.push(`${name} ${new Date(scheduledAt).toISOString()}`);
  }
}
