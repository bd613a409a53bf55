import { Controller, Get, Injectable, Module } from '@nestjs/common';
import { Cron, ScheduleModule } from '@nestjs/schedule';
import { HealthCheck, HealthCheckService, TerminusModule } from '@nestjs/terminus';
import { ClusterModule, gossip, LeaderOnly } from '@nest-cluster/core';
import { ClusterManagementModule } from '@nest-cluster/management';
import { ClusterHealthIndicator } from '@nest-cluster/terminus';

@Injectable()
export class Invoices {
  @Cron('0 2 * * *')
  @LeaderOnly() // the other replicas skip the job
  send(): void {
    console.log('sending the invoices');
  }
}

@Controller('health')
export class HealthController {
  constructor(
    private readonly health: HealthCheckService,
    private readonly cluster: ClusterHealthIndicator,
  ) {}

  @Get('ready')
  @HealthCheck()
  ready() {
    return this.health.check([() => this.cluster.isReady('cluster')]);
  }
}

@Module({
  imports: [
    ClusterModule.forRoot(gossip()), // or statefulSet(), kubernetes(…), dns(…), or { engine: 'postgres://…' }
    ClusterManagementModule.forRoot(), // the REST API at /cluster, and the dashboard at /cluster/ui
    ScheduleModule.forRoot(),
    TerminusModule,
  ],
  controllers: [HealthController],
  providers: [Invoices, ClusterHealthIndicator],
})
export class AppModule {}
