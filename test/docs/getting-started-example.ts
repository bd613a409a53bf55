import { Controller, Get, Logger, Module } from '@nestjs/common';
import { Cron, ScheduleModule } from '@nestjs/schedule';
import { Cluster, ClusterStore, LeaderOnly, NodeDownEvent, OnNodeDown } from '@nest-cluster/core';
import { ClusterManagementModule } from '@nest-cluster/management';

@Controller('visits')
export class VisitsController {
  private readonly logger = new Logger('Visits');

  constructor(
    private readonly cluster: Cluster,
    private readonly store: ClusterStore,
  ) {}

  @Get()
  async visit() {
    const visits = await this.store.update<number>('visits', (count = 0) => count + 1);
    return { visits, node: this.cluster.self.name, leader: this.cluster.leader?.name };
  }

  @Cron('*/10 * * * * *')
  @LeaderOnly()
  async report(): Promise<void> {
    const visits = await this.store.get<number>('visits');
    this.logger.log(`${visits ?? 0} visits so far`);
  }

  @OnNodeDown()
  logDeparture({ node, reason }: NodeDownEvent): void {
    this.logger.log(`${node.name} is down: ${reason}`);
  }
}

@Module({
  imports: [ScheduleModule.forRoot(), ClusterManagementModule.forRoot()],
  controllers: [VisitsController],
})
export class VisitsModule {}
