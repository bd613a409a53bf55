import { Injectable } from '@nestjs/common';
import { Cron } from '@nestjs/schedule';
import { Redis } from 'ioredis';
import { Ledger } from '../services.js';

@Injectable()
export class Invoices {
  private readonly redis = new Redis('redis://redis');

  constructor(private readonly ledger: Ledger) {}

  @Cron('0 3 * * *')
  async nightly(): Promise<void> {
    const lock = await this.redis.set('lock:invoices', 'taken', 'PX', 60_000, 'NX');
    if (lock === null) return;
    await this.ledger.closeDay(new Date());
  }
}
