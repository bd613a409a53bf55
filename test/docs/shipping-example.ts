import { Injectable } from '@nestjs/common';
import { ClusterCrons, ClusterTick, OnClusterSchedule } from '@nest-cluster/core';
import { Warehouse } from './services.js';

@Injectable()
export class Shipping {
  constructor(
    private readonly crons: ClusterCrons,
    private readonly warehouse: Warehouse,
  ) {}

  async paid(order: string): Promise<void> {
    await this.crons.schedule('ship-order', { name: order, delay: 0, data: { order } });
  }

  @OnClusterSchedule('ship-order')
  async ship({ data }: ClusterTick<{ order: string }>): Promise<void> {
    await this.warehouse.shipOnce(data.order); // must be safe to repeat
  }
}
