// An application with a plain, a cached and three throttled routes, and socket.io. Its adapters are those of the cluster, of Redis, or none.
import 'reflect-metadata';
import { setImmediate as turn } from 'node:timers/promises';
import { CACHE_MANAGER, CacheModule } from '@nestjs/cache-manager';
import { Controller, Get, Headers, Module, UseGuards } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { Throttle, ThrottlerGuard, ThrottlerModule } from '@nestjs/throttler';
import { Server } from 'socket.io';
import { callLoad, orderOf, serve } from '../load.mjs';
import { fromPeers } from '../peers/install.mjs';

/** A module has one storage, so the limit tells which route a request has. */
const INEXACT_LIMIT = 999_999;
const TTL_MS = 60_000;
const { BENCH_SERVER: url } = process.env;
const system = url === undefined ? await withCluster() : url === 'none' ? withMap() : withRedis();

class Routes {
  plain(client) {
    return orderOf(client);
  }
  cached(client) {
    return cache.wrap(client, () => orderOf(client), TTL_MS);
  }
  strict(client) {
    return orderOf(client);
  }
  inexact(client) {
    return orderOf(client);
  }
  throttled(client) {
    return orderOf(client);
  }
}
for (const name of ['plain', 'cached', 'throttled', 'inexact', 'strict']) {
  const method = [Routes.prototype, name, Object.getOwnPropertyDescriptor(Routes.prototype, name)];
  Get(name)(...method);
  Headers('client')(Routes.prototype, name, 0);
  if (name === 'strict') Throttle({ default: { limit: 5 } })(...method);
  if (name === 'inexact') Throttle({ default: { limit: INEXACT_LIMIT } })(...method);
  if (name !== 'plain' && name !== 'cached') UseGuards(ThrottlerGuard)(...method);
}
Controller()(Routes);

const { inject, imports } = system;
const throttlers = [{ ttl: TTL_MS, limit: 1e6, getTracker: ({ headers }) => headers.client }];
class BenchModule {}
Module({
  controllers: [Routes],
  imports: [
    ...imports,
    CacheModule.registerAsync({ inject, useFactory: (store) => ({ stores: [system.cache(store)] }) }),
    ThrottlerModule.forRootAsync({
      inject,
      useFactory: (...services) => ({ throttlers, storage: system.storage(...services) }),
    }),
  ],
})(BenchModule);

const app = await NestFactory.create(BenchModule, { logger: ['error', 'warn'] });
const cache = app.get(CACHE_MANAGER);
await app.listen(0, '127.0.0.1');
const io = system.io();

serve({
  state: system.state,
  /** One broadcast in each turn of the event loop, so they cannot share a packet. */
  broadcast: ({ count }) => callLoad((at) => turn(io.emit('order', orderOf(at))), { count, lanes: 1 }),
});
process.once('disconnect', () => process.exit(0));
process.send({ port: app.getHttpServer().address().port });

async function withCluster() {
  const { Cluster, ClusterModule, ClusterStore } = await import('@nest-cluster/core');
  const { ClusterKeyv } = await import('@nest-cluster/cache');
  const { ClusterIoAdapter } = await import('@nest-cluster/socket-io');
  const { ClusterThrottlerStorage } = await import('@nest-cluster/throttler');
  return {
    imports: [ClusterModule.forRoot()],
    inject: [ClusterStore, Cluster],
    cache: (store) => new ClusterKeyv(store),
    storage: (store, cluster) => {
      const usual = new ClusterThrottlerStorage(store, cluster);
      const inexact = new ClusterThrottlerStorage(store, cluster, { exact: false });
      return {
        increment: (key, ttl, limit, ...rest) =>
          (limit === INEXACT_LIMIT ? inexact : usual).increment(key, ttl, limit, ...rest),
      };
    },
    io: () => new ClusterIoAdapter(app).createIOServer(0),
    state: () => ({ up: app.get(Cluster).size.current, ...app.get(ClusterStore).status }),
  };
}

function withMap() {
  return { imports: [], inject: [], cache: () => new Map(), storage: () => undefined, io: () => undefined };
}

function withRedis() {
  const Redis = fromPeers('ioredis');
  const { default: KeyvRedis } = fromPeers('@keyv/redis');
  const { ThrottlerStorageRedisService } = fromPeers('@nest-lab/throttler-storage-redis');
  const { createAdapter } = fromPeers('@socket.io/redis-adapter');
  return {
    imports: [],
    inject: [],
    cache: () => new KeyvRedis(url),
    storage: () => new ThrottlerStorageRedisService(new Redis(url)),
    io: () => new Server(app.getHttpServer(), { adapter: createAdapter(new Redis(url), new Redis(url)) }),
  };
}
