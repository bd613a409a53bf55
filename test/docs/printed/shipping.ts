import { Injectable } from '@nestjs/common';
import { LeaderOnly, OnStoreWritten } from '@nest-cluster/core';
import { Warehouse } from '../services.js';

@Injectable()
export class Shipping {
  constructor(private readonly warehouse: Warehouse) {}

  @OnStoreWritten('order:*')
  @LeaderOnly()
  async ship({ key }: { key: string }): Promise<void> {
    await this.warehouse.shipOnce(key); // must be safe to repeat
  }
}
