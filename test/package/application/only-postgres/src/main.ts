/** A shop that uses each part of the module in `docs/start/from-bull.md`, which the test puts beside this file. */
import { ClusterCron, ClusterStore, type ClusterTick } from '@nest-cluster/core';
import { ClusterIoAdapter } from '@nest-cluster/socket-io';
import { BullModule, InjectQueue, Processor, WorkerHost } from '@nestjs/bullmq';
import { CACHE_MANAGER, type Cache } from '@nestjs/cache-manager';
import { Controller, Get, Inject, Module, Post } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { SkipThrottle, Throttle } from '@nestjs/throttler';
import { WebSocketGateway, WebSocketServer } from '@nestjs/websockets';
import type { Job, Queue } from 'bullmq';
import type { Server } from 'socket.io';
import { AppModule } from './app.module.js';

@WebSocketGateway()
class News {
  @WebSocketServer() readonly server!: Server;
}

@Processor('mails', { concurrency: 10 })
class Mails extends WorkerHost {
  constructor(private readonly news: News) {
    super();
  }

  async process(job: Job<{ order: number }>): Promise<void> {
    this.news.server.emit('mailed', job.data.order);
  }
}

@Controller()
@SkipThrottle()
class Shop {
  constructor(
    @InjectQueue('mails') private readonly mails: Queue,
    @Inject(CACHE_MANAGER) private readonly cache: Cache,
    private readonly store: ClusterStore,
    private readonly news: News,
  ) {}

  @ClusterCron('* * * * * *', { name: 'tick' })
  tick({ scheduledAt }: ClusterTick): void {
    this.news.server.emit('tick', scheduledAt);
  }

  @Get('ready')
  isReady(): boolean {
    return this.store.ready;
  }

  @Post('price')
  cachePrice(): Promise<number> {
    return this.cache.set('price', 12);
  }

  @Get('price')
  async readPrice(): Promise<{ price?: number }> {
    return { price: await this.cache.get<number>('price') };
  }

  @Post('orders')
  async order(): Promise<void> {
    await Promise.all(Array.from({ length: 100 }, (_, order) => this.mails.add('mail', { order })));
  }

  @Post('login')
  @SkipThrottle({ default: false })
  @Throttle({ default: { limit: 3, ttl: 600_000 } })
  login(): void {}
}

@Module({
  imports: [AppModule, BullModule.registerQueue({ name: 'mails' })],
  controllers: [Shop],
  providers: [News, Mails],
})
class ShopModule {}

const app = await NestFactory.create(ShopModule, { logger: ['error', 'warn'] });
app.useWebSocketAdapter(new ClusterIoAdapter(app));
app.enableShutdownHooks();
await app.listen(0, '127.0.0.1');
process.send?.(await app.getUrl());
