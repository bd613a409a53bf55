import { Injectable, ServiceUnavailableException } from '@nestjs/common';
import { ElectionAcquiredEvent, LeaderOnly, OnElectionAcquired } from '@nest-cluster/core';
import { Connection } from './connection.js';

@Injectable()
export class Accounts {
  private readonly connections = new Map<string, Connection>();

  /** Runs on the owner of each account, for as long as it is the owner. */
  @OnElectionAcquired('account:*')
  async connect({ election, signal }: ElectionAcquiredEvent): Promise<void> {
    const connection = new Connection(election.slice('account:'.length));
    this.connections.set(election, connection);
    signal.addEventListener('abort', () => connection.close());
    try {
      await connection.closed; // rejects if the provider hangs up, and then this method is called again
    } finally {
      this.connections.delete(election);
    }
  }

  /** Any replica may call this, and it runs on the owner. */
  @LeaderOnly((id: string) => `account:${id}`, { forward: true })
  async send(id: string, text: string): Promise<void> {
    const connection = this.connections.get(`account:${id}`);
    if (connection === undefined) throw new ServiceUnavailableException(`${id} is reconnecting`);
    await connection.send(text);
  }
}
