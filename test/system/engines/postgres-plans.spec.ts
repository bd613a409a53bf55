/** The plans that the connections of a node keep in a real PostgreSQL. */
import { Pool, type PoolClient, type QueryConfig } from 'pg';
import type { EngineConnection } from '@nest-cluster/core';
import { postgresEngine } from '@nest-cluster/postgres';
import { Scope } from './nodes.js';
import { describePostgres, execute, PostgresServer, startPgBouncer, urlOf } from './postgres-server.js';

const scope = Scope.ofEachTest();
const { signal } = new AbortController();
const GROW = `insert into nest_cluster_schedules select 'shop', ('h/' || n)::bytea, n, 'shop waiting h', 1e12 + n, false, ''
    from generate_series(1, 30000) as n;
  insert into nest_cluster_entries select 'shop', ('entry ' || n)::bytea, n, '' from generate_series(1, 30000) as n;
  insert into nest_cluster_records select 'shop', n, n, now() - n * interval '1 s', '' from generate_series(1, 30000) as n`;
const BLOCKS_MAX = 70;
let server: PostgresServer;

async function connect(
  port: number,
): Promise<{ pool: Pool; sessions: Map<PoolClient, jest.SpyInstance>; engine: EngineConnection }> {
  const pool = new Pool({ connectionString: urlOf(port) });
  scope.defer(() => pool.end());
  const sessions = new Map<PoolClient, jest.SpyInstance>();
  pool.on('connect', (session) => sessions.set(session, jest.spyOn(session, 'query')));
  return { pool, sessions, engine: scope.own(await postgresEngine({ client: pool }).connect('shop')) };
}

async function useTables(engine: EngineConnection, name: string): Promise<void> {
  const [index, id, bytes] = [engine.schedules!, `h/${name}`, Buffer.of(1)];
  const row = { revision: 1, state: 'waiting', dueAt: 100, isFailing: false, bytes } as const;
  const queries = [{ handler: 'h', state: 'waiting', until: 2e12, limit: 2 }] as const;
  await engine.space('store').write({ key: name, bytes, expected: 'absent' }, signal);
  await engine.space('store').read('missing', signal);
  await engine.records!.write(
    { key: name, bytes, ttlMs: 60_000, expected: 'any', isEssential: false },
    signal,
  );
  await engine.records!.read('missing', signal);
  await index.write([{ id, expected: undefined, row }], signal);
  await index.read([id, 'h/missing'], signal);
  await index.due(queries, signal);
  await index.countDue!(queries, signal);
  await index.listGroups!(
    { handler: 'h', after: 10, until: 2e12, width: 10_000, offset: 0, limit: 5 },
    signal,
  );
  await index.reserve!(queries, { after: 1, dueAt: 2, until: 3 }, signal);
  await index.write([{ id, expected: 1, row: { ...row, state: 'running' } }], signal);
  await index.counts(5, signal);
  for (const onlyFailing of [false, true])
    await index.page({ after: '', before: undefined, onlyFailing, limit: 5 }, signal);
}

/** Runs the kept plan again. */
async function countBlocks(
  session: PoolClient,
  { name, values = [] }: QueryConfig<string[]>,
): Promise<number> {
  const literals = values.map((value) => session.escapeLiteral(value)).join(', ');
  const { rows } = await session.query(
    `explain (analyze, buffers, format json) execute ${name}(${literals})`,
  );
  const [{ Plan: plan }] = rows[0]['QUERY PLAN'];
  return plan['Shared Hit Blocks'] + plan['Shared Read Blocks'];
}

describePostgres('the plans of statements', () => {
  beforeAll(async () => {
    server = await PostgresServer.start();
    // An analysis would replace the plans.
    await execute(server.port, 'alter system set autovacuum = off');
    await execute(server.port, 'select pg_reload_conf()');
  });
  afterAll(() => server.close());
  beforeEach(() => execute(server.port, 'drop schema if exists nest_cluster cascade'));

  it.each([
    ['without statistics', []],
    ['with a few rows', ['analyze']],
    ['that were empty', ['truncate nest_cluster_schedules, nest_cluster_records', 'vacuum analyze']],
  ])('are kept, and read few blocks after the growth of tables %s', async (_, statements) => {
    await useTables((await connect(server.port)).engine, 'first');
    for (const sql of statements) await execute(server.port, sql);
    const { sessions, engine } = await connect(server.port);
    await useTables(engine, 'second');
    await execute(server.port, GROW);
    const blocks = new Map<string, number>();
    for (const [session, { mock }] of sessions) {
      for (const query of mock.calls.map(([each]) => each as QueryConfig<string[]>))
        if (query.name && query.values?.[0] === 'shop')
          blocks.set(query.text, await countBlocks(session, query));
      expect((await session.query('select from pg_prepared_statements where custom_plans > 0')).rows).toEqual(
        [],
      );
    }
    expect(blocks.size).toBeGreaterThanOrEqual(13);
    expect([...blocks].filter(([, count]) => count > BLOCKS_MAX)).toEqual([]);
  });

  it.each(['its pool', 'a pooler'])(
    'leave nothing on the connections of the application in %s',
    async (route) => {
      const { port } = route === 'its pool' ? server : scope.own(await startPgBouncer(server.port));
      const { pool, engine } = await connect(port);
      await useTables(engine, 'first');
      const { rows } =
        await pool.query(`select name from pg_settings where source = 'session' and category like 'Query%'
      union all select name from pg_prepared_statements`);
      expect(rows).toEqual([]);
    },
  );
});
