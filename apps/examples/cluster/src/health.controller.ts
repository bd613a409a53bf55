import { Controller, Get } from '@nestjs/common';
import { HealthCheck, HealthCheckService } from '@nestjs/terminus';
import { ClusterHealthIndicator } from '@nest-cluster/terminus';

@Controller('health/cluster')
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

  @Get('live')
  @HealthCheck()
  live() {
    return this.health.check([() => this.cluster.isLive('cluster')]);
  }
}
