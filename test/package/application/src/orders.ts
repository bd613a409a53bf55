/** Requests that use the cluster inside their transaction, and the handlers that they set off. */
import { setTimeout as pause } from 'node:timers/promises';
import { MikroORM } from '@mikro-orm/core';
import {
  ClusterBus,
  ClusterCrons,
  ClusterStore,
  OnClusterMessage,
  OnClusterSchedule,
  OnNodeUp,
  OnStoreWritten,
  type ClusterMessage,
  type ClusterTick,
} from '@nest-cluster/core';
import {
  Controller,
  Inject,
  Injectable,
  Param,
  Post,
  Query,
  UnprocessableEntityException,
} from '@nestjs/common';
import { REQUEST } from '@nestjs/core';
import { SentryTraced } from '@sentry/nestjs';
import { Audits, Orders } from './database.js';
import { note, REPLICA } from './journal.js';

@Controller('orders')
export class OrdersController {
  constructor(
    private readonly orm: MikroORM,
    private readonly bus: ClusterBus,
    private readonly store: ClusterStore,
    private readonly crons: ClusterCrons,
  ) {}

  @Post(':id')
  placeOrder(@Param('id') id: string, @Query('declined') declined?: string): Promise<void> {
    return this.orm.em.transactional(async (em) => {
      await em.insert(Orders, { id });
      this.bus.publish('order.tried', id);
      await this.store.set(`order:${id}`, true, { ttl: 60_000 });
      await this.crons.schedule('remind', { name: id, at: Date.now() + 100, data: id });
      note('scheduled', { id });
      if (process.env['CLUSTER_SCHEDULES'] === 'indexed')
        await this.crons.schedule('ship', { name: id, at: Date.now() }, { transaction: this.orm.em });
      if (declined !== undefined) throw new UnprocessableEntityException('The card was declined.');
    });
  }
}

@Injectable()
export class OrderHandlers {
  constructor(private readonly orm: MikroORM) {}

  /** The global entity manager joins the transaction of its context, so a leaked context would lose this row in a rollback. */
  @SentryTraced()
  @OnClusterMessage('order.tried')
  async auditOrder({ body }: ClusterMessage<string>): Promise<void> {
    const id = `${body} ${REPLICA}`;
    await this.orm.em.insert(Audits, { id });
    note('audited', { id });
  }

  @OnStoreWritten('order:*')
  async followOrder(): Promise<void> {
    await pause(1);
    note('written');
  }

  @OnClusterSchedule('remind', { runOn: 'any' })
  async remindCustomer({ data: id }: ClusterTick<string>): Promise<void> {
    await this.orm.em.count(Orders, { id });
    note('reminded', { id });
  }

  @OnNodeUp()
  greetNode(): void {
    note('nodeUp');
  }
}

/** Nest makes this class anew for each run. */
@Injectable()
export class Shipments {
  constructor(
    @Inject(REQUEST) private readonly tick: ClusterTick,
    private readonly crons: ClusterCrons,
  ) {}

  @OnClusterSchedule('ship')
  async shipOrder(): Promise<void> {
    const { name: id } = this.tick;
    if ((await this.crons.getSchedule('ship', id))?.state === 'running') note('shipped', { id });
  }
}
