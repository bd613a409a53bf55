import { Injectable } from '@nestjs/common';
import { CronExpression } from '@nestjs/schedule';
import { ClusterCron } from '@nest-cluster/core';

@Injectable()
export class Cleanup {
  runs = 0;

  @ClusterCron(CronExpression.EVERY_DAY_AT_6AM, { name: 'cleanup' })
  removeOldCarts(): void {
    this.runs += 1;
  }
}
