// An HTTP server whose replicas share one limit per client, controlled by its parent like store-node.mjs.
import 'reflect-metadata';
import { Controller, Get, Module } from '@nestjs/common';
import { APP_GUARD, NestFactory } from '@nestjs/core';
import { ThrottlerGuard, ThrottlerModule } from '@nestjs/throttler';
import { Cluster, ClusterModule, ClusterStore } from '@nest-cluster/core';
import { ClusterThrottlerStorage } from '@nest-cluster/throttler';

class Page {
  show() {
    return 'page';
  }
}
Get()(Page.prototype, 'show', Object.getOwnPropertyDescriptor(Page.prototype, 'show'));
Controller()(Page);

class App {}
Module({
  imports: [
    ClusterModule.forRoot(),
    ThrottlerModule.forRootAsync({
      inject: [ClusterStore, Cluster],
      useFactory: (store, cluster) => ({
        throttlers: [{ ttl: 60_000, limit: Number(process.env.LIMIT) }],
        storage: new ClusterThrottlerStorage(store, cluster),
      }),
    }),
  ],
  controllers: [Page],
  providers: [{ provide: APP_GUARD, useClass: ThrottlerGuard }],
})(App);

const app = await NestFactory.create(App, { logger: ['error'] });
process.once('disconnect', () => process.exit(0));
await app.listen(0, '127.0.0.1');

const acts = {
  url: () => app.getUrl(),
  isGreen: () => app.get(Cluster).state === 'green',
};

process.on('message', async ({ id, act }) => process.send({ id, result: await acts[act]() }));
