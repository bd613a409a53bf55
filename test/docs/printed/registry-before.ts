import { Injectable } from '@nestjs/common';
import { SchedulerRegistry } from '@nestjs/schedule';
import { CronJob } from 'cron';
import { Shops } from '../services.js';

@Injectable()
export class Syncs {
  constructor(
    private readonly registry: SchedulerRegistry,
    private readonly shops: Shops,
  ) {}

  add(shop: string, cron: string): void {
    const job = new CronJob(cron, () => this.shops.sync(shop));
    this.registry.addCronJob(shop, job);
    job.start();
  }

  remove(shop: string): void {
    this.registry.deleteCronJob(shop);
  }
}
