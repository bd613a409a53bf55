/** The history of runs on real servers that refuse it. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Client } from 'pg';
import { ClusterCrons, OnClusterSchedule, type ClusterEngine, type ClusterTick } from '@nest-cluster/core';
import { postgresEngine } from '@nest-cluster/postgres';
import { redisEngine } from '@nest-cluster/redis';
import { signalOf } from '../engines/engine-parts.js';
import { Scope, works } from '../engines/nodes.js';
import { describePostgres, execute, PostgresServer, urlOf } from '../engines/postgres-server.js';
import { ask, describeRedis, startRedis } from '../engines/redis-server.js';
import { until } from '../../support/until.js';

const TABLE = 'nest_cluster.nest_cluster_runs';
const scope = Scope.ofEachTest();
const ran: string[] = [];
let crons: ClusterCrons;

class Mails {
  @OnClusterSchedule('mail')
  send({ name }: ClusterTick): void {
    ran.push(name);
  }
}

async function start(engine: ClusterEngine, keepRunsMs = 3_600_000): Promise<void> {
  const [node] = await scope.replicas([engine], { schedules: 'indexed', keepRunsMs, sessionMs: 15_000 }, [
    Mails,
  ]);
  await works(node!);
  crons = node!.get(ClusterCrons);
  await expectEachRunsOnce('first', 1);
  await crons.listRuns();
}

async function expectEachRunsOnce(prefix: string, length: number): Promise<void> {
  const names = Array.from({ length }, (_, at) => prefix + at);
  ran.length = 0;
  await Promise.all(names.map((name) => crons.schedule('mail', { name, delay: 0 })));
  await until('all have ended', async () => (await crons.listSchedules()).length === 0);
  expect(ran.sort()).toEqual(names.sort());
}

/** More runs end than the nodes keep without the engine. */
async function expectGap(warning: RegExp): Promise<void> {
  const begun = Date.now();
  await expectEachRunsOnce('refused', 130);
  await scope.logged(warning);
  const { runs, keptSince } = await crons.listRuns({ limit: 1_000 });
  expect([runs.length, keptSince! > begun]).toEqual([101, true]);
}

describePostgres('the history of runs in PostgreSQL', () => {
  let server: PostgresServer;
  const run = (sql: string) => execute(server.port, sql);
  const engineOf = (login?: string) => postgresEngine({ url: urlOf(server.port, login), leaseMs: 15_000 });

  async function begin(login?: string): Promise<Client> {
    const client = new Client(urlOf(server.port, login));
    scope.defer(() => client.end());
    await client.connect();
    await client.query('begin');
    return client;
  }

  async function cancelIn(transaction: Client, end: string): Promise<string[]> {
    await crons.schedule('mail', { name: 'later', delay: '1d' });
    await crons.cancel('mail', 'later', { transaction });
    expect((await transaction.query(end)).command).toBe(end);
    return (await crons.listRuns({ name: 'later' })).runs.map(({ result }) => result);
  }

  beforeAll(async () => {
    server = await PostgresServer.start();
    await run(`create role shop login password 'shop'`);
  });
  afterAll(() => server.close());
  beforeEach(() => run('drop schema if exists nest_cluster cascade'));

  it('gets its table only when it is on, with the grants of the others, and all work goes on without them (H1)', async () => {
    await start(engineOf(), 0);
    expect([
      await crons.deleteRuns('mail', 'first0'),
      await run(`select to_regclass('${TABLE}') as found`),
    ]).toEqual([0, [{ found: null }]]);
    await run(
      'grant usage on schema nest_cluster to shop; grant select, insert, update, delete on all tables in schema nest_cluster to shop',
    );
    await scope.close();
    await start(engineOf());
    await crons.deleteRuns('mail', 'first0');
    await scope.close();
    await start(engineOf('shop:shop'));
    await run(`revoke insert on ${TABLE} from shop`);
    await expectGap(/all work goes on.*grant select, insert, update, delete on .*nest_cluster_runs to shop/);
    expect(await cancelIn(await begin('shop:shop'), 'COMMIT')).toEqual([]);
    await run(`drop table ${TABLE}`);
    await expectEachRunsOnce('without', 5);
    expect(await cancelIn(await begin('shop:shop'), 'COMMIT')).toEqual([]);
    const page = readFileSync(join(__dirname, '../../../docs/deploy/orms.md'), 'utf8');
    await run(/create table if not exists \S+_runs[^`]+/.exec(page)![0]);
    await expectEachRunsOnce('migrated', 1);
    await until(
      'the table of the manual is in use',
      async () => (await run(`select from ${TABLE}`)).length > 0,
    );
  });

  it('follows a transaction, begins anew without its table, and does not wait for a lock on it (H1, H2)', async () => {
    await start(engineOf());
    expect([await cancelIn(await begin(), 'ROLLBACK'), await cancelIn(await begin(), 'COMMIT')]).toEqual([
      [],
      ['cancelled'],
    ]);
    const droppedAt = Date.now();
    await run(`drop table ${TABLE}`);
    await expectEachRunsOnce('dropped', 20);
    const { runs, keptSince } = await crons.listRuns();
    expect([runs.length, keptSince! >= droppedAt]).toEqual([20, true]);
    await (await begin()).query(`lock table ${TABLE}`);
    await expectEachRunsOnce('locked', 50);
  });
});

describeRedis('the history of runs in Redis', () => {
  async function readShare(port: number): Promise<number> {
    const key = await ask(port, 'KEYS', '*runs');
    return Number(await ask(port, 'MEMORY', 'USAGE', key, 'SAMPLES', '0')) / 2 ** 23;
  }

  it.each(['noeviction', 'volatile-lru'])(
    'shrinks to a tenth of a full server with %s, and its oldest successes go first (S12)',
    async (policy) => {
      const { port } = scope.own(await startRedis('--maxmemory', '8mb', '--maxmemory-policy', policy));
      await start(redisEngine({ url: `redis://127.0.0.1:${port}` }));
      await crons.schedule('mail', { name: 'later', delay: '1d' });
      await crons.cancel('mail', 'later');
      const begun = Date.now();
      await expectEachRunsOnce('old'.repeat(80), 1_200);
      await expectEachRunsOnce('new', 600);
      expect(await readShare(port)).toBeGreaterThan(0.2);
      await ask(port, 'SETRANGE', 'ballast', '5000000', 'x');
      await scope.logged(/the oldest runs were deleted.*raise maxmemory/);
      expect(Math.abs((await readShare(port)) - 0.1)).toBeLessThan(0.01);
      const countRuns = async (name: string) => (await crons.listRuns({ name })).runs.length;
      expect(await Promise.all(['first0', 'later', 'new0'].map(countRuns))).toEqual([0, 1, 1]);
      expect((await crons.listRuns()).keptSince).toBeGreaterThan(begun);
      expect((await crons.listRuns({ result: 'cancelled' })).keptSince).toBeLessThan(begun);
    },
  );

  it.each([
    ['large runs are followed by small ones', (at: number) => (at < 1_340 ? 700 : 100), 0],
    [
      'a burst of large runs ends with a few small ones',
      (at: number) => (at < 1_790 ? 700 : 100),
      86_400_000,
    ],
    [
      'a burst of small runs ends with a few large ones',
      (at: number) => (at < 1_790 ? 400 : 900),
      86_400_000,
    ],
  ])('keeps a tenth of the server if %s (S12)', async (_, sizeOf, quietMs) => {
    const { port } = scope.own(await startRedis('--maxmemory', '8mb'));
    const engine = scope.own(await redisEngine({ url: `redis://127.0.0.1:${port}` }).connect('shop'));
    const [log, signal] = [engine.schedules!.runs!, signalOf(scope)];
    const idAt = (time: number) => String(time).padStart(14, '0').padEnd(32, '0');
    const rows = Array.from({ length: 1_800 }, (_, at) => ({
      id: idAt(1e12 + (at === 0 ? -quietMs : at)),
      lane: 'done',
      name: `mail${at}`,
      bytes: new Uint8Array(sizeOf(at)),
      replaces: false,
    }));
    await log.append(rows, signal);
    await ask(port, 'SETRANGE', 'ballast', '5000000', 'x');
    const surplus = await log.findSurplus!([['done']], { full: 0.7, calm: 0.6, kept: 0.1 }, signal);
    const range = { lane: 'done', from: '', before: idAt(surplus.get('done') ?? 0) };
    await until('the surplus is deleted', async () => (await log.prune([range], signal)) === 0);
    expect(Math.abs((await readShare(port)) - 0.1)).toBeLessThan(0.01);
  });

  it('leaves the last of the memory to the schedules, and needs no further permission (H1)', async () => {
    const { port } = scope.own(await startRedis());
    const commands =
      'eval info time getrange set hset hgetall hdel pttl pexpire publish subscribe unsubscribe evalsha hget hscan del xadd xrange scan hlen hsetnx zadd zrem zcard zlexcount zrangebylex';
    await ask(
      port,
      'ACL',
      'SETUSER',
      'shop',
      'on',
      '>shop',
      '~nest-cluster:*',
      '&nest-cluster:*',
      ...commands.split(' ').map((name) => `+${name}`),
    );
    await start(redisEngine({ url: `redis://shop:shop@127.0.0.1:${port}` }));
    await ask(port, 'SETRANGE', 'ballast', '40000000', 'x');
    const [, used] = /used_memory:(\d+)/.exec(await ask(port, 'INFO', 'memory')) ?? [];
    await ask(port, 'CONFIG', 'SET', 'maxmemory', String(Math.round(Number(used) / 0.85)));
    await expectGap(/all work goes on.*raise maxmemory/);
    await ask(port, 'CONFIG', 'SET', 'maxmemory', '1');
    expect(await crons.deleteRuns('mail', 'first0')).toBe(1);
  });
});
