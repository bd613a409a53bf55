import { Injectable } from '@nestjs/common';
import { ClusterTick, OnClusterSchedule } from '@nest-cluster/core';
import { Files } from '../services.js';

@Injectable()
export class Exports {
  constructor(private readonly files: Files) {}

  // #region printed
  @OnClusterSchedule('export', {
    runOn: 'any',
    concurrencyKey: ({ data }: { data: { tenant: string } }) => data.tenant,
    concurrencyPerKey: 2,
  })
  async write({ name }: ClusterTick): Promise<void> {
    await this.files.export(name);
  }
  // #endregion
}
