import { Injectable } from '@nestjs/common';
import {
  ClusterCron,
  ClusterTick,
  CronFailedEvent,
  OnCronFailed,
  UnrecoverableError,
} from '@nest-cluster/core';
import { Pager } from './services.js';

@Injectable()
export class Rates {
  constructor(private readonly pager: Pager) {}

  @ClusterCron('0 6 * * *', { name: 'rates', attempts: 3, backoffMs: '2s', timeoutMs: '1m' })
  async download({ signal }: ClusterTick): Promise<void> {
    const response = await fetch('https://bank.example/rates', { signal });
    if (response.status === 401) throw new UnrecoverableError('the key is invalid');
    if (!response.ok) throw new Error(`the bank answered ${response.status}`);
  }

  @OnCronFailed('rates')
  async alert({ attempt, isRepeated }: CronFailedEvent): Promise<void> {
    if (!isRepeated) await this.pager.alert(`no rates after attempt ${attempt}`);
  }
}
