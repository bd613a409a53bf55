import { Injectable } from '@nestjs/common';
import { ClusterTick, OnClusterSchedule } from '@nest-cluster/core';

@Injectable()
export class Webhooks {
  @OnClusterSchedule('webhook', {
    attempts: 10,
    retry: (error) => (error instanceof TypeError ? 30_000 + Math.random() * 5_000 : false),
  })
  async deliver({ data, signal }: ClusterTick<{ url: string }>): Promise<void> {
    const response = await fetch(data.url, { method: 'POST', signal }); // TypeError if the host is down
    if (!response.ok) throw new Error(`the receiver answered ${response.status}`);
  }
}
