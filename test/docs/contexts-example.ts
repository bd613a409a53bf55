import { AsyncLocalStorage } from 'node:async_hooks';
import { Injectable } from '@nestjs/common';
import { ClusterBus, OnClusterMessage, type ClusterMessage } from '@nest-cluster/core';
import { AuditLog } from './services.js';

export const tenants = new AsyncLocalStorage<string>();

@Injectable()
export class Orders {
  constructor(
    private readonly bus: ClusterBus,
    private readonly auditLog: AuditLog,
  ) {}

  place(order: string): void {
    this.bus.publish('order.placed', { order, tenant: tenants.getStore() });
  }

  @OnClusterMessage('order.placed')
  async onPlaced({ body }: ClusterMessage<{ order: string; tenant: string }>): Promise<void> {
    await tenants.run(body.tenant, () => this.audit(body.order));
  }

  private audit(order: string): Promise<void> {
    return this.auditLog.write(`${tenants.getStore()}/${order}`);
  }
}
