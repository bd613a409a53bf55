import { Injectable } from '@nestjs/common';
import { ClusterCron } from '@nest-cluster/core';

@Injectable()
export class Heartbeat {
  runs = 0;

  @ClusterCron('* * * * * *', { name: 'heartbeat', runOn: 'any' })
  send(): void {
    this.runs += 1;
  }
}
