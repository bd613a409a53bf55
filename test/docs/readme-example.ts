import { Injectable, Module } from '@nestjs/common';
import { Cron, ScheduleModule } from '@nestjs/schedule';
import { ClusterStore, LeaderOnly, NodeUpEvent, OnNodeUp } from '@nest-cluster/core';

@Injectable()
export class Reports {
  constructor(private readonly store: ClusterStore) {}

  @OnNodeUp() // runs in each process, once for each of the others
  logNode({ node }: NodeUpEvent): void {
    console.log(`${node.name} is up`);
  }

  @Cron('*/2 * * * * *')
  @LeaderOnly() // each tick starts once, on the leader
  async report(): Promise<void> {
    console.log('report', await this.store.update<number>('reports', (count = 0) => count + 1));
  }
}

@Module({ imports: [ScheduleModule.forRoot()], providers: [Reports] })
export class ReportsModule {}
