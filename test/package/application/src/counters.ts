/** One counter that HTTP, GraphQL, a gateway and a queue increment with `get` and `set` under a lock. */
import { ClusterStore, WithLock } from '@nest-cluster/core';
import { InjectQueue, Processor, WorkerHost } from '@nestjs/bullmq';
import { Controller, Injectable, Post } from '@nestjs/common';
import { Int, Mutation, Query, Resolver } from '@nestjs/graphql';
import { SubscribeMessage, WebSocketGateway } from '@nestjs/websockets';
import type { Queue } from 'bullmq';
import { ClsService } from 'nestjs-cls';
import { defer, delay, mergeMap, type Observable } from 'rxjs';
import { Public } from './auth.js';
import { note } from './journal.js';

const LOCK = { ttlMs: 6_000 };

@Injectable()
export class Counter {
  constructor(private readonly store: ClusterStore) {}

  @WithLock('counter', LOCK)
  async increment(via: string, caller: string | null = null): Promise<number> {
    return this.writeNext(await this.store.get<number>('counter'), via, caller);
  }

  @WithLock('counter', LOCK)
  incrementSlowly(caller: string): Observable<number> {
    return defer(() => this.store.get<number>('counter')).pipe(
      delay(5),
      mergeMap((value) => this.writeNext(value, 'observable', caller)),
    );
  }

  @WithLock('counter', LOCK)
  async readValue(): Promise<number> {
    return (await this.store.get<number>('counter')) ?? 0;
  }

  private async writeNext(before: number | undefined, via: string, caller: string | null): Promise<number> {
    const value = (before ?? 0) + 1;
    await this.store.set('counter', value);
    note('counted', { value, via, caller });
    return value;
  }
}

@Controller('counter')
export class CounterController {
  constructor(
    private readonly counter: Counter,
    private readonly cls: ClsService,
    @InjectQueue('increments') private readonly queue: Queue,
  ) {}

  @Post()
  increment(): Promise<number> {
    return this.counter.increment('http', this.cls.get('tenant'));
  }

  @Post('slowly')
  incrementSlowly(): Observable<number> {
    return this.counter.incrementSlowly(this.cls.get('tenant'));
  }

  @Post('later')
  async incrementLater(): Promise<void> {
    await this.queue.add('increment', {}, { attempts: 5, backoff: 500 });
  }
}

@Resolver()
export class CounterResolver {
  constructor(
    private readonly counter: Counter,
    private readonly cls: ClsService,
  ) {}

  @Query(() => Int)
  count(): Promise<number> {
    return this.counter.readValue();
  }

  @Mutation(() => Int)
  increment(): Promise<number> {
    return this.counter.increment('graphql', this.cls.get('tenant'));
  }
}

@Public()
@WebSocketGateway()
export class CounterGateway {
  constructor(private readonly counter: Counter) {}

  @SubscribeMessage('increment')
  increment(): Promise<number> {
    return this.counter.increment('gateway');
  }
}

@Processor('increments')
export class CounterWorker extends WorkerHost {
  constructor(private readonly counter: Counter) {
    super();
  }

  process(): Promise<number> {
    return this.counter.increment('queue');
  }
}
