import { Injectable } from '@nestjs/common';
import { ClusterLocks, ClusterStore, WithLock } from '@nest-cluster/core';

@Injectable()
export class Wallets {
  constructor(
    private readonly locks: ClusterLocks,
    private readonly store: ClusterStore,
  ) {}

  deposit(user: string, amount: number): Promise<number> {
    return this.locks.run(`wallet:${user}`, async () => {
      const balance = ((await this.store.get<number>(`balance:${user}`)) ?? 0) + amount;
      await this.store.set(`balance:${user}`, balance);
      return balance;
    });
  }

  // The function gets the arguments of the method, and returns the key of the lock.
  @WithLock((user: string) => `wallet:${user}`)
  async close(user: string): Promise<void> {
    await this.store.delete(`balance:${user}`);
  }
}
