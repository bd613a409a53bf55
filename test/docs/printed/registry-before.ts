import { Injectable } from '@nestjs/common';
import { SchedulerRegistry } from '@nestjs/schedule';
import { CronJob } from 'cron';

@Injectable()
export class Syncs {
  readonly synced: string[] = [];

  constructor(private readonly registry: SchedulerRegistry) {}

  add(shop: string, cron: string): void {
    const job = new CronJob(cron, () => void this.synced.push(shop));
    this.registry.addCronJob(shop, job);
    job.start();
  }

  remove(shop: string): void {
    this.registry.deleteCronJob(shop);
  }
}
