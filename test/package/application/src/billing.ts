/** Schedules that a bootstrap hook declares, a payment that fails for good, and an error class of the application. */
import {
  ClusterCrons,
  ClusterStore,
  CronFailedEvent,
  LeaderOnly,
  OnClusterSchedule,
  OnCronFailed,
  UnrecoverableError,
} from '@nest-cluster/core';
import { Controller, Get, Post, type OnApplicationBootstrap } from '@nestjs/common';
import { SentryTraced } from '@sentry/nestjs';
import { note } from './journal.js';

class CardDeclined extends Error {}

@Controller('billing')
export class Billing implements OnApplicationBootstrap {
  constructor(
    private readonly crons: ClusterCrons,
    private readonly store: ClusterStore,
  ) {}

  onApplicationBootstrap(): Promise<void> {
    return this.crons.schedule('charge', { name: 'yearly', cron: '0 0 29 2 *' });
  }

  @Post()
  chargeNow(): Promise<void> {
    return this.crons.schedule('charge', { name: 'once', at: Date.now() });
  }

  @Get()
  async describeBilling(): Promise<object> {
    return {
      schedules: (await this.crons.listSchedules({ handler: 'charge' })).map(({ name }) => name),
      isDeclined: await this.chargeCard().catch((error: unknown) => error instanceof CardDeclined),
    };
  }

  @OnClusterSchedule('charge', { keepFailedMs: 500 })
  async charge(): Promise<void> {
    await this.store.set('charges', 0, { ttl: 600_000 });
    await this.store.update<number>('charges', (count = 0) => count + 1, { keepTtl: true });
    await this.chargeCard().catch((cause: unknown) => {
      throw new UnrecoverableError('The payment has failed.', { cause });
    });
  }

  @OnCronFailed('charge/*')
  reportFailure({ error, isRepeated }: CronFailedEvent): void {
    note('chargeFailed', { error: String(error), isRepeated, ttl: this.store.ttl('charges') });
  }

  @SentryTraced()
  @LeaderOnly({ forward: true, errors: [CardDeclined] })
  async chargeCard(): Promise<void> {
    throw new CardDeclined();
  }
}
