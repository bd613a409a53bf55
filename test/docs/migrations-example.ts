/** The recipe of 0.8.0, which must keep working. */
import { Injectable, type OnApplicationBootstrap } from '@nestjs/common';
import { ClusterLocks, ClusterStore } from '@nest-cluster/core';
import { Database } from './database.js';

const TEN_MINUTES = 600_000;

@Injectable()
export class Migrations implements OnApplicationBootstrap {
  constructor(
    private readonly database: Database,
    private readonly locks: ClusterLocks,
    private readonly store: ClusterStore,
  ) {}

  async onApplicationBootstrap(): Promise<void> {
    await this.store.whenReady(TEN_MINUTES); // the other nodes may still be starting
    await this.locks.run('migrations', () => this.database.runMigrations(), { waitMs: TEN_MINUTES });
  }
}
