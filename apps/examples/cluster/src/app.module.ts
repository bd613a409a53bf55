import { Module } from '@nestjs/common';
import { ScheduleModule } from '@nestjs/schedule';
import { TerminusModule } from '@nestjs/terminus';
import { ClusterModule } from '@nest-cluster/core';
import { ClusterManagementModule } from '@nest-cluster/management';
import { ClusterMetricsModule } from '@nest-cluster/prometheus';
import { ClusterHealthIndicator } from '@nest-cluster/terminus';
import { PrometheusModule } from '@willsoto/nestjs-prometheus';
import { HealthController } from './health.controller.js';
import { Shop } from './shop.js';

@Module({
  imports: [
    // CLUSTER_STRATEGY selects the strategy in production. In code, write forRoot(gossip()) or forRoot(statefulSet()).
    ClusterModule.forRoot(),
    ClusterManagementModule.forRoot(), // the REST API at /cluster, and the dashboard at /cluster/ui
    PrometheusModule.register(), // /metrics
    ClusterMetricsModule.forRoot(),
    ScheduleModule.forRoot(),
    TerminusModule,
  ],
  controllers: [HealthController],
  providers: [Shop, ClusterHealthIndicator],
})
export class AppModule {}
