/** Jobs and handlers of classes that Nest makes for each request. */
import { Inject, Injectable, Scope, type ModuleMetadata } from '@nestjs/common';
import { REQUEST } from '@nestjs/core';
import { defer } from 'rxjs';
import {
  ClusterCron,
  ClusterCrons,
  LeaderOnly,
  OnClusterSchedule,
  OnNodeUp,
  WithLock,
  WithRateLimit,
  type ClusterTick,
} from '@nest-cluster/core';
import { ClusterTestingModule } from '@nest-cluster/testing';

let cluster: ClusterTestingModule | undefined;
let runs: { readonly rates: Rates; readonly tick: ClusterTick }[];
let warnings: string[];
let connect: (tick: ClusterTick) => unknown;

@Injectable()
class Rates {
  constructor(
    @Inject(REQUEST) readonly request: ClusterTick,
    @Inject('connection') readonly connection: unknown,
  ) {}
}

beforeEach(() => void ([runs, warnings, connect] = [[], [], () => 'open']));
afterEach(() => cluster?.close());

async function start(
  decorators: unknown[],
  kind: 'providers' | 'controllers' = 'providers',
): Promise<ClusterTestingModule> {
  @Injectable()
  class Snapshots {
    constructor(@Inject(Rates) private readonly rates: Rates) {}
    compute(tick: ClusterTick): unknown {
      return defer(async () => runs.push({ rates: this.rates, tick }));
    }
  }
  const { prototype } = Snapshots;
  const method = Object.getOwnPropertyDescriptor(prototype, 'compute');
  Object.defineProperty(
    prototype,
    'compute',
    Reflect.decorate(decorators as MethodDecorator[], prototype, 'compute', method),
  );
  const parts: ModuleMetadata = {
    controllers: [],
    providers: [
      Rates,
      { provide: 'connection', scope: Scope.REQUEST, inject: [REQUEST], useFactory: connect },
    ],
  };
  parts[kind]?.push(Snapshots);
  cluster = await ClusterTestingModule.start({
    time: 'virtual',
    backend: 'engine',
    nodes: 2,
    logger: { log() {}, error() {}, warn: (line: string) => warnings.push(line) },
    module: (node) => ({ imports: [node, { module: class Portfolios {}, ...parts }] }),
  });
  return cluster;
}

async function runSchedules(started: ClusterTestingModule, ...names: string[]): Promise<void> {
  await started.finish(
    started.leader!.get(ClusterCrons).scheduleMany(
      'snapshot',
      names.map((name) => ({ name, delay: 0 })),
    ),
  );
  await started.advance(10_000);
}

it.each(['providers', 'controllers'] as const)(
  'gives each run its own %s, with the tick as the request (N4)',
  async (kind) => {
    const gates = [WithLock('rates'), WithRateLimit('rates', { limit: 1, intervalMs: 1_000 })];
    await runSchedules(
      await start([OnClusterSchedule('snapshot', () => ({ attempts: 1 })), ...gates], kind),
      'ada',
      'bob',
    );
    expect(runs.map(({ rates, tick }) => rates.request === tick && tick.name).sort()).toEqual(['ada', 'bob']);
    expect(warnings.join()).not.toContain('never called');
  },
);

it('names a job after its class, and runs it on the leader of its election', async () => {
  const started = await start([ClusterCron('* * * * * *'), LeaderOnly('rates')]);
  await started.eventually('three runs', () => runs.length >= 3);
  expect(new Set(runs.map(({ rates }) => rates.request.id)).size).toBe(runs.length);
  expect(runs[0]?.tick.job).toBe('Snapshots.compute');
});

it('repeats a run whose dependency fails, and does not begin one that has timed out meanwhile', async () => {
  connect = ({ attempt, signal }) => {
    if (attempt === 1) throw new Error('no connection');
    return attempt > 2 || new Promise((resolve) => signal.addEventListener('abort', resolve));
  };
  await runSchedules(await start([OnClusterSchedule('snapshot', { timeoutMs: 500, backoffMs: 10 })]), 'ada');
  expect(runs.map(({ tick }) => tick.attempt)).toEqual([3]);
});

it.each([
  ['a listener', OnNodeUp(), ''],
  ['an expression', ClusterCron(String), 'The options of Snapshots.compute() need the instance, but '],
  [
    'options',
    OnClusterSchedule('snapshot', (instance) => ({ disabled: !instance })),
    'The options of Snapshots.compute() need the instance, but ',
  ],
])('names the dependency if it refuses %s', async (_, decorator, reason) => {
  await expect(start([decorator])).rejects.toThrow(
    `Snapshots.compute(). ${reason}Snapshots depends on Rates -> REQUEST, which is request-scoped.`,
  );
});

it.each([true, false])('warns once of a dependency with durable: %s', async (durable) => {
  @Injectable({ scope: Scope.REQUEST })
  class Accounts {
    constructor(@Inject('pool') readonly pool: unknown) {}
  }
  @Injectable()
  class Statements {
    constructor(@Inject(Accounts) readonly accounts: Accounts) {}
    @OnClusterSchedule('snapshot')
    write(): void {}
  }
  const pool = { provide: 'pool', scope: Scope.REQUEST, durable, useFactory: () => ({}) };
  cluster = await ClusterTestingModule.start({
    time: 'virtual',
    nodes: 1,
    logger: { log() {}, error() {}, warn: (line: string) => warnings.push(line) },
    module: (node) => ({ imports: [node], providers: [pool, Accounts, Statements] }),
  });
  await runSchedules(cluster, 'ada', 'bob');
  expect(warnings.filter((line) => line.includes('durable'))).toEqual(
    durable ? [expect.stringContaining('Statements.write() needs the durable provider pool')] : [],
  );
});
