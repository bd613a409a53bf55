import { Injectable } from '@nestjs/common';
import { HttpAdapterHost } from '@nestjs/core';
import { Cluster, OnClusterStateChanged } from '@nest-cluster/core';

@Injectable()
export class ReadyForPm2 {
  constructor(
    private readonly cluster: Cluster,
    private readonly http: HttpAdapterHost,
  ) {
    http.listen$.subscribe(() => this.report());
  }

  @OnClusterStateChanged()
  report(): void {
    if (!this.http.listening) return;
    // At the first start, there is no old process to keep, and PM2 would hold back the other nodes.
    if (process.env['restart_time'] === '0' || this.cluster.state === 'green') process.send?.('ready');
  }
}
