import { Injectable } from '@nestjs/common';
import { ClusterTick, OnClusterSchedule } from '@nest-cluster/core';

@Injectable()
export class Exports {
  readonly written: string[] = [];

  @OnClusterSchedule('export', {
    runOn: 'any',
    concurrencyKey: ({ data }: { data: { tenant: string } }) => data.tenant,
    concurrencyPerKey: 2,
  })
  write({ name }: ClusterTick): void {
    this.written.push(name);
  }
}
