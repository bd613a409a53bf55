import { setTimeout } from 'node:timers/promises';
import { Injectable, Logger } from '@nestjs/common';
import { Cron } from '@nestjs/schedule';
import {
  ClusterCron,
  ClusterStore,
  LeaderOnly,
  LeadershipAcquiredEvent,
  NodeDownEvent,
  NodeUpEvent,
  OnLeadershipAcquired,
  OnNodeDown,
  OnNodeUp,
  OnStoreWritten,
  StoreWrittenEvent,
} from '@nest-cluster/core';

@Injectable()
export class Shop {
  private readonly logger = new Logger('Shop');

  constructor(private readonly store: ClusterStore) {}

  @OnNodeUp() // on each node, also for the nodes that were running before it
  logArrival({ node }: NodeUpEvent): void {
    this.logger.log(`${node.name} is up`);
  }

  @OnNodeDown()
  logDeparture({ node, reason }: NodeDownEvent): void {
    this.logger.log(`${node.name} is down: ${reason}`);
  }

  @Cron('*/10 * * * * *')
  @LeaderOnly() // each tick starts once, on the leader
  cleanUp(): void {
    this.logger.log('cleaned up');
  }

  @ClusterCron('*/10 * * * * *', { name: 'billing' }) // catches up on such a run
  async bill(): Promise<void> {
    this.logger.log(`bill ${await this.store.update<number>('bills', (count = 0) => count + 1)}`);
  }

  @OnLeadershipAcquired() // on each new leader, and again after an error
  async pollPrice({ signal }: LeadershipAcquiredEvent): Promise<void> {
    while (!signal.aborted) {
      const price = Math.ceil(Math.random() * 100); // stands for fetch(url, { signal })
      await this.store.set('price:tea', price);
      await setTimeout(5_000, undefined, { signal });
    }
  }

  @OnStoreWritten('price:*') // on each node, whichever has written
  logPrice({ key, value, node }: StoreWrittenEvent<number>): void {
    this.logger.log(`${node} has set ${key} to ${value}`);
  }
}
