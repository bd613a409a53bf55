import { Cluster, ClusterLeadership } from '@nest-cluster/core';
import { ClusterHealthIndicator } from '@nest-cluster/terminus';
import { Controller, Get } from '@nestjs/common';
import { HealthCheckService, type HealthCheckResult } from '@nestjs/terminus';
import { Public } from './auth.js';

@Public()
@Controller('health')
export class HealthController {
  constructor(
    private readonly health: HealthCheckService,
    private readonly indicator: ClusterHealthIndicator,
    private readonly cluster: Cluster,
    private readonly leadership: ClusterLeadership,
  ) {}

  @Get('ready')
  checkReadiness(): Promise<HealthCheckResult> {
    return this.health.check([() => this.indicator.isReady('cluster')]);
  }

  @Get('role')
  readRole(): { state: string; isLeader: boolean } {
    return { state: this.cluster.state, isLeader: this.leadership.isLeader() };
  }
}
