/** A million past runs in PostgreSQL. The plans were made while the table was tiny, and it has no statistics. */
import { Pool, type PoolClient, type QueryConfig } from 'pg';
import { firstRunIdAt, RUN_ID_CHARS } from '@nest-cluster/core/engine';
import { postgresEngine } from '@nest-cluster/postgres';
import { Scope } from '../../system/engines/nodes.js';
import { describePostgres, execute, PostgresServer, urlOf } from '../../system/engines/postgres-server.js';

const ALL = { from: firstRunIdAt(0), before: firstRunIdAt(1e13) };
const GROW = `alter table nest_cluster.nest_cluster_runs set (autovacuum_enabled = false);
  insert into nest_cluster.nest_cluster_runs select 'shop', 'user-' || n / 4, rpad(lpad(n::text, 14, '0'), 32, '0'), 'shop done', true, repeat('x', 100)::bytea
  from generate_series(1, 1000000) as n`;
const scope = Scope.ofEachTest();
const { signal } = new AbortController();
const idAt = (time: number): string => firstRunIdAt(time).padEnd(RUN_ID_CHARS, '0');

/** Runs the statement again. */
async function countBlocks(
  session: PoolClient,
  { name, text, values = [] }: QueryConfig<string[]>,
): Promise<number> {
  const explain = 'explain (analyze, buffers, format json)';
  const { rows } = await (name
    ? session.query(
        `${explain} execute ${name}(${values.map((value) => session.escapeLiteral(value)).join()})`,
      )
    : session.query(`${explain} ${text}`, values));
  const [{ Plan: plan }] = rows[0]['QUERY PLAN'];
  return plan['Shared Hit Blocks'] + plan['Shared Read Blocks'];
}

describePostgres('a million runs', () => {
  it('make no search read more, and are counted and pruned in steps (H3)', async () => {
    const { port } = scope.own(await PostgresServer.start());
    const pool = new Pool({ connectionString: urlOf(port) });
    scope.defer(() => pool.end());
    const sessions = new Map<PoolClient, jest.SpyInstance>();
    pool.on('connect', (session) => sessions.set(session, jest.spyOn(session, 'query')));
    const log = scope.own(await postgresEngine({ client: pool }).connect('shop')).schedules!.runs!;
    await log.append(
      [{ id: idAt(1), lane: 'failed', name: 'a', bytes: Buffer.of(1), replaces: true }],
      signal,
    );
    await execute(port, GROW);
    const query = { ...ALL, lanes: ['done', 'failed'], name: undefined, limit: 100 };
    expect(await log.page({ ...query, name: 'user-7' }, signal)).toHaveLength(4);
    expect(await log.page({ ...query, lanes: ['failed'] }, signal)).toHaveLength(1);
    expect(await log.page({ ...query, before: idAt(500) }, signal)).toHaveLength(100);
    expect(await log.deleteName('user-8', ['done'], signal)).toBe(4);
    const blocks: number[] = [];
    for (const [session, { mock }] of sessions)
      for (const sent of mock.calls.map(([each]) => each as QueryConfig<string[]>))
        if (sent.text.includes('nest_cluster_runs') && sent.values?.[0] === 'shop')
          blocks.push(await countBlocks(session, sent));
    expect([blocks.length, blocks.filter((count) => count > 30)]).toEqual([5, []]);
    const ranges = query.lanes.map((lane) => ({ ...ALL, lane }));
    expect(await log.count(ranges, signal)).toEqual([999_996, 1]);
    expect(await log.findExcess(ranges, 900_000, signal)).toEqual([idAt(100_000), undefined]);
    expect(await log.prune(ranges, signal)).toBe(2_000);
  }, 600_000);
});
