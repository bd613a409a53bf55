import { Module } from '@nestjs/common';
import { ScheduleModule } from '@nestjs/schedule';
import { TerminusModule } from '@nestjs/terminus';
import { PrometheusModule } from '@willsoto/nestjs-prometheus';
import { ClusterModule } from '@nest-cluster/core';
import { ClusterManagementModule } from '@nest-cluster/management';
import { ClusterMetricsModule } from '@nest-cluster/prometheus';
import { ClusterHealthIndicator } from '@nest-cluster/terminus';
import { BackupJob } from './backup-job.js';
import { ChaosController } from './chaos.controller.js';
import { DemoController } from './demo.controller.js';
import { EventLog } from './event-log.js';
import { HealthController } from './health.controller.js';
import { LocksController } from './locks.controller.js';
import { LeaderJob } from './leader-job.js';
import { PageCache } from './page-cache.js';
import { PagesController } from './pages.controller.js';
import { SeatsController } from './seats.controller.js';
import { StoreWatch } from './store-watch.js';
import { TickJob } from './tick-job.js';

const isChaosAllowed = process.env['DEMO_CHAOS'] === '1';

@Module({
  imports: [
    ScheduleModule.forRoot(),
    ClusterModule.forRoot(process.env['CLUSTER_KEEP_RUNS_MS'] ? {} : { keepRunsMs: '1d' }),
    // The cluster logs its problems itself, so terminus does not log them again.
    TerminusModule.forRoot({ logger: false }),
    PrometheusModule.register({ defaultMetrics: { enabled: false } }),
    ClusterMetricsModule.forRoot(),
    ClusterManagementModule.forRoot({ allowHalt: isChaosAllowed }),
  ],
  controllers: [
    DemoController,
    PagesController,
    SeatsController,
    HealthController,
    ...(isChaosAllowed ? [ChaosController, LocksController] : []),
  ],
  providers: [
    LeaderJob,
    BackupJob,
    EventLog,
    PageCache,
    StoreWatch,
    ClusterHealthIndicator,
    ...(process.env['DEMO_TICKS'] === '1' ? [TickJob] : []),
  ],
})
export class AppModule {}
