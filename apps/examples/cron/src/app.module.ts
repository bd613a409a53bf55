import { Injectable, Logger, Module } from '@nestjs/common';
import { Cron, ScheduleModule } from '@nestjs/schedule';
import { ClusterCron, ClusterModule, ClusterTick, LeaderOnly, gossip } from '@nest-cluster/core';

@Injectable()
export class Jobs {
  private readonly logger = new Logger('Jobs');

  /** A job of `@nestjs/schedule`. It needs only the second decorator. Each tick starts once. */
  @Cron('*/5 * * * * *')
  @LeaderOnly()
  cleanUp(): void {
    this.logger.log('cleaned up');
  }

  /** The next leader makes up for runs that this one misses. */
  @ClusterCron('*/10 * * * * *', { name: 'report' })
  report({ scheduledAt }: ClusterTick): void {
    this.logger.log(`report of ${new Date(scheduledAt).toISOString()}`);
  }
}

@Module({
  imports: [ScheduleModule.forRoot(), ClusterModule.forRoot(gossip(), { size: 3 })],
  providers: [Jobs],
})
export class AppModule {}
