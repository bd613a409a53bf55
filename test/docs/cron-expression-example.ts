import { Injectable } from '@nestjs/common';
import { CronExpression } from '@nestjs/schedule';
import { ClusterCron } from '@nest-cluster/core';
import { Shops } from './services.js';

@Injectable()
export class Cleanup {
  constructor(private readonly shops: Shops) {}

  @ClusterCron(CronExpression.EVERY_DAY_AT_6AM, { name: 'cleanup' })
  async removeOldCarts(): Promise<void> {
    await this.shops.removeOldCarts();
  }
}
