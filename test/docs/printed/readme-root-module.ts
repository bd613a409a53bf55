import { Module } from '@nestjs/common';
import { TerminusModule } from '@nestjs/terminus';
import { ClusterModule } from '@nest-cluster/core';
import { ClusterManagementModule } from '@nest-cluster/management';
import { ClusterMetricsModule } from '@nest-cluster/prometheus';
import { ClusterHealthIndicator } from '@nest-cluster/terminus';
import { PrometheusModule } from '@willsoto/nestjs-prometheus';
import { HealthController as ClusterHealthController } from '../health-example.js';
import { ReportsModule } from '../readme-example.js';

// #region printed
@Module({
  imports: [
    ClusterModule.forRoot(),
    TerminusModule,
    PrometheusModule.register(),
    ClusterMetricsModule.forRoot(),
    ClusterManagementModule.forRoot(),
    ReportsModule,
  ],
  controllers: [ClusterHealthController], // calls health.check([() => indicator.isReady('cluster')])
  providers: [ClusterHealthIndicator],
})
export class AppModule {}
// #endregion
