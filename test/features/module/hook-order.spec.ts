/** The node starts before all hooks of the application and drains before all, and says so if Nest breaks that order (N2, N10). */
import { Inject, Injectable, type DynamicModule, type Type } from '@nestjs/common';
import { NestApplicationContext, NestFactory } from '@nestjs/core';
import { Module as NestModule } from '@nestjs/core/injector/module.js';
import { Transport } from '@nestjs/microservices';
import { Interval, ScheduleModule } from '@nestjs/schedule';
import { ClusterLeadership, ClusterLocks, ClusterModule, LeaderOnly } from '@nest-cluster/core';
import { isolatedCluster, VirtualTime } from '@nest-cluster/testing';

const logger = { log: jest.fn(), warn: jest.fn(), error: jest.fn() };
const listWarnings = () =>
  logger.warn.mock.calls.map(([line]) => String(line)).filter((line) => line.includes('lifecycle hooks'));
let time: VirtualTime;
let seen: string[];

beforeEach(() => {
  time = new VirtualTime();
  seen = [];
  jest.clearAllMocks();
});
afterEach(() => jest.restoreAllMocks());

const cluster = () => ClusterModule.forRoot(isolatedCluster({ runtime: time.runtime }));

async function start(imports: DynamicModule[], providers: Type[] = []) {
  const root = { module: class App {}, imports, providers };
  return time.finish(NestFactory.createApplicationContext(root, { logger, abortOnError: false }));
}

@Injectable()
class Migrations {
  constructor(
    private readonly locks: ClusterLocks,
    private readonly leadership: ClusterLeadership,
  ) {}

  async onApplicationBootstrap() {
    await this.locks.run('migrations', () => seen.push('migrated'), { waitMs: 60_000 });
  }

  async onModuleDestroy() {
    seen.push(this.leadership.isLeader() ? 'destroyed on the leader' : 'destroyed after the handover');
    await this.locks.run('last', () => seen.push('locked'));
  }
}

const database = (global: boolean): DynamicModule => ({
  module: class Database {},
  global,
  providers: [Migrations],
  exports: [Migrations],
});

function injectFrom(imported: DynamicModule): DynamicModule {
  class Repository {
    constructor(@Inject(Migrations) readonly migrations: Migrations) {}
  }
  return { module: class Shared {}, global: true, imports: [imported], providers: [Repository] };
}

describe.each([
  ['the installed Nest', () => undefined],
  [
    'a Nest that sorts only by distance',
    () => jest.spyOn(NestModule.prototype, 'hooksPriority', 'get').mockReturnValue(0),
  ],
])('on %s', (_, prepare) => {
  it.each<[string, () => DynamicModule[]]>([
    ['a global module before ours', () => [database(true), cluster()]],
    ['a global module after ours', () => [cluster(), database(true)]],
    ['a module from which an earlier global one injects', () => [injectFrom(database(false)), cluster()]],
    ['a module from which a later global one injects', () => [cluster(), injectFrom(database(false))]],
    ['a plain module', () => [database(false), cluster()]],
  ])('%s can use the cluster in its first and last hooks', async (_name, imports) => {
    prepare();
    const app = await start(imports());
    await time.eventually('it leads', () => app.get(ClusterLeadership).isLeader());
    await time.finish(app.close());
    expect(seen).toEqual(['migrated', 'destroyed after the handover', 'locked']);
    expect(listWarnings()).toEqual([]);
  });

  it('a leader-only @Interval() does not run before the last bootstrap hook has ended', async () => {
    prepare();
    const intervals = jest.spyOn(globalThis, 'setInterval');
    const tick = () => intervals.mock.calls.find(([, ms]) => ms === 50_000)?.[0]();
    @Injectable()
    class Billing {
      constructor(private readonly leadership: ClusterLeadership) {}

      @Interval(50_000)
      @LeaderOnly()
      charge() {
        seen.push('charged');
      }

      async onApplicationBootstrap() {
        while (!this.leadership.isLeader()) await new Promise<void>((done) => time.runtime.after(100, done));
        tick();
        seen.push('started');
      }
    }
    const app = await start([ScheduleModule.forRoot(), cluster()], [Billing]);
    tick();
    await time.finish(app.close());
    expect(seen).toEqual(['started', 'charged']);
  });
});

describe('a Nest that orders its hooks in another way', () => {
  type Hooks = Record<string, () => Promise<void>> & { getModulesToTriggerHooksOn(): NestModule[] };
  const context = NestApplicationContext.prototype as unknown as Hooks;

  /** Moves the module to the other end of Nest's list, from the moment at which Nest calls that method. */
  function misplace(name: string, from: string) {
    const list = context.getModulesToTriggerHooksOn;
    const call = context[from];
    jest.spyOn(context, from).mockImplementation(function (this: Hooks) {
      const modules = list.call(this);
      const moved = modules.filter((module) => module.name === name);
      const others = modules.filter((module) => module.name !== name);
      this.getModulesToTriggerHooksOn = () =>
        name === 'ClusterStartModule' ? [...others, ...moved] : [...moved, ...others];
      return call!.call(this);
    });
  }

  it.each([
    ['ClusterStartModule', 'callInitHook', 'onModuleInit of ClusterModule before'],
    ['ClusterStartModule', 'callBootstrapHook', 'onApplicationBootstrap of ClusterModule before'],
    ['ClusterDrainModule', 'callInitHook', 'onModuleInit of ClusterModule after'],
    ['ClusterDrainModule', 'callBootstrapHook', 'onApplicationBootstrap of ClusterModule after'],
    ['ClusterDrainModule', 'callDestroyHook', 'onModuleDestroy of ClusterModule before'],
  ])('is named in one warning if it moves %s in %s', async (name, from, words) => {
    misplace(name, from);
    await time.finish((await start([cluster()])).close());
    expect(listWarnings()).toEqual([expect.stringContaining(`${words} that of ${name}`)]);
  });
});

it('takes the repeated hooks of a microservice for no broken order', async () => {
  const options = { transport: Transport.TCP, options: { host: '127.0.0.1', port: 0 }, logger };
  const app = await NestFactory.createMicroservice({ module: class App {}, imports: [cluster()] }, options);
  await time.finish(app.init());
  await time.finish(app.close());
  expect(listWarnings()).toEqual([]);
});
