import { Injectable } from '@nestjs/common';
import { Cron } from '@nestjs/schedule';
import { ClusterLeadership, LeaderOnly } from '@nest-cluster/core';
import { Ledger } from './services.js';

@Injectable()
export class Billing {
  constructor(
    private readonly leadership: ClusterLeadership,
    private readonly ledger: Ledger,
  ) {}

  // Each tick starts once, also if the leader changes at that time.
  @Cron('0 3 * * *')
  @LeaderOnly()
  async nightly(): Promise<void> {
    await this.ledger.closeDay();
  }

  // On the other nodes, the call rejects with CLUSTER_NOT_LEADER.
  @LeaderOnly()
  async charge(order: string): Promise<void> {
    const { signal, token } = this.leadership;
    if (!signal.aborted) await this.ledger.charge(order, token);
  }

  // Called on every node, but needed on one.
  @LeaderOnly({ otherwise: 'skip' })
  async prepare(): Promise<void> {
    await this.ledger.warmUp();
  }
}
