/** Jobs with the decorators of other libraries above, between and below ours. */
import { CreateRequestContext, MikroORM } from '@mikro-orm/core';
import { ClusterCron, ClusterStore, LeaderOnly, type ClusterTick } from '@nest-cluster/core';
import { Injectable } from '@nestjs/common';
import { Cron } from '@nestjs/schedule';
import { SentryCron, SentryTraced } from '@sentry/nestjs';
import { Ticks } from './database.js';
import { note } from './journal.js';

@Injectable()
export class Reports {
  constructor(
    private readonly orm: MikroORM,
    private readonly store: ClusterStore,
  ) {}

  @CreateRequestContext()
  @ClusterCron('* * * * * *', { name: 'report', missed: 'each', attempts: 10, backoffMs: 100 })
  @SentryTraced()
  async writeReport({ id, scheduledAt, token }: ClusterTick): Promise<void> {
    note('tickBegan');
    await this.orm.em.upsert(Ticks, { id });
    const previous = await this.store.get<number>('last-report');
    await this.store.set('last-report', scheduledAt);
    note('tick', { value: scheduledAt, previous, token });
  }

  @Cron('* * * * * *')
  @SentryCron('sweep')
  @LeaderOnly()
  sweepCarts(): void {
    note('swept');
  }
}
