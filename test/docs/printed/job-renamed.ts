import { Injectable } from '@nestjs/common';
import { ClusterCron } from '@nest-cluster/core';

@Injectable()
export class ExchangeRates {
  runs = 0;

  @ClusterCron('0 6 * * *', { name: 'exchange-rates', formerNames: ['rates'] })
  download(): void {
    this.runs += 1;
  }
}
