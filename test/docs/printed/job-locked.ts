import { Injectable } from '@nestjs/common';
import { ClusterCron, WithLock } from '@nest-cluster/core';
import { SearchIndex } from '../services.js';

@Injectable()
export class Catalogue {
  constructor(private readonly index: SearchIndex) {}

  // #region printed
  @ClusterCron('0 6 * * *', { name: 'reindex' })
  @WithLock('import')
  async reindex(): Promise<void> {
    await this.index.rebuild();
  }
  // #endregion
}
