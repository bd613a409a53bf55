import { Injectable } from '@nestjs/common';
import { ClusterCron } from '@nest-cluster/core';

@Injectable()
export class Newsletter {
  runs = 0;

  @ClusterCron('0 6 * * *', () => ({ name: 'newsletter', disabled: process.env['NEWSLETTER'] === 'off' }))
  send(): void {
    this.runs += 1;
  }
}
