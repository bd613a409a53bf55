import { Injectable } from '@nestjs/common';
import { ClusterCrons, ClusterTick, OnClusterSchedule } from '@nest-cluster/core';
import { Shops } from '../services.js';

@Injectable()
export class Syncs {
  constructor(
    private readonly crons: ClusterCrons,
    private readonly shops: Shops,
  ) {}

  async add(shop: string, cron: string): Promise<void> {
    await this.crons.schedule('sync', { name: shop, cron, timeZone: 'Europe/Warsaw' });
  }

  async remove(shop: string): Promise<void> {
    await this.crons.cancel('sync', shop);
  }

  @OnClusterSchedule('sync')
  async sync({ name: shop }: ClusterTick): Promise<void> {
    await this.shops.sync(shop);
  }
}
