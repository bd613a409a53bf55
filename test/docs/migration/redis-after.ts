import { Injectable } from '@nestjs/common';
import { ClusterBus, ClusterLocks, ClusterMessage, ClusterStore, OnClusterMessage } from '@nest-cluster/core';
import { PriceGateway } from '../services.js';

@Injectable()
export class Prices {
  constructor(
    private readonly store: ClusterStore,
    private readonly locks: ClusterLocks,
    private readonly bus: ClusterBus,
    private readonly gateway: PriceGateway,
  ) {}

  price(id: string): Promise<number | undefined> {
    return this.store.get<number>(`price:${id}`);
  }

  async change(id: string, price: number): Promise<void> {
    await this.locks.run(`price:${id}`, async ({ signal }) => {
      signal.throwIfAborted();
      await this.store.set(`price:${id}`, price, { ttl: 60_000 });
    });
    this.bus.publish('price.changed', id);
  }

  @OnClusterMessage('price.changed')
  changed({ body: id }: ClusterMessage<string>): void {
    this.gateway.notify(id);
  }
}
