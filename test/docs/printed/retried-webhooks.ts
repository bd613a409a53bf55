import { Injectable } from '@nestjs/common';
import { ClusterTick, OnClusterSchedule } from '@nest-cluster/core';

// #region printed
class Busy extends Error {
  readonly ms: number;
  constructor(after: string) {
    super('the receiver is busy');
    this.ms = /^\d+$/.test(after) ? Number(after) * 1000 : Date.parse(after) - Date.now();
  }
}

@Injectable()
export class Webhooks {
  @OnClusterSchedule('webhook', {
    retry: (error) => (error instanceof Busy ? error.ms : undefined),
  })
  async deliver({ data, signal }: ClusterTick<{ url: string }>): Promise<void> {
    const { ok, status, headers } = await fetch(data.url, { method: 'POST', signal });
    if (status === 429) throw new Busy(headers.get('Retry-After') ?? '60');
    if (!ok) throw new Error(`the receiver answered ${status}`);
  }
}
// #endregion
