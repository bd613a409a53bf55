/** Transactions that race for schedules in a real PostgreSQL (Q10, Q14). */
import { AsyncLocalStorage } from 'node:async_hooks';
import { setTimeout as pause } from 'node:timers/promises';
import { Pool, type PoolClient } from 'pg';
import { ClusterCrons, OnClusterSchedule, type ClusterOptions, type ClusterTick } from '@nest-cluster/core';
import { postgresEngine } from '@nest-cluster/postgres';
import { seededRandom } from '@nest-cluster/protocol';
import { until } from '../../support/until.js';
import { Scope } from './nodes.js';
import { describePostgres, execute, PostgresServer, startPgBouncer, urlOf } from './postgres-server.js';

const LEVELS = ['read committed', 'repeatable read', 'serializable'] as const;
const FAR = Date.now() + 86_400_000;
const CALLERS = 6;
const scope = Scope.ofEachTest();
let server: PostgresServer;
let pool: Pool;
let crons: ClusterCrons;
/** The `data` of each run, or else its name. */
let runs: string[];
let clusters = 0;

class Handler {
  @OnClusterSchedule('h')
  run({ name, data = name }: ClusterTick<string | undefined>): void {
    runs.push(data);
  }
}

function openPool(port: number): Pool {
  const opened = new Pool({ connectionString: urlOf(port) }).on('error', () => undefined);
  scope.defer(() => opened.end());
  return opened;
}

/** Starts a new cluster, and does not wait for its leader. */
async function start(
  route: 'directly' | 'behind PgBouncer' = 'directly',
  options: ClusterOptions = {},
): Promise<void> {
  const { port } = route === 'directly' ? server : scope.own(await startPgBouncer(server.port));
  const engine = postgresEngine({ url: urlOf(port), leaseMs: 2_000 });
  runs = [];
  const [node] = await scope.replicas(
    [engine],
    { cluster: `shop-${++clusters}`, schedules: 'indexed', ...options },
    [Handler],
  );
  crons = node!.get(ClusterCrons);
  pool = openPool(port);
}

async function transact<Result>(
  work: (client: PoolClient) => Promise<Result>,
  { level = 'read committed', ending = 'commit', from = pool } = {},
): Promise<Result> {
  const client = await from.connect();
  try {
    await client.query(`begin isolation level ${level}`);
    const result = await work(client);
    await client.query(ending);
    return result;
  } catch (error) {
    await client.query('rollback');
    throw error;
  } finally {
    client.release();
  }
}

const make = (name: string, transaction?: object, at = FAR) =>
  crons.schedule('h', { name, at }, { transaction });
const keep = (name: string, transaction: object) =>
  crons.schedule('h', { name, at: Date.now() }, { if: 'absent', transaction });
const listNames = async () => (await crons.listSchedules({ limit: 10_000 })).map(({ name }) => name);
const inEachCaller = <Result>(work: (caller: number) => Promise<Result>) =>
  Promise.all(Array.from({ length: CALLERS }, (_, caller) => work(caller)));

/** What the schedules of one caller must be, by name. */
type Model = Map<string, { readonly data: string; readonly at: number }>;

/** Its names lie between those of the other callers, in the same pages of the index. Like plain inserts, its calls must never abort. */
async function race(level: string, caller: number, seed: number, rounds: number): Promise<Model> {
  const random = seededRandom(seed * 100 + caller);
  let committed: Model = new Map();
  let count = 0;
  const call = async (transaction: PoolClient, model: Model): Promise<void> => {
    const data = `${level} ${1_000 + count++} ${caller}`;
    // The runner changes those that are due.
    const own = [...model.keys()].filter((name) => (committed.get(name)?.at ?? FAR) === FAR);
    const name = own[Math.floor(random() * 2 * own.length)] ?? data;
    const [schedule, kind] = [{ name, data, at: random() < 0.5 ? FAR : Date.now() }, random()];
    if (kind < 0.25) {
      expect(await crons.cancel('h', name, { transaction })).toBe(
        model.delete(name) ? 'cancelled' : 'absent',
      );
    } else if (kind < 0.6) {
      expect(await crons.schedule('h', schedule, { if: 'absent', transaction })).toBe(!model.has(name));
      model.set(name, model.get(name) ?? schedule);
    } else {
      await crons.schedule('h', schedule, { transaction });
      model.set(name, schedule);
    }
  };
  for (let round = 0; round < rounds; round++) {
    const [model, ending] = [new Map(committed), random() < 0.25 ? 'rollback' : 'commit'];
    await transact(
      async (client) => {
        if (random() < 0.5) await client.query('insert into orders default values');
        await call(client, model);
        const isUndone = random() < 0.5;
        await client.query('savepoint part');
        await call(client, isUndone ? new Map(model) : model);
        await client.query(isUndone ? 'rollback to part' : 'release part');
        await call(client, model);
        expect((await client.query('show enable_seqscan')).rows).toEqual([{ enable_seqscan: 'on' }]);
      },
      { level, ending },
    );
    if (ending === 'commit') committed = model;
  }
  return committed;
}

/** What an application may pass for one client. Only the first shows which calls share a connection. */
const WRAPPERS: readonly ((client: PoolClient) => object)[] = [
  (client) => client,
  (client) => (sql: string) => client.query(sql),
  (client) => ({ $queryRawUnsafe: (sql: string, ...values: string[]) => client.query(sql, values) }),
];

/**
 * Makes simultaneous calls on one connection, and rolls back without waiting for them. Beside each call, a plain statement does the same to
 * a table. Resolves with the schedules and the rows, which must be equal.
 */
async function overtake(
  seed: number,
  rounds: number,
  wrappers = WRAPPERS,
): Promise<readonly [string[], string[]]> {
  const random = seededRandom(seed);
  const pick = <Item>(items: readonly Item[]): Item => items[Math.floor(random() * items.length)]!;
  const client = await pool.connect();
  scope.defer(() => client.release());
  await client.query('truncate plain');
  const started: Promise<unknown>[] = [];
  const insert = 'insert into plain select unnest($1::text[]), $2 on conflict (name) do';
  const call = (transaction: object): Promise<unknown>[] => {
    const [name, data, kind] = [`n${Math.floor(random() * 8 * rounds)}`, String(random()), random()];
    const names = kind < 0.7 ? [name] : [name, `${name}0`, name.slice(0, -1)];
    if (kind < 0.3)
      return [
        crons.cancel('h', name, { transaction }),
        client.query('delete from plain where name = $1', [name]),
      ];
    const options = pick([{ transaction }, { transaction, if: 'absent' }] as const);
    const all = names.map((each) => ({ name: each, data, at: FAR }));
    return [
      all.length === 1 ? crons.schedule('h', all[0]!, options) : crons.scheduleMany('h', all, options),
      client.query(`${insert} ${'if' in options ? 'nothing' : 'update set data = $2'}`, [names, data]),
    ];
  };
  const failures = [
    () => client.query('select 1 / 0'),
    () => Promise.reject(new Error('at once')),
    async () => {
      for (let left = pick([1, 2, 3, 4, 5]); left > 0; left--) await client.query('select');
      throw new Error('later');
    },
  ];
  const callAll = async (transaction: object, fails: boolean): Promise<void> => {
    const failsAt = fails ? pick([0, 1, 3, 5]) : -1;
    const all = [0, 1, 2, 3, 4, 5].flatMap((at) => (at === failsAt ? pick(failures)() : call(transaction)));
    started.push(...all);
    await (fails ? Promise.all(all).catch(() => undefined) : Promise.all(all));
  };
  for (let round = 0; round < rounds; round++) {
    const [transaction, isPartUndone, isUndone] = [pick(wrappers)(client), random() < 0.7, random() < 0.4];
    await client.query(`begin isolation level ${pick(LEVELS)}`);
    if (random() < 0.5) await callAll(transaction, false);
    await client.query('savepoint part');
    await callAll(transaction, isPartUndone);
    await client.query(isPartUndone ? 'rollback to part' : 'release part');
    await callAll(transaction, isUndone);
    await client.query(isUndone ? 'rollback' : 'commit');
  }
  await Promise.allSettled(started);
  const describe = (all: readonly { name: string; data?: unknown }[]): string[] =>
    all.map(({ name, data }) => `${name} ${String(data)}`).sort();
  return [
    describe(await crons.listSchedules({ limit: 10_000 })),
    describe((await client.query('table plain')).rows),
  ];
}

describePostgres('schedules in racing transactions', () => {
  beforeAll(async () => {
    server = await PostgresServer.start();
    await execute(server.port, 'create table orders (id serial primary key)');
    await execute(server.port, 'create table plain (name text primary key, data text)');
  });
  afterAll(() => server.close());

  for (const [seed, rounds] of [
    [1, 5],
    [2, 40],
  ] as const)
    for (const route of ['directly', 'behind PgBouncer'] as const)
      it(`run if committed, and abort nothing, ${route} with the seed ${seed}`, async () => {
        await start(route);
        const models: Model[] = [];
        for (const level of LEVELS) {
          models.push(...(await inEachCaller((caller) => race(level, caller, seed, rounds))));
          // The planner then prefers to read the whole of a small table.
          await execute(server.port, 'vacuum analyze nest_cluster_schedules');
        }
        const all = models.flatMap((model) => [...model]);
        const due = all.filter(([, { at }]) => at !== FAR).map(([, { data }]) => data);
        const far = all.filter(([, { at }]) => at === FAR).map(([name]) => name);
        await until('the due ones have run', async () => (await listNames()).length <= far.length);
        expect([runs.toSorted(), await listNames()]).toEqual([due.toSorted(), far.toSorted()]);
        expect(due.length).toBeGreaterThan(3 * rounds);
        expect(far.length).toBeGreaterThan(CALLERS);
      }, 120_000);

  it.each([
    [1, 30, 'directly'],
    [2, 300, 'directly'],
    [3, 300, 'behind PgBouncer'],
  ] as const)(
    'are rolled back like plain statements, with the seed %i in %i rounds %s',
    async (seed, rounds, route) => {
      await start(route);
      const [schedules, rows] = await overtake(seed, rounds);
      expect(schedules).toEqual(rows);
      expect(rows.length).toBeGreaterThan(rounds);
    },
    180_000,
  );

  it('outlive a rollback if their statements accept any open transaction', async () => {
    await start();
    const mutant = (client: PoolClient) => (sql: string) =>
      client.query(sql.replaceAll(" later'", " first'"));
    const [schedules, rows] = await overtake(1, 10, [mutant]);
    expect(schedules).not.toEqual(rows);
  });

  it('do not time out behind each other, and name the statements of the caller if they do behind those', async () => {
    await start('directly', { store: { writeTimeoutMs: 2_000 } });
    await transact(async (client) => {
      let statements = 0;
      // The calls beyond the hundredth wait in the node, and the statements that bind them take three seconds.
      const slow = async (sql: string): Promise<unknown> => {
        const isSlow = ++statements > 100 && statements <= 130;
        return (await Promise.all([client.query(sql), isSlow && client.query('select pg_sleep(0.1)')]))[0];
      };
      await Promise.all(Array.from({ length: 130 }, (_, at) => make(`n${at}`, slow)));
    });
    await transact(async (client) => {
      await client.query('lock table plain');
      const behind = await pool.connect();
      scope.defer(() => behind.release(true));
      await behind.query('begin');
      void behind.query('table plain').catch(() => undefined);
      await expect(make('late', behind)).rejects.toThrow(/behind its own earlier statements/);
    });
    expect(await listNames()).toHaveLength(130);
  });

  it('are made, replaced and kept in bulk with few statements of bounded size', async () => {
    await start();
    const sizes: number[] = [];
    const countStatements = async (count: number, data: string, options = {}): Promise<number> => {
      const all = Array.from({ length: count }, (_, at) => ({ name: `ż' ,${at}`, at: FAR, data }));
      const before = sizes.length;
      await transact((client) =>
        crons.scheduleMany('h', all, {
          ...options,
          transaction: (sql: string) => (sizes.push(sql.length), client.query(sql)),
        }),
      );
      return sizes.length - before;
    };
    expect(await countStatements(400, 'made')).toBe(3);
    expect(await countStatements(450, 'replaced')).toBe(5);
    expect(await countStatements(500, 'added', { if: 'absent' })).toBe(5);
    const all = (await crons.listSchedules({ limit: 10_000 })).map(({ data }) => data);
    expect([all.length, all.filter((data) => data === 'replaced').length]).toEqual([500, 450]);
    await countStatements(200, 'x'.repeat(16_000));
    expect(Math.max(...sizes)).toBeLessThan(2 ** 21);
  });

  it('cause no deadlock in bulk, whatever the order of the lists', async () => {
    await start();
    const all = Array.from({ length: 900 }, (_, at) => ({ name: `n${at}`, at: FAR }));
    await crons.scheduleMany(
      'h',
      all.filter((_, at) => at % 5 === 0),
    );
    await Promise.all(
      [all, all.toReversed(), all.slice(300)].map((list) =>
        transact((transaction) => crons.scheduleMany('h', list, { transaction })),
      ),
    );
    expect(await listNames()).toHaveLength(900);
  });

  it('cost one statement for a new name, and refuse what is no transaction', async () => {
    await start();
    let statements = 0;
    await transact((client) =>
      make('new', async (sql: string) => (statements++, [(await client.query(sql)).rows, {}])),
    );
    expect(statements).toBe(1);
    const withParameters = (client: Pool | PoolClient) => ({
      $queryRawUnsafe: (sql: string, ...values: string[]) => client.query(sql, values),
    });
    await transact((client) => make('parameters', withParameters(client)));
    const prepared = (text: string) => pool.query({ text, name: `statement ${statements++}` });
    for (const transaction of [pool, withParameters(pool), prepared]) {
      await expect(make('refused', transaction)).rejects.toThrow(/not open/);
      await expect(crons.cancel('h', 'new', { transaction })).rejects.toThrow(/not open/);
    }
    await expect(make('refused', () => 1)).rejects.toThrow(/returned no rows/);
    expect(await listNames()).toEqual(['new', 'parameters']);
  });

  it('keep their order, but do not wait in the node, if all requests pass one manager (Q2)', async () => {
    await start();
    const context = new AsyncLocalStorage<PoolClient>();
    const transaction = { query: (sql: string) => context.getStore()!.query(sql) };
    const request = <Result>(work: () => Promise<Result>) => transact((client) => context.run(client, work));
    const cancel = (name: string) => crons.cancel('h', name, { transaction });
    const { second } = await request(async () => {
      await make('a', transaction);
      const waiting = request(() => keep('a', transaction));
      const waiters = "select from pg_locks where locktype = 'transactionid' and not granted";
      await until('the second waits', async () => (await execute(server.port, waiters)).length > 0);
      await request(() => make('other', transaction));
      const calls = [cancel('a'), make('a', transaction), make('b', transaction), cancel('b'), cancel('b')];
      expect(await Promise.all(calls)).toEqual(['cancelled', undefined, undefined, 'cancelled', 'absent']);
      return { second: waiting };
    });
    expect([await second, await listNames()]).toEqual([false, ['a', 'other']]);
  });

  it('do not wait for each other if they change nothing', async () => {
    await start();
    await make('kept');
    const changeNothing = async (transaction: PoolClient): Promise<void> =>
      expect([await keep('kept', transaction), await crons.cancel('h', 'none', { transaction })]).toEqual([
        false,
        'absent',
      ]);
    for (const level of LEVELS)
      await transact((client) => changeNothing(client).then(() => transact(changeNothing, { level })), {
        level,
      });
    await transact(async (client) => {
      await make('open', client);
      expect(await transact((transaction) => crons.cancel('h', 'open', { transaction }))).toBe('absent');
    });
  });

  it('hold up no other name of a batch that waits for them', async () => {
    await start();
    const names = Array.from({ length: 40 }, (_, at) => `held ${at}`);
    const waiting = await transact(
      async (client) => {
        await Promise.all(names.map((name) => make(name, client)));
        const calls = names.map((name) => make(name));
        await make('free');
        expect(await listNames()).toEqual(['free']);
        return calls;
      },
      { ending: 'rollback' },
    );
    await Promise.all(waiting);
    expect(await listNames()).toHaveLength(41);
  });

  for (const level of LEVELS)
    it(`let a schedule that they keep run only after their commit, but do not starve it, at ${level}`, async () => {
      await start();
      await make('first', undefined, Date.now());
      await until('the node runs schedules', () => runs.pop());
      const at = Date.now() + 1_000;
      await make('kept', undefined, at);
      await transact(
        async (client) => {
          expect(await keep('kept', client)).toBe(false);
          await make('later', undefined, at + 900);
          await until('a later one has run', () => runs.includes('later'));
          expect(runs).toEqual(['later']);
        },
        { level },
      );
      const deadline = Date.now() + 20_000;
      const hasRun = (): boolean =>
        ['a', 'b'].every((name) => runs.filter((run) => run === name).length >= 3);
      const order = async (client: PoolClient): Promise<void> => {
        for (const name of ['a', 'b']) await keep(name, client).then(() => pause(50));
      };
      await inEachCaller(async (caller) => {
        await pause(20 * caller);
        while (!hasRun() && Date.now() < deadline)
          await transact(order, { level }).catch((error: unknown) =>
            expect(error).toMatchObject({ code: '40001' }),
          );
      });
      expect([hasRun(), runs.includes('kept')]).toEqual([true, true]);
    }, 60_000);

  it('refuse a copy of the server, and fill a pooler after a restart', async () => {
    await start('behind PgBouncer');
    const copy = scope.own(await server.standby());
    await copy.promote();
    await transact((client) => expect(make('foreign', client)).rejects.toThrow(/another database/), {
      from: openPool(copy.port),
    });
    expect(await execute(copy.port, "select from nest_cluster_schedules where id = 'h/foreign'")).toEqual([]);
    await server.stop();
    await server.start();
    await until('the node writes again', () => make('plain', undefined, Date.now()).then(() => true));
    await until('it leads again', () => runs.length > 0);
    await inEachCaller((caller) => transact((client) => make(`order ${caller}`, client)));
  }, 90_000);
});
