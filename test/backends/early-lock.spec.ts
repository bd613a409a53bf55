/** N17: `withClusterLock()` between the creation of an application and its hooks. */
import { Injectable, type INestApplicationContext } from '@nestjs/common';
import type { TestingModuleBuilder } from '@nestjs/testing';
import {
  Cluster,
  ClusterBus,
  ClusterCron,
  ClusterEvents,
  ClusterModule,
  ClusterStore,
  LeaderOnly,
  OnClusterMessage,
  OnGroupJoined,
  OnLeadershipAcquired,
  OnNodeUp,
  OnStoreReady,
  OnStoreWritten,
  withClusterLock,
  type LockOptions,
} from '@nest-cluster/core';
import { ClusterTestingModule } from '@nest-cluster/testing';
import { EventDispatcher } from '@nest-cluster/core/internal';

let cluster: ClusterTestingModule;
let log: string[];
let migrate: (name: string, app: INestApplicationContext) => Promise<void>;
let options: LockOptions;

@Injectable()
class Feature {
  constructor(
    private readonly own: Cluster,
    private readonly store: ClusterStore,
    private readonly events: ClusterEvents,
  ) {}

  onModuleInit() {
    this.note('init');
    this.store.subscribe('limit', () => this.note('subscription'));
    this.events.events$.subscribe(({ type }) => type === 'nodeUp' && this.note('observed'));
  }

  @OnStoreWritten('limit')
  @OnStoreReady()
  @OnNodeUp()
  @OnGroupJoined()
  @OnLeadershipAcquired()
  hear({ type }: { type: string }) {
    this.note(type);
  }

  @OnStoreWritten('order')
  @LeaderOnly()
  ship() {
    this.note('ship');
  }

  @OnClusterMessage('news')
  read() {
    this.note('message');
  }

  @ClusterCron('* * * * * *')
  tick() {
    this.note('tick');
  }

  private note(what: string) {
    log.push(`${this.own.self.name} ${what}`);
  }
}

/** Does what `main.ts` does between `create()` and `listen()`. */
function migrateFirst(builder: TestingModuleBuilder, name: string): TestingModuleBuilder {
  const compile = builder.compile.bind(builder);
  builder.compile = async () => {
    const app = await compile();
    app.useLogger(false);
    await withClusterLock(app, 'migrations', () => migrate(name, app), options);
    return app;
  };
  return builder;
}

async function start(nodes = 3): Promise<void> {
  class AppModule {}
  const application = { module: AppModule, imports: [ClusterModule.forRoot()], providers: [Feature] };
  cluster = await ClusterTestingModule.start({ time: 'virtual', nodes, application, override: migrateFirst });
}

const logOf = (name: string) =>
  log.flatMap((line) => (line.startsWith(name) ? [line.slice(name.length + 1)] : []));

beforeEach(() => {
  [log, options] = [[], {}];
  migrate = async (name, app) => {
    log.push(`${name} begins`);
    await app.get(ClusterStore).update<number>('migrations', (count = 0) => count + 1);
    log.push(`${name} ends`);
  };
});
afterEach(() => cluster.close());

it('N17: the nodes of a cold cluster migrate one after the other, each before its first hook', async () => {
  await start();
  const steps = log.filter((line) => /begins|ends/.test(line));
  expect(steps.map((line) => line.split(' ')[1])).toEqual([
    'begins',
    'ends',
    'begins',
    'ends',
    'begins',
    'ends',
  ]);
  for (const { name } of cluster.nodes) expect(logOf(name).slice(0, 3)).toEqual(['begins', 'ends', 'init']);
  log = [];
  await cluster.advance(5_000);
  expect(log.filter((line) => line.endsWith('tick'))).toHaveLength(5);
});

it('N17: the only node begins its leader work once, and after its migration', async () => {
  await start(1);
  await cluster.finish(cluster.node('node-1').store.set('order', 1));
  await cluster.advance(5_000);
  const lines = logOf('node-1').filter((line) => line !== 'tick');
  expect(lines.slice(0, 3)).toEqual(['begins', 'ends', 'init']);
  expect(lines.slice(3).sort()).toEqual(['leadershipAcquired', 'ship', 'storeReady']);
});

async function checkHeldListeners(): Promise<void> {
  await start();
  const [first, last] = [cluster.node('node-1'), cluster.node('node-3')];
  await cluster.finish(first.store.set('limit', 1));
  await last.stop();
  log = [];
  let end: (() => void) | undefined;
  migrate = () => new Promise((resolve) => (end = resolve));
  const starting = last.start();
  await cluster.eventually('it migrates', () => end);
  const bus = first.get(ClusterBus);
  bus.join('stays');
  const leave = bus.join('leaves');
  bus.publish('news');
  await first.store.set('limit', 2);
  await cluster.advance(1_000);
  leave();
  await cluster.advance(1_000);
  expect(logOf('node-3')).toEqual([]);
  end?.();
  await starting;
  await cluster.advance(1_000);
  expect(logOf('node-3').sort().join(' ')).toBe(
    'groupJoined init nodeUp nodeUp observed observed storeReady storeWritten subscription',
  );
}

it(
  'N17: listeners hear nothing during the migration, and then the state that a new node finds',
  checkHeldListeners,
);

it('N17: a mutant that keeps no events for the listeners dies', async () => {
  const mutant = jest.spyOn(EventDispatcher.prototype, 'beginHold').mockReturnValue();
  await expect(checkHeldListeners().finally(() => mutant.mockRestore())).rejects.toHaveProperty(
    'matcherResult',
  );
});

it('N17: a migration that throws ends the start, and its node leaves', async () => {
  await start();
  const last = cluster.node('node-3');
  await last.stop();
  log = [];
  migrate = () => Promise.reject(new Error('no such column'));
  await expect(last.start()).rejects.toThrow('no such column');
  await cluster.advance(500);
  expect([logOf('node-3'), cluster.node('node-1').seenUp]).toEqual([[], ['node-1', 'node-2']]);
});

it('N16: the node leaves if onModuleInit fails after the migration', async () => {
  await start();
  const last = cluster.node('node-3');
  await last.stop();
  migrate = async (_, app) => {
    app.get(Feature).onModuleInit = () => {
      throw new Error('no such table');
    };
  };
  await expect(last.start()).rejects.toThrow('no such table');
  await cluster.advance(500);
  expect(cluster.node('node-1').seenUp).toEqual(['node-1', 'node-2']);
});

it('N17: waitMs also limits the wait for the other nodes', async () => {
  await start();
  await cluster.node('node-3').stop();
  cluster.split(['node-1', 'node-2'], ['node-3']);
  options = { waitMs: 20_000 };
  const since = cluster.now;
  await expect(cluster.node('node-3').start()).rejects.toMatchObject({ code: 'CLUSTER_STORE_NOT_READY' });
  expect(cluster.now - since).toBeLessThan(40_000);
});
