/** Transactions that keep a schedule (Q14), and the first calls of a new cluster (Q12), with whole applications on an engine in memory. */
import { once } from 'node:events';
import { Logger, type INestApplicationContext, type Provider } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { Pool } from 'pg';
import {
  Cluster,
  ClusterCrons,
  ClusterModule,
  OnClusterSchedule,
  type ClusterOptions,
  type ClusterTick,
} from '@nest-cluster/core';
import { seededRandom } from '@nest-cluster/protocol';
import {
  ClusterTestingModule,
  isolatedCluster,
  MemoryEngine,
  MemoryTransaction,
} from '@nest-cluster/testing';
import { until } from '../../support/until.js';

// A simulation takes minutes on a busy machine.
jest.setTimeout(600_000);

type Methods = Record<string, (...args: unknown[]) => unknown>;
const findMethods = (root: object, path: string): Methods =>
  Object.getPrototypeOf(
    path.split('.').reduce((part, name) => Reflect.get(part, name) as object, root),
  ) as Methods;

let work: () => unknown;
class Handler {
  @OnClusterSchedule('sync')
  run(): unknown {
    return work();
  }

  @OnClusterSchedule('keyed', { concurrencyKey: ({ name }) => name.charAt(0), concurrencyPerKey: 1 })
  runKeyed({ name, signal }: ClusterTick): unknown {
    return name === 'index' ? work() : once(signal, 'abort');
  }
}

afterEach(() => jest.restoreAllMocks());

describe("transactions with if: 'absent' (Q14)", () => {
  let cluster: ClusterTestingModule;
  let runs: number;
  let handler: string;
  const cronsAt = (index: number): ClusterCrons => cluster.nodes[index % 2]!.get(ClusterCrons);
  const keep = (index: number, transaction?: object, inMs = 0): Promise<boolean> =>
    cronsAt(index).schedule(
      handler,
      { name: 'index', at: cluster.now + inMs },
      { if: 'absent', transaction },
    );

  beforeEach(async () => {
    [runs, work, handler] = [0, () => runs++, 'sync'];
    cluster = await ClusterTestingModule.start({
      seed: 1,
      nodes: 2,
      backend: 'engine',
      options: { schedules: 'indexed' },
      module: (node) => ({ imports: [node], providers: [Handler] }),
    });
  });
  afterEach(() => cluster.close());

  /** A transaction begins every 100 ms, and lasts for longer. Resolves with the violations. */
  async function overlap(): Promise<string[]> {
    const random = seededRandom(1);
    const violations = new Set<string>();
    const commits = new Map<MemoryTransaction, number>();
    work = () => (runs++, commits.size > 0 && violations.add('a run began before a commit'));
    const calls: Promise<unknown>[] = [];
    for (let step = 0; step < 80; step++) {
      const transaction = new MemoryTransaction();
      if (step < 60)
        calls.push(
          keep(step, transaction).then(() => commits.set(transaction, cluster.now + 200 + 200 * random())),
        );
      if (step === 60 && runs < 3) violations.add('the schedule was starved');
      await cluster.advance(100);
      for (const [open, at] of commits) if (at <= cluster.now && commits.delete(open)) open.commit();
    }
    await cluster.finish(Promise.all(calls));
    return [...violations];
  }

  it('let the schedule run between their commits', async () => expect(await overlap()).toEqual([]));

  it('let it run beside the backlog of another key (Q15)', async () => {
    handler = 'keyed';
    await cluster.finish(
      cronsAt(0).scheduleMany(
        handler,
        ['a1', 'a2', 'a3'].map((name) => ({ name, delay: 0 })),
      ),
    );
    await cluster.advance(2_000);
    expect(await overlap()).toEqual([]);
  });

  it('fail if no call stands back', async () => {
    jest
      .spyOn(findMethods(cronsAt(0), 'records.index.opened.transactions.parts.headStarts'), 'standBack')
      .mockReturnValue(false);
    expect(await overlap()).toEqual(['the schedule was starved']);
  });

  it('fail if a call does not hold what it keeps', async () => {
    for (const { schedules } of cluster.engine.connections) {
      const within = schedules!.within!.bind(schedules);
      schedules!.within = (transaction, signal) => ({
        ...within(transaction, signal),
        read: async (id) => (await schedules!.read([id], signal))[0],
      });
    }
    expect(await overlap()).toContain('a run began before a commit');
  });

  it('get a run of their own if the one that they let go first takes long', async () => {
    let end = (): void => undefined;
    work = () => runs++ === 0 && new Promise<void>((resolve) => (end = resolve));
    const [first, second, third] = [
      new MemoryTransaction(),
      new MemoryTransaction(),
      new MemoryTransaction(),
    ];
    await cluster.finish(keep(0, undefined, 100).then(() => keep(0, first)));
    await cluster.advance(1_300);
    const late = keep(0, second);
    await cluster.advance(100);
    first.commit();
    expect([await cluster.finish(late), runs]).toEqual([true, 1]);
    second.commit();
    expect(await cluster.finish(keep(1, third))).toBe(false);
    end();
    await cluster.advance(3_000);
    expect(runs).toBe(1);
    third.commit();
    await cluster.advance(2_000);
    expect(runs).toBe(2);
  });

  it('stand back only briefly while the node gets no connection', async () => {
    await cluster.finish(keep(0, undefined, 100).then(() => keep(0, new MemoryTransaction())));
    await cluster.advance(1_200);
    cluster.engine.fault = ({ part }) => (part === 'schedules' ? { delayMs: 3_000 } : undefined);
    const since = cluster.now;
    expect(await cluster.finish(keep(0, new MemoryTransaction()))).toBe(false);
    expect(cluster.now - since).toBeLessThan(700);
  });

  it('cause a warning if they hold a due schedule for minutes (C13)', async () => {
    await cluster.finish(keep(0, undefined, 100).then(() => keep(0, new MemoryTransaction())));
    await cluster.skip(300_000);
    const warns = (): boolean =>
      cluster.nodes[0]!.cluster.warnings.some(
        ({ code, message }) => code === 'CLUSTER_JOB_DELAYED' && message.includes('transaction'),
      );
    await cluster.eventually('it warns', warns, 30_000);
    expect(runs).toBe(0);
  });
});

describe('a new cluster', () => {
  const apps: INestApplicationContext[] = [];
  const lines: string[] = [];
  const at = Date.now() + 86_400_000;
  const start = async (options: ClusterOptions, ...providers: Provider[]): Promise<ClusterCrons> => {
    const root = { module: class App {}, imports: [ClusterModule.forRoot(options)], providers };
    const app = await NestFactory.createApplicationContext(root, { abortOnError: false });
    apps.push(app);
    return app.get(ClusterCrons);
  };
  const commit = async (crons: ClusterCrons, name: string, time = at): Promise<void> => {
    const transaction = new MemoryTransaction();
    await crons.schedule('sync', { name, at: time }, { transaction });
    transaction.commit();
  };
  const listNames = async (crons: ClusterCrons) => (await crons.listSchedules()).map(({ name }) => name);

  beforeEach(() => {
    lines.length = 0;
    const note = (line: unknown): void => void lines.push(String(line));
    Logger.overrideLogger({ log: () => undefined, warn: note, error: note });
  });
  afterEach(() => Promise.all(apps.splice(0).map((app) => app.close())));

  it('is indexed by clients that start together, without a leader', async () => {
    const options = { engine: new MemoryEngine(), role: 'client', schedules: 'indexed' } as const;
    await Promise.all(['a', 'b'].map(async (name) => commit(await start(options), name)));
    expect([await listNames(apps[0]!.get(ClusterCrons)), apps[0]!.get(Cluster).leader]).toEqual([
      ['a', 'b'],
      null,
    ]);
  });

  it('is indexed without the option if a node joins between the first term and the switch', async () => {
    const engine = new MemoryEngine();
    const connect = engine.connect.bind(engine);
    engine.connect = (cluster) => {
      const connection = connect(cluster);
      // As on PostgreSQL and Redis.
      Object.assign(connection.schedules!, { isDefault: true });
      return connection;
    };
    engine.fault = ({ part }) => (part === 'schedules' ? { loses: 'request' } : undefined);
    const first = await start({ engine });
    await until('it leads', () => apps[0]!.get(Cluster).self.leader);
    const second = await start({ engine });
    await until('both are up', () => apps[0]!.get(Cluster).size.current === 2);
    engine.fault = undefined;
    for (const crons of [first, second]) await commit(crons, 'row');
    expect(await listNames(second)).toEqual(['row']);
  });

  it('keeps what a node without the option writes while the marker is on its way', async () => {
    const engine = new MemoryEngine();
    let other: Promise<ClusterCrons> | undefined;
    engine.fault = ({ type, key }) => {
      if (type !== 'write' || !key.endsWith('index:schedules')) return undefined;
      other ??= start({ engine }).then((crons) =>
        crons.schedule('sync', { name: 'entry', at }).then(() => crons),
      );
      return { delayMs: 300 };
    };
    const founder = await start({ engine, role: 'client', schedules: 'indexed' });
    await commit(founder, 'row');
    for (const crons of [await other!, founder]) expect(await listNames(crons)).toEqual(['entry', 'row']);
  });

  it.each(['indexed', 'mirrored'] as const)(
    'waits in a bootstrap hook for a late engine, with %s schedules',
    async (schedules) => {
      const engine = new MemoryEngine();
      let refused = 0;
      engine.isAvailable = false;
      const useFactory = (crons: ClusterCrons) => {
        const records = Reflect.get(crons, 'records') as Methods;
        const change = records['change']!.bind(records);
        records['change'] = (...args) => ((engine.isAvailable = refused++ > 0), change(...args));
        return { onApplicationBootstrap: () => crons.schedule('sync', { name: 'early', at }) };
      };
      const crons = await start(
        { engine, schedules },
        { provide: 'hook', inject: [ClusterCrons], useFactory },
      );
      expect(await crons.cancel('sync', 'early')).toBe('cancelled');
    },
  );

  it('of isolatedCluster() treats transactions as PostgreSQL does, or says that it cannot', async () => {
    const ran = (work = jest.fn());
    const crons = await start(isolatedCluster({ schedules: 'indexed' }), Handler);
    const make = (transaction: object) => crons.schedule('sync', { name: 'order', at }, { transaction });
    const transaction = new MemoryTransaction();
    await make(transaction);
    expect(await crons.cancel('sync', 'order', { transaction: new MemoryTransaction() })).toBe('absent');
    transaction.rollback();
    for (const none of [transaction, new Pool()])
      await expect(make(none)).rejects.toMatchObject({ code: 'CLUSTER_OPTIONS_INVALID' });
    expect(await listNames(crons)).toEqual([]);
    await make({ query: jest.fn() });
    await make({ query: jest.fn() });
    expect(lines.filter((line) => line.includes('stay after a rollback'))).toHaveLength(1);
    await commit(crons, 'due', Date.now());
    await until('it has run', () => ran.mock.calls.length > 0);
  });
});
