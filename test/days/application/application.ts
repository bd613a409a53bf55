/** One process of the application. It uses only the public API, and is the same in virtual and in real time. */
import 'reflect-metadata';
import { Cluster, ClusterLeadership, ClusterModule, type ClusterOptions } from '@nest-cluster/core';
import type { INestApplicationContext, LoggerService } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import type { Call, Order } from '../story/notes.js';
import { defineAlerts, defineJobs } from './jobs.js';
import { defineListeners } from './listeners.js';
import { Runs } from './runs.js';
import { Shop, WORLD } from './shop.js';
import type { Surroundings } from './surroundings.js';

export class Application {
  private readonly runs: Runs;
  private app: INestApplicationContext | undefined;
  private lastStatus = '';

  constructor(private readonly world: Surroundings) {
    this.runs = new Runs(world);
  }

  async open(given: ClusterOptions, log: (text: string) => void): Promise<void> {
    const { world } = this;
    const isIndexed = world.story.setup.backend === 'indexed';
    const options: ClusterOptions = {
      ...given,
      cluster: 'shop',
      name: world.name,
      ...(world.code.isHeld && { holdWork: true }),
      ...(isIndexed && { schedules: 'indexed' }),
    };
    const providers = [
      { provide: WORLD, useValue: world },
      Shop,
      defineAlerts(world),
      ...defineJobs(world, this.runs),
      ...defineListeners(world),
    ];
    const logger: LoggerService = { log: () => undefined, warn: log, error: log };
    class ShopModule {}
    this.app = await NestFactory.createApplicationContext(
      { module: ShopModule, imports: [ClusterModule.forRoot(options)], providers },
      { logger, abortOnError: false },
    );
    world.note({ type: 'opened' });
  }

  async close(): Promise<void> {
    const { app } = this;
    this.app = undefined;
    await app?.close();
  }

  obey(order: Order): void {
    if (order.type === 'trouble') this.runs.trouble = order;
    else if (order.type === 'hurry') this.runs.isHurried = true;
    else if (this.app === undefined) return;
    else if (order.type === 'call') void this.answer(this.app.get(Shop), order);
    else this.noteStatus(this.app);
  }

  private async answer(shop: Shop, call: Call): Promise<void> {
    const { note } = this.world;
    note({ ...call, type: 'called' });
    try {
      note({ type: 'answered', id: call.id, result: await shop[call.verb](call) });
    } catch (error) {
      note({
        type: 'refused',
        id: call.id,
        code: String(error instanceof Error && 'code' in error ? error.code : error),
      });
    }
  }

  private noteStatus(app: INestApplicationContext): void {
    const { state, warnings } = app.get(Cluster);
    const status = {
      state,
      isLeader: app.get(ClusterLeadership).isLeader(),
      warnings: warnings.map(({ code }) => code),
    };
    const text = JSON.stringify(status);
    if (text !== this.lastStatus) this.world.note({ type: 'status', ...status });
    this.lastStatus = text;
  }
}
