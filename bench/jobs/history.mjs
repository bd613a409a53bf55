// What a history of runs adds to the cost of a run. The systems alternate in rounds.
import pg from 'pg';
import { median, micros } from '../figures.mjs';
import { startProfiles } from '../profile.mjs';
import { spreadTextOf } from '../turns.mjs';
import { LATENCY_MS, withSystems } from './main.mjs';
import { ENV, runBacklog } from './queues.mjs';

/** Timers are added in whole batches of 1,000. */
const BACKLOG = { warm: 3_000, measured: 2_000 };
const env = { CLUSTER_KEEP_RUNS_MS: '7d' };
const SYSTEMS = [
  { title: 'PostgreSQL', engine: 'postgres' },
  { title: 'PostgreSQL, with a history', engine: 'postgres', env },
  { title: 'PostgreSQL, with a million kept runs', engine: 'postgres', env, isFilled: true },
  { title: 'Redis', engine: 'redis' },
  { title: 'Redis, with a history', engine: 'redis', env },
].map((each) => ({ ...each, system: 'cluster', size: 2 }));
/** Copies one run under other names, and with earlier times. */
const FILL = `insert into nest_cluster.nest_cluster_runs
  select cluster, 'user-' || n, lpad((left(id, 14)::bigint - 2000000 + n)::text, 14, '0') || substr(id, 15), lane, replaces, bytes
  from (select * from nest_cluster.nest_cluster_runs where replaces limit 1) as model, generate_series(1, 1000000) as n`;
const COMMITS = 'select xact_commit as commits from pg_stat_database where datname = current_database()';

export async function benchHistory(options, row) {
  for (const engine of ['postgres', 'redis'])
    await withSystems(
      SYSTEMS.filter((each) => each.engine === engine),
      { ...options, builds: [] },
      { env: ENV, latencyMs: LATENCY_MS },
      (systems) => compareSystems(systems, options, row),
    );
}

async function compareSystems(systems, { quick, profile }, row) {
  for (const system of systems) {
    await runBacklog(system, BACKLOG.warm);
    if (system.isFilled)
      for (const sql of [FILL, 'vacuum analyze nest_cluster.nest_cluster_runs', 'checkpoint'])
        await query(system, sql);
  }
  const printProfiles = profile ? await startProfiles(systems) : undefined;
  const results = systems.map(() => ({ costs: [], statements: [] }));
  for (let round = 0; round < (quick ? 3 : 5); round++)
    for (const [at, system] of systems.entries()) {
      const before = await countStatements(system);
      results[at].costs.push((await runBacklog(system, BACKLOG.measured)).cost);
      results[at].statements.push(((await countStatements(system)) - before) / BACKLOG.measured);
    }
  await printProfiles?.();
  for (const [at, { costs, statements }] of results.entries())
    row(systems[at].title, {
      columns: {
        'processor time': micros(median(costs)),
        ratio: at > 0 ? spreadTextOf(costs, results[0].costs) : '',
        statements: median(statements) > 0 ? median(statements).toFixed(2) : '',
      },
    });
}

/** Each statement of a node is a transaction. */
async function countStatements(system) {
  return system.engine === 'postgres' ? Number((await query(system, COMMITS))[0].commits) : 0;
}

async function query({ url }, sql) {
  const client = new pg.Client(url);
  await client.connect();
  return (await client.query(sql).finally(() => client.end())).rows;
}
