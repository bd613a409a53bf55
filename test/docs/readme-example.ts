import { Injectable, Module } from '@nestjs/common';
import { ClusterCron, ClusterStore, NodeUpEvent, OnNodeUp } from '@nest-cluster/core';

@Injectable()
export class Reports {
  constructor(private readonly store: ClusterStore) {}

  @OnNodeUp() // runs in each process, once for each of the others
  logNode({ node }: NodeUpEvent): void {
    console.log(`${node.name} is up`);
  }

  @ClusterCron('*/2 * * * * *', { name: 'report' }) // runs on the leader only
  async report(): Promise<void> {
    console.log('report', await this.store.update<number>('reports', (count = 0) => count + 1));
  }
}

@Module({ providers: [Reports] })
export class ReportsModule {}
