import { Injectable } from '@nestjs/common';
import {
  ClusterCron,
  ClusterTick,
  CronFailedEvent,
  OnCronFailed,
  UnrecoverableError,
} from '@nest-cluster/core';

@Injectable()
export class Rates {
  readonly alerts: string[] = [];

  @ClusterCron('0 6 * * *', { name: 'rates', attempts: 3, backoffMs: '2s', timeoutMs: '1m' })
  async download({ signal }: ClusterTick): Promise<void> {
    const response = await fetch('https://bank.example/rates', { signal });
    if (response.status === 401) throw new UnrecoverableError('the key is invalid');
    if (!response.ok) throw new Error(`the bank answered ${response.status}`);
  }

  @OnCronFailed('rates')
  alert({ attempt, isRepeated }: CronFailedEvent): void {
    if (!isRepeated) this.alerts.push(`no rates after attempt ${attempt}`);
  }
}
