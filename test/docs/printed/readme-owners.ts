import { Injectable } from '@nestjs/common';
import { ElectionAcquiredEvent, LeaderOnly, OnElectionAcquired } from '@nest-cluster/core';
import { Messenger } from '../services.js';

@Injectable()
export class Accounts {
  constructor(private readonly messenger: Messenger) {}

  // #region printed
  @OnElectionAcquired('account:*') // runs on the owner of each account, until the signal aborts
  async connect({ election, signal }: ElectionAcquiredEvent): Promise<void> {
    await this.messenger.stayConnected(election, signal);
  }

  @LeaderOnly((id: string) => `account:${id}`, { forward: true }) // any node calls it, and the owner runs it
  async send(id: string, text: string): Promise<void> {
    await this.messenger.send(`account:${id}`, text);
  }
  // #endregion
}
