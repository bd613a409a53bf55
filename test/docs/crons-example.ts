import { Injectable } from '@nestjs/common';
import { ClusterCron, ClusterTick, CronMissedEvent, OnCronMissed } from '@nest-cluster/core';
import { Mailer, Pager } from './services.js';

@Injectable()
export class Invoices {
  constructor(
    private readonly mailer: Mailer,
    private readonly pager: Pager,
  ) {}

  // At 02:00 in Warsaw, on one node.
  @ClusterCron('0 2 * * *', { name: 'invoices', timeZone: 'Europe/Warsaw' })
  async send({ id, signal }: ClusterTick): Promise<void> {
    for (const customer of ['ada', 'bob']) {
      // If this node stops or loses the job, throw, so that another node repeats the tick.
      signal.throwIfAborted();
      // Each attempt has the same id.
      await this.mailer.send(customer, 'Invoice', { idempotencyKey: `${id}/${customer}` });
    }
  }

  @OnCronMissed()
  async alert({ job, missed }: CronMissedEvent): Promise<void> {
    await this.pager.alert(`${missed} runs of ${job} were missed`);
  }
}
