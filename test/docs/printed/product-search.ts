import { Injectable } from '@nestjs/common';
import { ClusterStore, LeaderOnly, OnStoreDeleted, OnStoreWritten } from '@nest-cluster/core';
import { SearchIndex } from '../services.js';

@Injectable()
export class ProductSearch {
  constructor(
    private readonly store: ClusterStore,
    private readonly index: SearchIndex,
  ) {}

  @OnStoreWritten('product:*')
  @OnStoreDeleted('product:*')
  @LeaderOnly()
  async follow({ key }: { key: string }): Promise<void> {
    const product = await this.store.get(key);
    await (product === undefined ? this.index.remove(key) : this.index.put(key, product));
  }
}
