/** MikroORM on PostgreSQL. It migrates in a bootstrap hook under a lock, and closes when its module is destroyed. */
import { setTimeout as pause } from 'node:timers/promises';
import { EntitySchema, MikroORM } from '@mikro-orm/core';
import { PostgreSqlDriver } from '@mikro-orm/postgresql';
import { ClusterLocks, ClusterStore } from '@nest-cluster/core';
import { Global, Module, type OnApplicationBootstrap, type OnModuleDestroy } from '@nestjs/common';
import { note, setting } from './journal.js';

const table = (name: string): EntitySchema<{ id: string }> =>
  new EntitySchema<{ id: string }>({ name, properties: { id: { type: 'string', primary: true } } });

export const Orders = table('Orders');
export const Audits = table('Audits');
export const Ticks = table('Ticks');

/** A migration lasts longer than the interval of the jobs, so a tick becomes due during it. */
const MIGRATION_MS = 1_200;
const PEERS_MS = 120_000;

const connect = (): Promise<MikroORM> =>
  MikroORM.init({
    driver: PostgreSqlDriver,
    clientUrl: setting('SHOP_DATABASE'),
    entities: [Orders, Audits, Ticks],
    allowGlobalContext: true,
    schemaGenerator: { ignoreSchema: ['nest_cluster'] },
  });

@Global()
@Module({ providers: [{ provide: MikroORM, useFactory: connect }], exports: [MikroORM] })
export class DatabaseModule implements OnApplicationBootstrap, OnModuleDestroy {
  constructor(
    private readonly orm: MikroORM,
    private readonly locks: ClusterLocks,
    private readonly store: ClusterStore,
  ) {}

  async onApplicationBootstrap(): Promise<void> {
    await this.store.whenReady(PEERS_MS);
    await this.locks.run('migration', () => this.orm.schema.updateSchema({ safe: true, dropTables: false }));
    await pause(MIGRATION_MS);
    note('migrated');
  }

  async onModuleDestroy(): Promise<void> {
    await this.orm.close();
    note('disconnected');
  }
}
