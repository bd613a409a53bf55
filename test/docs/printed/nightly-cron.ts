import { Injectable } from '@nestjs/common';
import { Cron } from '@nestjs/schedule';
import { LeaderOnly } from '@nest-cluster/core';
import { Mailer } from '../services.js';

@Injectable()
export class Nightly {
  constructor(private readonly mailer: Mailer) {}

  @Cron('0 3 * * *', { name: 'nightly', timeZone: 'UTC' })
  @LeaderOnly()
  async send(): Promise<void> {
    await this.mailer.send('team', 'Report');
  }
}
