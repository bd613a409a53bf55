import { Injectable } from '@nestjs/common';
import { ClusterStore, LeaderOnly, OnLeadershipAcquired, OnStoreWritten } from '@nest-cluster/core';
import { Warehouse } from '../services.js';

@Injectable()
export class Shipping {
  constructor(
    private readonly store: ClusterStore,
    private readonly warehouse: Warehouse,
  ) {}

  @OnStoreWritten('order:*')
  @LeaderOnly({ otherwise: 'skip' })
  async ship({ key }: { key: string }): Promise<void> {
    await this.warehouse.shipOnce(key); // must be safe to repeat
  }

  @OnLeadershipAcquired({ retry: true })
  async reconcile({ signal }: { signal: AbortSignal }): Promise<void> {
    await this.store.whenReady();
    for (const key of Array.from(this.store.keys('order:*'))) if (!signal.aborted) await this.ship({ key });
  }
}
