// Timers and a recurring job on three replicas, beside BullMQ on Redis and pg-boss on PostgreSQL.
import { fileURLToPath } from 'node:url';
import { startEngine } from '../../scripts/engines.ts';
import { canMeasure } from '../costs/systems.mjs';
import { openLink } from '../distant/link.mjs';
import { median, micros, ms } from '../figures.mjs';
import { askAll, clusterEnv, engineEnv, IDLE_FLAGS, Processes, until } from '../processes.mjs';
import { spreadTextOf } from '../turns.mjs';
import { measureRepeat } from './repeat.mjs';
import { measureTicks } from './ticks.mjs';
import { measureTimers } from './timers.mjs';

export const NODE = fileURLToPath(new URL('node.mjs', import.meta.url));
/** The delay of each answer of a server in the same region. */
export const LATENCY_MS = 2;
const SYSTEMS = [
  { title: 'mesh', system: 'cluster', rivals: ['BullMQ', 'pg-boss'] },
  { title: 'Redis engine', system: 'cluster', engine: 'redis', rivals: ['BullMQ'] },
  {
    title: 'PostgreSQL engine',
    system: 'cluster',
    engine: 'postgres',
    rivals: ['pg-boss', 'pg-boss, `insert`'],
  },
  { title: 'BullMQ', system: 'bullmq', engine: 'redis' },
  { title: 'pg-boss', system: 'pg-boss', engine: 'postgres' },
];
const IN_BULK = [
  { title: 'BullMQ, `addBulk`', system: 'bullmq', engine: 'redis', batch: 1_000, isNoisy: true },
  { title: 'pg-boss, `insert`', system: 'pg-boss', engine: 'postgres', batch: 1_000 },
];
const ON_ANY_NODE = SYSTEMS.filter(({ system, engine }) => system === 'cluster' && engine).map((each) => ({
  ...each,
  title: `${each.title}, \`runOn: 'any'\``,
  env: { BENCH_RUN_ON: 'any' },
}));
const FLOOR = { title: '`setTimeout` (the floor)', system: 'floor', size: 1 };

export const indexedEnv = (url) => ({ ...engineEnv(url), CLUSTER_SCHEDULES: 'indexed' });

export function benchTimers(options, row) {
  return withSystems([...SYSTEMS, ...IN_BULK, FLOOR], options, {}, async (systems) => {
    const results = await measureTimers(systems, options.quick ? 2_000 : 10_000, options);
    for (const [at, { costs, runMicros, lateMs }] of results.entries()) {
      const { title, batch, isNoisy, rivals = [] } = systems[at];
      const ratiosTo = (isBulk) =>
        systems
          .flatMap((other, index) =>
            rivals.includes(other.title) && 'batch' in other === isBulk
              ? `${spreadTextOf(costs, results[index].costs)} of ${other.title.split(',')[0]}`
              : [],
          )
          .join(', ');
      row(title, {
        isNoisy,
        columns: {
          'processor time for a job': micros(median(costs)),
          ratio: ratiosTo(false),
          'ratio to bulk calls': ratiosTo(true),
          // A bulk call changes nothing about the run.
          'for its run alone': batch ? '' : micros(runMicros),
          '99 % start within': batch ? '' : ms(lateMs),
        },
      });
    }
  });
}

export function benchTicks(options, row) {
  const all = SYSTEMS.toSpliced(3, 0, ...ON_ANY_NODE);
  return withSystems(all, options, { env: { BENCH_TICKS: '1' }, flags: IDLE_FLAGS }, async (systems) => {
    // The systems are nearly idle, so they run side by side.
    const results = await Promise.all(systems.map((system) => measureTicks(system, options.quick ? 20 : 60)));
    for (const [at, { runMicros, usualMs, gapMs }] of results.entries())
      row(systems[at].title, {
        columns: {
          'processor time for a run': micros(runMicros),
          'half start within': ms(usualMs),
          'longest gap': ms(gapMs),
        },
      });
  });
}

export function benchRepeat(options, row) {
  return withSystems(SYSTEMS, options, { env: { BENCH_HANGS: '1' } }, async (systems) => {
    const results = await Promise.all(systems.map(measureRepeat));
    for (const [at, repeatMs] of results.entries())
      row(systems[at].title, { columns: { 'repeated after': `${Math.round(repeatMs / 1_000)} s` } });
  });
}

export async function withSystems(
  all,
  { only, write, builds: [_current, ...beside] },
  { env, flags, latencyMs },
  measure,
) {
  if (!canMeasure()) return;
  // The page shows only the current build.
  const earlier = (write ? [] : beside).flatMap(({ name, program }) =>
    all
      .filter(({ system }) => system === 'cluster')
      .map((each) => ({ ...each, title: `${each.title} of ${name}`, file: program(NODE) })),
  );
  await Processes.using(async (processes) => {
    const systems = [];
    for (const each of [...all, ...earlier].filter(({ title }) => only.test(title))) {
      const server =
        each.engine &&
        (await startEngine(each.engine).catch(({ message }) => console.log(`not measured: ${message}`)));
      const link = server && latencyMs && (await openLink(server.url, latencyMs));
      const reached = link ? { ...server, url: link.url, link } : server;
      if (server || !each.engine) systems.push(await startSystem(processes, each, reached, env));
    }
    await measure(systems);
  }, flags);
}

async function startSystem(
  processes,
  { system, size = 3, workers = size, file = NODE, env: own, ...rest },
  server,
  settings,
) {
  const servers = server ? [server.child] : [];
  processes.servers.push(...servers);
  const backend = server ? { ...indexedEnv(server.url), BENCH_SERVER: server.url } : clusterEnv(size);
  const env = { ...backend, ...settings, ...own, BENCH_SYSTEM: system };
  const start = (at) =>
    processes.start(file, {
      ...env,
      CLUSTER_NODE_NAME: `node-${at}`,
      ...(at >= workers && { BENCH_NO_WORKER: '1' }),
    });
  // The first process creates the tables of the queues.
  const nodes = [await start(0)];
  // More starts at a time would starve the running nodes.
  for (let at = 1; at < size; at += 2)
    nodes.push(...(await Promise.all([at, at + 1].filter((each) => each < size).map(start))));
  await until(async () => (await askAll(nodes, 'isReady', size)).every(Boolean), undefined, 100);
  return { ...rest, nodes, servers, url: server?.url, link: server?.link };
}
