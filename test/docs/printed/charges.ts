import { Injectable } from '@nestjs/common';
import {
  ClusterTick,
  CronFailedEvent,
  OnClusterSchedule,
  OnCronFailed,
  UnrecoverableError,
} from '@nest-cluster/core';
import { Pager } from '../services.js';

@Injectable()
export class Charges {
  constructor(private readonly pager: Pager) {}

  @OnClusterSchedule('charge', { attempts: 8, backoffMs: '1m', timeoutMs: '30s' })
  async charge({ id, data, signal }: ClusterTick<{ order: string }>): Promise<void> {
    const url = `https://payments.example/orders/${data.order}/charge`;
    const response = await fetch(url, { method: 'POST', headers: { 'Idempotency-Key': id }, signal });
    if (response.status === 402) throw new UnrecoverableError('the card was declined'); // not retried
    if (!response.ok) throw new Error(`the provider answered ${response.status}`); // retried
  }

  @OnCronFailed('charge')
  async report({ job, attempt, isRepeated }: CronFailedEvent): Promise<void> {
    if (!isRepeated) await this.pager.alert(`${job} failed after attempt ${attempt}`);
  }
}
