/** One process of the application. It uses only the public API, and is the same in virtual and in real time. */
import 'reflect-metadata';
import { ClusterModule, type ClusterOptions } from '@nest-cluster/core';
import type { INestApplicationContext, LoggerService } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { ScheduleModule, SchedulerRegistry } from '@nestjs/schedule';
import type { Order } from '../story/notes.js';
import { hasChores, hasOffice } from '../story/story.js';
import { DrillCalls } from './calls/drill-calls.js';
import { OfficeCalls } from './calls/office-calls.js';
import { defineCatalog } from './catalog.js';
import { ChoreCalls, clearTimers, defineChores } from './chores.js';
import type { Crowd } from './crowd.js';
import { defineAlerts, defineJobs, keepsRuns } from './jobs.js';
import { defineListeners } from './listeners.js';
import { MeshCalls } from './calls/mesh-calls.js';
import { Runs } from './runs.js';
import { DEPARTMENTS, Shop } from './shop.js';
import { WORLD, type Surroundings } from './surroundings.js';

export class Application {
  private readonly runs: Runs;
  private app: INestApplicationContext | undefined;
  private timers: SchedulerRegistry | undefined;
  private shop: Shop | undefined;
  private crowd: Crowd | undefined;

  constructor(private readonly world: Surroundings) {
    this.runs = new Runs(world, () => this.shop);
  }

  async open(given: ClusterOptions, log: (text: string) => void): Promise<void> {
    const { world } = this;
    const isIndexed = world.story.setup.backend === 'indexed';
    const { recipes } = world.story;
    // Other days need not load the throttler.
    const crowd = recipes.includes('crowd') ? await import('./crowd.js') : undefined;
    const options: ClusterOptions = {
      ...given,
      ...(crowd && { store: { writesMax: crowd.WRITES_MAX } }),
      cluster: 'shop',
      name: world.name,
      ...(world.code.isHeld && { holdWork: true }),
      ...(keepsRuns(world) && { keepRunsMs: 30 * 86_400_000 }),
      schedules: isIndexed ? 'indexed' : 'mirrored',
    };
    const chores = hasChores(world.story.setup) && [
      ChoreCalls,
      defineChores(world, this.runs),
      {
        provide: 'timers',
        inject: [SchedulerRegistry],
        useFactory: (timers: SchedulerRegistry) => void (this.timers = timers),
      },
    ];
    const imports = [ClusterModule.forRoot(options), ...(chores ? [ScheduleModule.forRoot()] : [])];
    const providers = [
      { provide: WORLD, useValue: world },
      Shop,
      ...DEPARTMENTS,
      ...(hasOffice(world.story.setup) ? [OfficeCalls] : []),
      ...(world.story.setup.mesh ? [MeshCalls] : []),
      ...(recipes.includes('vault') || recipes.includes('shelves') ? [DrillCalls] : []),
      ...(crowd ? [crowd.Crowd] : []),
      // The shop is watched while its hooks still run.
      { provide: 'watch', inject: [Shop], useFactory: (shop: Shop) => void (this.shop = shop) },
      defineAlerts(world),
      ...defineJobs(world, this.runs),
      ...defineListeners(world),
      ...defineCatalog(world, this.runs),
      ...(chores || []),
    ];
    const logger: LoggerService = { log: () => undefined, warn: log, error: log };
    class ShopModule {}
    this.app = await NestFactory.createApplicationContext(
      { module: ShopModule, imports, providers },
      { logger, abortOnError: false },
    );
    this.crowd = crowd && this.app.get(crowd.Crowd);
    world.note({ type: 'opened' });
  }

  async close(): Promise<void> {
    const { app } = this;
    this.app = undefined;
    if (this.world.story.recipes.includes('vault') && app) app.get(DrillCalls).isClosing = true;
    await app?.close();
  }

  /** Ends what the end of a real process would end. */
  clearTimers(): void {
    if (this.timers) clearTimers(this.timers);
  }

  obey(order: Order): void {
    if (order.type === 'trouble') this.runs.trouble = order;
    else if (order.type === 'hurry') this.runs.isHurried = true;
    else if (order.type === 'crowd') this.crowd?.obey(order);
    else if (order.type === 'call') void (this.app && this.shop?.answer(order));
    else {
      this.shop?.noteLeader();
      if (this.app) this.shop?.noteStatus();
    }
  }
}
