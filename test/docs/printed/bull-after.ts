import { Injectable } from '@nestjs/common';
import { ClusterCrons, ClusterTick, OnClusterSchedule } from '@nest-cluster/core';

@Injectable()
export class Receipts {
  readonly sent: string[] = [];

  constructor(private readonly crons: ClusterCrons) {}

  async request(order: string, to: string): Promise<void> {
    await this.crons.schedule(
      'receipt',
      { name: `order-${order}`, delay: 0, data: { to } },
      { if: 'absent' },
    );
  }

  @OnClusterSchedule('receipt', { runOn: 'any', concurrency: 5, attempts: 8, backoffMs: '1m' })
  async send({ data }: ClusterTick<{ to: string }>): Promise<void> {
    this.sent.push(data.to);
  }
}
