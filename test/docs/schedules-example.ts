import { Injectable } from '@nestjs/common';
import { ClusterCrons, ClusterTick, OnClusterSchedule } from '@nest-cluster/core';
import { Inventory } from './services.js';

@Injectable()
export class Reservations {
  constructor(
    private readonly crons: ClusterCrons,
    private readonly inventory: Inventory,
  ) {}

  async hold(seat: string): Promise<void> {
    await this.crons.schedule('release-seat', { name: seat, delay: '15m', data: { seat } });
  }

  async paid(seat: string): Promise<void> {
    await this.crons.cancel('release-seat', seat);
  }

  @OnClusterSchedule('release-seat')
  async release({ data }: ClusterTick<{ seat: string }>): Promise<void> {
    await this.inventory.release(data.seat);
  }
}
