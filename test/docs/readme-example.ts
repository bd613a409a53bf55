import { Injectable, Module } from '@nestjs/common';
import { ClusterCron, ClusterModule, ClusterStore } from '@nest-cluster/core';

@Injectable()
export class Reports {
  constructor(private readonly store: ClusterStore) {}

  @ClusterCron('*/2 * * * * *', { name: 'report' }) // runs on the leader only
  async report(): Promise<void> {
    console.log('report', await this.store.update<number>('reports', (count = 0) => count + 1));
  }
}

const size = Number(process.env['CLUSTER_SIZE'] ?? 1); // must be the number of replicas
@Module({ imports: [ClusterModule.forRoot({ size })], providers: [Reports] })
export class AppModule {}
