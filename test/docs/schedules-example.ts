import { Injectable } from '@nestjs/common';
import { ClusterCrons, ClusterTick, OnClusterSchedule } from '@nest-cluster/core';

@Injectable()
export class Reservations {
  readonly released: string[] = [];

  constructor(private readonly crons: ClusterCrons) {}

  async hold(seat: string): Promise<void> {
    await this.crons.schedule('release-seat', { name: seat, delay: '15m', data: { seat } });
  }

  async paid(seat: string): Promise<void> {
    await this.crons.cancel('release-seat', seat);
  }

  @OnClusterSchedule('release-seat')
  release({ data }: ClusterTick<{ seat: string }>): void {
    this.released.push(data.seat);
  }
}
