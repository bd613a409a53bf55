import { Injectable } from '@nestjs/common';
import { Cron } from '@nestjs/schedule';
import { ClusterLeadership, LeaderOnly, OnElectionAcquired } from '@nest-cluster/core';
import { Ledger } from './services.js';

@Injectable()
export class Reports {
  constructor(
    private readonly leadership: ClusterLeadership,
    private readonly ledger: Ledger,
  ) {}

  // #region printed
  // Runs on the leader of `reports`, which may be another node than the leader of `billing`.
  @Cron('0 4 * * *')
  @LeaderOnly('reports')
  async nightly(): Promise<void> {
    const { signal, token } = this.leadership.election('reports');
    if (!signal.aborted) await this.ledger.writeReport(token);
  }

  @OnElectionAcquired('reports')
  async prepare(): Promise<void> {
    await this.ledger.warmUp();
  }
  // #endregion
}
