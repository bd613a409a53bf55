import { Injectable } from '@nestjs/common';
import { ClusterCrons, ClusterTick, OnClusterSchedule } from '@nest-cluster/core';

@Injectable()
export class Syncs {
  readonly synced: string[] = [];

  constructor(private readonly crons: ClusterCrons) {}

  async add(shop: string, cron: string): Promise<void> {
    await this.crons.schedule('sync', { name: shop, cron });
  }

  async remove(shop: string): Promise<void> {
    await this.crons.cancel('sync', shop);
  }

  @OnClusterSchedule('sync')
  sync({ name: shop }: ClusterTick): void {
    this.synced.push(shop);
  }
}
