import { Injectable } from '@nestjs/common';
import { ClusterCron, ClusterTick } from '@nest-cluster/core';
import { Ledger } from '../services.js';

@Injectable()
export class Invoices {
  constructor(private readonly ledger: Ledger) {}

  @ClusterCron('0 3 * * *', { name: 'invoices', timeZone: 'Europe/Warsaw' })
  async nightly({ scheduledAt }: ClusterTick): Promise<void> {
    await this.ledger.closeDay(new Date(scheduledAt));
  }
}
