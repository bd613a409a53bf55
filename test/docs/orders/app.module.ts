/** The application of the end-to-end test in the guide to transactions. */
import { Injectable, Module } from '@nestjs/common';
import { ClusterCrons, ClusterModule, ClusterTick, OnClusterSchedule } from '@nest-cluster/core';
import pg from 'pg';

@Injectable()
export class Orders {
  private readonly client = new pg.Client(process.env['TEST_DATABASE_URL']);

  constructor(private readonly crons: ClusterCrons) {}

  async onModuleInit(): Promise<void> {
    await this.client.connect();
    await this.client.query('create table orders (name text primary key, expired boolean)');
  }

  onApplicationShutdown(): Promise<void> {
    return this.client.end();
  }

  async place(id: number): Promise<void> {
    const name = `order-${id}`;
    await this.client.query('begin');
    await this.client.query('insert into orders values ($1)', [name]);
    await this.crons.schedule('expire', { name, delay: '15m' }, { transaction: this.client });
    await this.client.query('commit');
  }

  @OnClusterSchedule('expire')
  async expire({ name }: ClusterTick): Promise<void> {
    await this.client.query('update orders set expired = true where name = $1', [name]);
  }

  async isExpired(id: number): Promise<boolean> {
    const { rowCount } = await this.client.query('select from orders where name = $1 and expired', [
      `order-${id}`,
    ]);
    return rowCount === 1;
  }
}

@Module({ imports: [ClusterModule.forRoot()], providers: [Orders] })
export class AppModule {}
