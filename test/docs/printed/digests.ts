import { Injectable } from '@nestjs/common';
import { ClusterCrons, ClusterTick, OnClusterSchedule } from '@nest-cluster/core';
import { Mailer } from '../services.js';

@Injectable()
export class Digests {
  constructor(
    private readonly crons: ClusterCrons,
    private readonly mailer: Mailer,
  ) {}

  // #region printed
  async subscribe(user: string, timeZone: string): Promise<void> {
    // Each Monday at 08:00, where the user lives.
    await this.crons.schedule('digest', { name: user, cron: '0 8 * * 1', timeZone });
  }

  async startTrial(user: string, endAt: Date): Promise<void> {
    // Every 90 minutes, until the trial ends.
    await this.crons.schedule('digest', { name: user, every: '90m', endAt });
  }

  @OnClusterSchedule('digest')
  async send({ name, scheduledAt }: ClusterTick): Promise<void> {
    await this.mailer.send(name, `Digest of ${new Date(scheduledAt).toISOString()}`);
  }
  // #endregion
}
