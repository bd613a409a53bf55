import { Injectable } from '@nestjs/common';
import { ClusterCron } from '@nest-cluster/core';
import { Mailer } from '../services.js';

@Injectable()
export class Newsletter {
  constructor(private readonly mailer: Mailer) {}

  // #region printed
  @ClusterCron('0 6 * * *', () => ({ name: 'newsletter', disabled: process.env['NEWSLETTER'] === 'off' }))
  async send(): Promise<void> {
    await this.mailer.send('subscribers', 'News');
  }
  // #endregion
}
