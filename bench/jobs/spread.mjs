// A backlog whose runs wait, as for another service, on few and on many replicas.
import { setTimeout as pause } from 'node:timers/promises';
import { micros } from '../figures.mjs';
import { askAll, until } from '../processes.mjs';
import { systemMicros } from '../processor-time.mjs';
import { startProfiles } from '../profile.mjs';
import { LATENCY_MS, withSystems } from './main.mjs';

const SYSTEMS = [
  { title: 'Redis engine', system: 'cluster', engine: 'redis' },
  { title: 'PostgreSQL engine', system: 'cluster', engine: 'postgres' },
  { title: 'BullMQ on Redis', system: 'bullmq', engine: 'redis' },
  { title: 'BullMQ on PostgreSQL', system: 'bullmq', engine: 'postgres' },
];
const CONCURRENCY = 5;
/** The backlog lasts for at least the sum of these, in milliseconds. The code is compiled before the measurement. */
const PHASES_MS = { warm: 15_000, measured: 6_000, spare: 2_000 };

export async function benchSpread(options, row) {
  for (const system of SYSTEMS) {
    const [one, eight] = await measureSizes(system, [1, 8], 20, options);
    if (eight === undefined) continue;
    row(system.title, {
      columns: {
        'runs a second on 1 replica': one.rate.toFixed(0),
        'on 8': eight.rate.toFixed(0),
        'speed-up': (eight.rate / one.rate).toFixed(1),
        'processor time for a run': micros(eight.allMicros),
        "the server's part": micros(eight.serverMicros),
      },
    });
  }
}

/** The runs are longer, so that one machine can carry 30 replicas. */
export async function benchCrowd(options, row) {
  for (const system of SYSTEMS.filter(({ system }) => system === 'cluster')) {
    const [few, many] = await measureSizes(system, [3, 30], 200, options);
    if (many === undefined) continue;
    row(system.title, {
      columns: {
        "server's time for a run with 3 replicas": micros(few.serverMicros),
        'with 30': micros(many.serverMicros),
        ratio: (many.serverMicros / few.serverMicros).toFixed(2),
        'runs a second': `${few.rate.toFixed(0)} and ${many.rate.toFixed(0)}`,
      },
    });
  }
}

async function measureSizes(system, sizes, waitMs, options) {
  const env = { BENCH_RUN_ON: 'any', BENCH_CONCURRENCY: `${CONCURRENCY}`, BENCH_WAIT_MS: `${waitMs}` };
  const results = [];
  for (const size of sizes)
    await withSystems(
      [{ ...system, size }],
      { ...options, builds: [] },
      { env, latencyMs: LATENCY_MS },
      async ([started]) => {
        if (started) results.push(await measureBacklog(started, waitMs, options));
      },
    );
  return results;
}

async function measureBacklog(system, waitMs, { profile }) {
  const { nodes, servers, title } = system;
  const { warm, measured, spare } = PHASES_MS;
  const count = ((warm + measured + spare) / waitMs) * CONCURRENCY * nodes.length;
  const countRuns = async () => (await askAll(nodes, 'countRuns')).reduce((sum, each) => sum + each);
  const read = async () => [
    await countRuns(),
    performance.now(),
    systemMicros({ nodes: [], servers }),
    systemMicros(system),
  ];
  await nodes[0].ask('pause');
  await nodes[0].ask('addTimers', { count, dueAt: Date.now(), lanes: 256 });
  await nodes[0].ask('resume');
  await until(countRuns, undefined, 100);
  await pause(warm);
  const printProfiles = profile ? await startProfiles([system]) : undefined;
  const before = await read();
  await pause(measured);
  const [runs, ms, server, all] = (await read()).map((value, at) => value - before[at]);
  await printProfiles?.();
  const names = (await askAll(nodes, 'takeRuns')).flat().map(({ name }) => name);
  if (new Set(names).size < names.length) throw new Error(`${title} ran a timer twice`);
  return { rate: (1_000 * runs) / ms, serverMicros: server / runs, allMicros: all / runs };
}
