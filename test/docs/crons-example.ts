import { Injectable } from '@nestjs/common';
import { ClusterCron, ClusterTick, CronMissedEvent, OnCronMissed } from '@nest-cluster/core';

@Injectable()
export class Invoices {
  readonly sent: string[] = [];
  readonly alerts: string[] = [];

  // At 02:00 in Warsaw, on one node.
  @ClusterCron('0 2 * * *', { name: 'invoices', timeZone: 'Europe/Warsaw' })
  async send({ id, signal }: ClusterTick): Promise<void> {
    for (const customer of ['ada', 'bob']) {
      // Another node takes over. It runs this tick again.
      signal.throwIfAborted();
      // The same id in each attempt: the mail service drops the second mail.
      this.sent.push(`${customer} ${id}`);
    }
  }

  @OnCronMissed()
  alert({ job, missed }: CronMissedEvent): void {
    this.alerts.push(`${missed} runs of ${job} were missed`);
  }
}
