/** A rare job that fails until an operator has stored its setting. */
import { ClusterCron, ClusterStore } from '@nest-cluster/core';
import { Injectable } from '@nestjs/common';
import { note } from './journal.js';

@Injectable()
export class Invoices {
  constructor(private readonly store: ClusterStore) {}

  @ClusterCron('0 2 29 2 *', { name: 'invoices' })
  async sendInvoices(): Promise<void> {
    if (!(await this.store.get('settings:mail'))) throw new Error('No mail server is set.');
    note('invoiced');
  }
}
