import { Injectable } from '@nestjs/common';
import { ClusterTick, OnClusterSchedule, WithLock, WithRateLimit } from '@nest-cluster/core';

// #region printed
type SyncTick = ClusterTick<{ tenant: string }>;

@Injectable()
export class Contacts {
  @OnClusterSchedule('sync-contact', { runOn: 'any' })
  @WithLock(({ data }: SyncTick) => `crm:${data.tenant}`, { permits: 2 }) // two at once for each tenant
  @WithRateLimit('crm', { limit: 10, intervalMs: '1s' }) // ten a second for all tenants together
  async sync({ name, signal }: SyncTick): Promise<void> {
    const response = await fetch(`https://crm.example/contacts/${name}`, { method: 'PUT', signal });
    if (!response.ok) throw new Error(`the CRM answered ${response.status}`);
  }
}
// #endregion
