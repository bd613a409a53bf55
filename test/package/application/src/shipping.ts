/** A carrier that allows five calls a second, and two at once. */
import { setTimeout as pause } from 'node:timers/promises';
import { WithLock, WithRateLimit } from '@nest-cluster/core';
import { Controller, Param, Post } from '@nestjs/common';
import { SentryTraced } from '@sentry/nestjs';
import { note } from './journal.js';

@Controller('labels')
export class Shipping {
  @Post(':tenant')
  @WithLock('carrier', { permits: 2 })
  async orderLabel(@Param('tenant') caller: string): Promise<void> {
    await this.callCarrier(caller, Date.now());
  }

  @SentryTraced()
  @WithRateLimit('carrier', { limit: 5, intervalMs: 1_000 })
  async callCarrier(caller: string, heldSince: number): Promise<void> {
    await pause(10);
    note('labelled', { caller, heldSince });
  }
}
