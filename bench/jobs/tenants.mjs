// The backlog of one tenant beside the schedules of others, and what `concurrencyKey` costs.
import { setTimeout as pause } from 'node:timers/promises';
import { Client } from 'pg';
import { median, ms } from '../figures.mjs';
import { installPackages } from '../peers/install.mjs';
import { askAll, until } from '../processes.mjs';
import { systemMicros } from '../processor-time.mjs';
import { spreadTextOf } from '../turns.mjs';
import { LATENCY_MS, withSystems } from './main.mjs';

const ENGINES = [
  { title: 'Redis engine', system: 'cluster', engine: 'redis' },
  { title: 'PostgreSQL engine', system: 'cluster', engine: 'postgres' },
];
const GRAPHILE = { title: 'Graphile Worker, named queues', system: 'graphile', engine: 'postgres' };
const WORKERS = { BENCH_RUN_ON: 'any', BENCH_CONCURRENCY: '10' };
const KEYS = { BENCH_PER_KEY: '2' };
const [BACKLOG, BATCH, OTHERS] = [20_000, 1_000, 10];
/** The calls that each tenant may make in a second. */
const RATE = 10;
const PATIENCE_MS = 600_000;
const COUNT_CLAIMS = `create sequence claims;
  create function count_claim() returns trigger language plpgsql as $$ begin perform nextval('claims'); return null; end $$;
  create trigger count_claim after update on nest_cluster.nest_cluster_schedules for each row
    when (new.queue like '% running %') execute function count_claim()`;

export async function benchTenants(options, row) {
  const env = { ...WORKERS, ...KEYS, BENCH_RATE: `${RATE}`, BENCH_WAIT_MS: '200' };
  for (const system of installPackages() ? [...ENGINES, GRAPHILE] : ENGINES)
    await withSystems(
      [system],
      { ...options, builds: [] },
      { env, latencyMs: LATENCY_MS },
      async ([started]) => {
        if (started) row(system.title, { columns: await measureWaits(started, system === ENGINES[1]) });
      },
    );
}

export async function benchKeys(options, row) {
  for (const system of ENGINES.filter(({ title }) => options.only.test(title))) {
    const columns = {};
    const measure = (column, envs, read) =>
      withSystems(
        envs.map((env) => ({ ...system, env })),
        { ...options, builds: [] },
        { env: WORKERS },
        async (started) => {
          if (started.length > 0) columns[column] = await read(started);
        },
      );
    const slow = [{ ...KEYS, BENCH_WAIT_MS: '200' }];
    await measure('heap with 20,000 and 200,000 of one key', slow, ([one]) =>
      measureHeaps(one, BACKLOG, 'large'),
    );
    await measure('with 2,000 and 20,000 keys', slow, ([one]) => measureHeaps(one, BACKLOG / 10));
    await measure('processor time for 20,000 keys, as a ratio to none', [KEYS, {}], (both) =>
      compareCosts(both, options),
    );
    row(system.title, { columns });
  }
}

/** Adds one schedule for this tenant, and returns how long it has waited. All runs of that time are added to `runs`. */
async function measureWait(nodes, tenant, runs = []) {
  const findRun = () => runs.find(({ name }) => name === tenant);
  await nodes[0].ask('addForTenant', tenant);
  await until(
    async () => runs.push(...(await askAll(nodes, 'takeRuns')).flat()) && findRun(),
    PATIENCE_MS,
    100,
  );
  return findRun().ranAt - findRun().dueAt;
}

async function measureWaits({ nodes, url }, countsClaims) {
  // The whole backlog becomes due at once, so none of it is sorted before.
  const dueAt = Date.now() + 20_000;
  await nodes[0].ask('addBatches', { count: BACKLOG, dueAt, batch: BATCH, tenant: 'large' });
  if (countsClaims) await query(url, COUNT_CLAIMS);
  if (Date.now() > dueAt) throw new Error('the backlog was due before it was complete');
  await pause(dueAt + 10 - Date.now());
  const [runs, waits] = [[], []];
  const firstMs = await measureWait(nodes, 'first', runs);
  for (let at = 0; at < OTHERS; at++) {
    await pause(3_000);
    waits.push(await measureWait(nodes, `other-${at}`, runs));
  }
  // A limit that was unused allows a burst in its first seconds.
  const since = dueAt + 3_000;
  const large = runs.filter((run) => run.dueAt === dueAt && run.ranAt >= since);
  const rate = (1_000 * large.length) / (Date.now() - since);
  const claims = countsClaims && (await query(url, 'select last_value from claims')).rows[0].last_value;
  return {
    'wait as the backlog becomes due': ms(firstMs),
    'usual wait afterwards': ms(median(waits)),
    longest: ms(Math.max(...waits)),
    'runs a second of the large tenant': rate.toFixed(1),
    'claims for a run': claims ? (claims / runs.length).toFixed(2) : '',
  };
}

async function query(url, sql) {
  const client = new Client(url);
  await client.connect();
  return client.query(sql).finally(() => client.end());
}

/** The largest heap of a node with so many due schedules, and with ten times as many. Without a tenant, each has its own key. */
async function measureHeaps({ nodes }, few, tenant) {
  const heaps = [];
  for (const count of [few, 9 * few]) {
    await nodes[0].ask('addBatches', { count, dueAt: Date.now(), batch: BATCH, tenant });
    if (tenant) await measureWait(nodes, `behind-${count}`);
    await pause(4_000);
    await askAll(nodes, 'takeRuns');
    heaps.push(Math.max(...(await askAll(nodes, 'heapMb'))).toFixed(1));
  }
  return `${heaps.join(' and ')} MB`;
}

async function compareCosts(systems, { quick }) {
  const costs = systems.map(() => []);
  for (let round = 0; round < (quick ? 4 : 8); round++)
    for (const [at, system] of systems.entries()) {
      const { nodes } = system;
      await nodes[0].ask('pause');
      await nodes[0].ask('addBatches', { count: BACKLOG, dueAt: Date.now(), batch: BATCH });
      const before = systemMicros(system);
      await nodes[0].ask('resume');
      await until(
        async () => (await askAll(nodes, 'countRuns')).reduce((sum, each) => sum + each) >= BACKLOG,
        PATIENCE_MS,
        100,
      );
      // The first round compiles the code.
      if (round > 0) costs[at].push(systemMicros(system) - before);
      await askAll(nodes, 'takeRuns');
    }
  return spreadTextOf(...costs);
}
