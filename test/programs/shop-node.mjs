// A shop whose requests use a lock, `update`, the bus and a database, with a long job. The database closes in `onModuleDestroy`,
// and reports each row to the parent. Afterwards the server listens until the parent sends a message.
import 'reflect-metadata';
import { once } from 'node:events';
import { setTimeout as pause } from 'node:timers/promises';
import { applyDecorators, Controller, Get, Module, Param } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { ExpressAdapter } from '@nestjs/platform-express';
import { FastifyAdapter } from '@nestjs/platform-fastify';
import {
  Cluster,
  ClusterBus,
  ClusterCron,
  ClusterLocks,
  ClusterModule,
  ClusterStore,
  keyOf,
  LEADER,
  LeaderOnly,
  OnClusterMessage,
} from '@nest-cluster/core';

class Database {
  isOpen = true;

  async query(row) {
    await pause(20);
    if (!this.isOpen) throw new Error('the pool is closed');
    if (row) process.send({ row });
  }

  onModuleDestroy() {
    this.isOpen = false;
  }

  async beforeApplicationShutdown() {
    process.send({ isDestroyed: true });
    await once(process, 'message');
  }
}

class Shop {
  isReady() {
    return store.ready && cluster.hasJoined && cluster.state === 'green';
  }

  async total() {
    return (await store.read('orders')).value;
  }

  async order(id) {
    await this.count(id);
    await database.query();
  }

  async count(id) {
    await locks.run(`customer:${id % 2}`, () => pause(10));
    await store.update('orders', (orders = 0) => orders + 1);
    await Promise.all([
      bus.request(LEADER, 'note', `leader ${id}`),
      bus.request(keyOf(id), 'note', `key ${id}`),
      this.bill(id),
      this.mail(id),
    ]);
  }

  note({ body }) {
    return database.query(body);
  }

  bill(id) {
    return database.query(`bill ${id}`);
  }

  mail(id) {
    return database.query(`mail ${id}`);
  }

  async invoices({ scheduledAt, signal }) {
    for (let step = 0; step < 60; step++) {
      signal.throwIfAborted();
      await database.query();
    }
    process.send({ tick: scheduledAt });
  }
}

const decorators = {
  isReady: Get('ready'),
  total: applyDecorators(LeaderOnly({ forward: true }), Get('total')),
  order: Get('order/:id'),
  count: Get('count/:id'),
  note: OnClusterMessage('note', { concurrency: 100 }),
  bill: LeaderOnly({ forward: true }),
  mail: LeaderOnly('mail', { forward: true }),
  invoices: ClusterCron('*/2 * * * * *', { name: 'invoices', missed: 'each' }),
};
for (const [name, decorator] of Object.entries(decorators)) {
  const descriptor = Object.getOwnPropertyDescriptor(Shop.prototype, name);
  Object.defineProperty(Shop.prototype, name, decorator(Shop.prototype, name, descriptor) ?? descriptor);
}
for (const name of ['order', 'count']) Param('id')(Shop.prototype, name, 0);
Controller()(Shop);
class App {}
Module({ imports: [ClusterModule.forRoot()], controllers: [Shop], providers: [Database] })(App);

const app = await NestFactory.create(
  App,
  process.argv[2] === 'fastify' ? new FastifyAdapter() : new ExpressAdapter(),
);
const [cluster, bus, locks, store, database] = [
  Cluster,
  ClusterBus,
  ClusterLocks,
  ClusterStore,
  Database,
].map((type) => app.get(type));
app.enableShutdownHooks();
process.once('disconnect', () => process.exit(0));
await app.listen(0, '127.0.0.1');
process.send({ url: await app.getUrl() });
