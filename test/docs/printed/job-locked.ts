import { Injectable } from '@nestjs/common';
import { ClusterCron, WithLock } from '@nest-cluster/core';

@Injectable()
export class Catalogue {
  runs = 0;

  @ClusterCron('0 6 * * *', { name: 'reindex' })
  @WithLock('import')
  async reindex(): Promise<void> {
    this.runs += 1;
  }
}
