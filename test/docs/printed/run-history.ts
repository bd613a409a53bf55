import { Injectable } from '@nestjs/common';
import { ClusterCrons, ClusterTick, OnClusterSchedule } from '@nest-cluster/core';

@Injectable()
export class Reminders {
  constructor(private readonly crons: ClusterCrons) {}

  // #region printed
  @OnClusterSchedule('remind', { keepRunsMs: '7d' })
  send({ name }: ClusterTick): void {
    console.log(`reminding ${name}`);
  }

  async findLastReminder(name: string): Promise<number | undefined> {
    const { runs } = await this.crons.listRuns({ handler: 'remind', name, result: 'done' });
    return runs[0]?.startedAt;
  }

  async forgetUser(name: string): Promise<void> {
    await this.crons.cancel('remind', name);
    await this.crons.deleteRuns('remind', name);
  }
  // #endregion
}
