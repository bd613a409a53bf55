/** `main.ts` of an application with all adapters. It prints what each of them returns, and ends. */
export const MAIN = `import { CacheInterceptor, CacheModule } from '@nestjs/cache-manager';
import { Controller, Get, Module, UseInterceptors } from '@nestjs/common';
import { APP_GUARD, NestFactory } from '@nestjs/core';
import { MessagePattern } from '@nestjs/microservices';
import { ThrottlerGuard, ThrottlerModule } from '@nestjs/throttler';
import { WebSocketGateway, WebSocketServer } from '@nestjs/websockets';
import { ClusterKeyv } from '@nest-cluster/cache';
import { Cluster, ClusterModule, ClusterStore, gossip } from '@nest-cluster/core';
import { ClusterPubSub } from '@nest-cluster/graphql';
import { ClusterLockStore } from '@nest-cluster/locks';
import { ClusterClient, ClusterServer } from '@nest-cluster/microservices';
import { ClusterIoAdapter } from '@nest-cluster/socket-io';
import { ClusterThrottlerStorage } from '@nest-cluster/throttler';
import { firstValueFrom } from 'rxjs';
import type { Server } from 'socket.io';
import { io } from 'socket.io-client';

@Controller()
class Pages {
  private count = 0;

  @Get()
  @UseInterceptors(CacheInterceptor)
  get() { return 'page ' + ++this.count; }

  @MessagePattern('double')
  double(number: number) { return 2 * number; }
}

@WebSocketGateway()
class News {
  @WebSocketServer()
  readonly server!: Server;
}

@Module({
  imports: [
    ClusterModule.forRoot(gossip({ port: Number(process.env.GOSSIP_PORT), interface: '127.0.0.1' }), { size: 1 }),
    CacheModule.registerAsync({
      inject: [ClusterStore],
      useFactory: (store: ClusterStore) => ({ stores: [new ClusterKeyv(store)], ttl: 60_000 }),
    }),
    ThrottlerModule.forRootAsync({
      inject: [ClusterStore, Cluster],
      useFactory: (store: ClusterStore, cluster: Cluster) => ({
        throttlers: [{ ttl: 60_000, limit: 2 }],
        storage: new ClusterThrottlerStorage(store, cluster),
      }),
    }),
  ],
  controllers: [Pages],
  providers: [
    { provide: APP_GUARD, useClass: ThrottlerGuard },
    News,
    ClusterServer,
    ClusterClient,
    ClusterPubSub,
    ClusterLockStore,
  ],
})
class App {}

async function main() {
  const app = await NestFactory.create(App, { logger: ['error', 'warn'] });
  app.useWebSocketAdapter(new ClusterIoAdapter(app));
  app.connectMicroservice({ strategy: app.get(ClusterServer) });
  await app.startAllMicroservices();
  await app.listen(0, '127.0.0.1');
  await app.get(ClusterStore).whenReady();
  const url = await app.getUrl();

  const answers: string[] = [];
  for (let request = 0; request < 3; request++) {
    const response = await fetch(url);
    answers.push(response.status === 200 ? await response.text() : String(response.status));
  }
  const keys = [...app.get(ClusterStore).keys()].map((key) => key.split(':')[0]).sort();

  const client = io(url);
  await new Promise<void>((resolve) => client.once('connect', resolve));
  const news = new Promise((resolve) => client.once('news', resolve));
  app.get(News).server.emit('news', 'of a gateway');

  const pubSub = app.get(ClusterPubSub);
  const published = new Promise((resolve) => void pubSub.subscribe('news', resolve).then(() => pubSub.publish('news', 'of GraphQL')));

  const locks = app.get(ClusterLockStore);
  const taken = [await locks.acquire('door', 'one', 60_000), await locks.acquire('door', 'other', 60_000)];

  const doubled = await firstValueFrom(app.get(ClusterClient).send('double', 21));
  const acquired = taken.map((result) => result.acquired);
  console.log('result ' + JSON.stringify({ answers, keys, news: [await news, await published], acquired, doubled }));
  client.disconnect();
  await app.close();
}
void main();
`;
