import { Injectable } from '@nestjs/common';
import { ClusterCrons, ClusterTick, OnClusterSchedule } from '@nest-cluster/core';
import { Smtp } from '../services.js';

@Injectable()
export class Receipts {
  constructor(
    private readonly crons: ClusterCrons,
    private readonly smtp: Smtp,
  ) {}

  async request(order: string, to: string): Promise<void> {
    const schedule = { name: `order-${order}`, delay: 0, data: { to } };
    await this.crons.schedule('receipt', schedule, { if: 'absent' });
  }

  @OnClusterSchedule('receipt', { runOn: 'any', concurrency: 5, retry: false })
  async send({ data }: ClusterTick<{ to: string }>): Promise<void> {
    await this.smtp.send(data.to);
  }
}
