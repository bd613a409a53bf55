import { Injectable, type OnModuleInit } from '@nestjs/common';
import { Redis } from 'ioredis';
import Redlock from '../stubs/redlock.js';
import { PriceGateway } from '../services.js';

@Injectable()
export class Prices implements OnModuleInit {
  private readonly redis = new Redis('redis://redis');
  private readonly subscriber = new Redis('redis://redis');
  private readonly redlock = new Redlock([this.redis]);

  constructor(private readonly gateway: PriceGateway) {}

  async onModuleInit(): Promise<void> {
    this.subscriber.on('message', (_topic, id) => this.gateway.notify(id));
    await this.subscriber.subscribe('price.changed');
  }

  async price(id: string): Promise<number | undefined> {
    const text = await this.redis.get(`price:${id}`);
    return text === null ? undefined : (JSON.parse(text) as number);
  }

  async change(id: string, price: number): Promise<void> {
    await this.redlock.using([`price:${id}`], 10_000, async (signal) => {
      signal.throwIfAborted();
      await this.redis.set(`price:${id}`, JSON.stringify(price), 'PX', 60_000);
    });
    await this.redis.publish('price.changed', id);
  }
}
