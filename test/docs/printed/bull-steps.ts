import { Injectable } from '@nestjs/common';
import { ClusterCrons, ClusterStore, ClusterTick, OnClusterSchedule } from '@nest-cluster/core';
import { Shops } from '../services.js';

@Injectable()
export class Imports {
  constructor(
    private readonly crons: ClusterCrons,
    private readonly store: ClusterStore,
    private readonly shops: Shops,
  ) {}

  // #region printed
  @OnClusterSchedule('import', { runOn: 'any' })
  async importPage({ name, data: { page } }: ClusterTick<{ page: number }>): Promise<void> {
    const isDone = await this.shops.importPage(name, page);
    await this.store.set(`import:${name}`, { page, isDone }, { ttl: '1d' });
    if (!isDone) await this.crons.schedule('import', { name, delay: '1s', data: { page: page + 1 } });
  }
  // #endregion
}
