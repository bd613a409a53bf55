// A node with a cache, sessions, a throttler, a gateway and a PubSub, controlled by its parent like store-node.mjs. The last release runs it too.
import 'reflect-metadata';
import { promisify } from 'node:util';
import { CACHE_MANAGER, CacheModule } from '@nestjs/cache-manager';
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { WebSocketGateway, WebSocketServer } from '@nestjs/websockets';
import { ClusterKeyv } from '@nest-cluster/cache';
import { Cluster, ClusterBus, ClusterModule, ClusterStore } from '@nest-cluster/core';
import { ClusterPubSub } from '@nest-cluster/graphql';
import { ClusterSessions } from '@nest-cluster/session';
import { ClusterIoAdapter } from '@nest-cluster/socket-io';
import { ClusterThrottlerStorage } from '@nest-cluster/throttler';

class Gateway {}
WebSocketServer()(Gateway.prototype, 'server');
WebSocketGateway()(Gateway);

class App {}
Module({
  imports: [
    ClusterModule.forRoot(),
    CacheModule.registerAsync({
      inject: [ClusterStore],
      useFactory: (store) => ({ stores: [new ClusterKeyv(store)] }),
    }),
  ],
  providers: [Gateway, ClusterPubSub],
})(App);

const app = await NestFactory.create(App, { logger: ['error'] });
process.once('disconnect', () => process.exit(0));
await app.useWebSocketAdapter(new ClusterIoAdapter(app)).listen(0, '127.0.0.1');
const [bus, cluster, store, cache, pubSub] = [
  ClusterBus,
  Cluster,
  ClusterStore,
  CACHE_MANAGER,
  ClusterPubSub,
].map((token) => app.get(token));
const sessions = new ClusterSessions(store);
const throttlers = {
  default: new ClusterThrottlerStorage(store, cluster),
  exact: new ClusterThrottlerStorage(store, cluster, { exact: true }),
};
const published = [];
await pubSub.subscribe('saved', (text) => published.push(text.length));

const acts = {
  isReady: () => store.ready && cluster.state === 'green' && bus.handlersOf('socket.io').length === 3,
  url: () => app.getUrl(),
  emit: (sizes) => sizes.forEach((size) => app.get(Gateway).server.emit('picture', Buffer.alloc(size))),
  publish: (sizes) => Promise.all(sizes.map((size) => pubSub.publish('saved', 'x'.repeat(size)))),
  published: () => published,
  cache: (key) => cache.set(key, new Date(5)),
  uncache: (key) => cache.del(key),
  has: (key) => store.has(`cache:${key}`),
  typeOf: async (key) => (await cache.get(key))?.constructor.name ?? 'miss',
  hit: (kind, client, limit) => throttlers[kind].increment(client, 600_000, limit, 0, 'default'),
  counts: () => Array.from(store.entries('throttler:*'), String).sort().join(),
  logIn: (id) => sessions.set(id, { cookie: { originalMaxAge: 600_000 } }),
  logOut: (id) => sessions.destroy(id),
  isLoggedIn: async (id) => (await promisify(sessions.get.bind(sessions))(id)) !== null,
  close: () => app.close(),
};

process.on('message', async ({ id, act, args }) => {
  try {
    process.send({ id, result: (await acts[act](...args)) ?? null });
  } catch (error) {
    process.send({ id, error: { code: error.code, message: error.message } });
  }
});
