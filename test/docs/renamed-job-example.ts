import { Injectable } from '@nestjs/common';
import { ClusterCron } from '@nest-cluster/core';
import { Bank } from './services.js';

@Injectable()
export class ExchangeRates {
  constructor(private readonly bank: Bank) {}

  @ClusterCron('0 6 * * *', { name: 'exchange-rates', formerNames: ['rates'] })
  async download(): Promise<void> {
    await this.bank.downloadRates();
  }
}
