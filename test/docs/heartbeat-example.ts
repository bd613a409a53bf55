import { Injectable } from '@nestjs/common';
import { ClusterCron } from '@nest-cluster/core';
import { Uptime } from './services.js';

@Injectable()
export class Heartbeat {
  constructor(private readonly uptime: Uptime) {}

  @ClusterCron('* * * * * *', { name: 'heartbeat', runOn: 'any' })
  async send(): Promise<void> {
    await this.uptime.ping();
  }
}
