// Sessions and permits on an engine that is some milliseconds away, beside the usual libraries at the same distance.
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { startEngine } from '../../scripts/engines.ts';
import { cellsOf, costsOf, ELAPSED } from '../costs/compare.mjs';
import { canMeasure } from '../costs/systems.mjs';
import { median, ms } from '../figures.mjs';
import { engineEnv, Processes, until } from '../processes.mjs';
import { SESSIONS } from '../sharing/work.mjs';
import { ratioOf } from '../turns.mjs';
import { openLink } from './link.mjs';

const NODE = fileURLToPath(new URL('node.mjs', import.meta.url));
const LATENCY_MS = 2;
const ROUNDS = 3;
const WRITERS = 10;
const PERMITS = { calls: 200, permits: 25, workMs: 200 };
/** Most idle requests recur within this time. */
const IDLE_MS = 5_000;
const ENGINES = [
  { title: 'PostgreSQL', engine: 'postgres', store: 'connect-pg-simple' },
  { title: 'Redis', engine: 'redis', store: 'connect-redis' },
];
const MEASURES = [
  { what: 'bytes of a request, 30 nodes', compare: compareBytes },
  { what: 'requests of ten writers', compare: compareWriters },
  { what: '25 permits', compare: (start) => comparePermits(start, LATENCY_MS) },
  { what: '25 permits, 10 ms away', compare: (start) => comparePermits(start, 10) },
];

export async function benchDistant(options, row) {
  if (!canMeasure()) return;
  const servers = { postgres: await startEngine('postgres'), redis: await startEngine('redis') };
  for (const { what, compare } of MEASURES)
    for (const { title, engine, store } of ENGINES) {
      if (!options.only.test(`${title}: ${what}`)) continue;
      await Processes.using(async (processes) => {
        // A peer is named after its server.
        const start = (system, size, latencyMs = LATENCY_MS) =>
          startHost(processes, system, size, servers[system] ?? servers[engine], latencyMs);
        row(`${title}: ${what}`, await compare(start, { ...options, engine, store }));
      });
    }
  for (const { child } of Object.values(servers)) child.kill('SIGKILL');
}

async function startHost(processes, system, size, server, latencyMs) {
  const link = await openLink(server.url, latencyMs);
  const env = { ...engineEnv(link.url), BENCH_SYSTEM: system, BENCH_REPLICAS: `${size}` };
  const node = await processes.start(NODE, env);
  await until(() => node.ask('isReady'));
  return { ask: node.ask, link, nodes: [node], servers: [server.child] };
}

/** The bytes of all nodes, minus those that they exchange anyway. */
async function compareBytes(start) {
  const measure = async ({ ask, link }) => {
    const trafficOf = async (work) => {
      const [before, since] = [link.bytes, performance.now()];
      await work();
      return { bytes: link.bytes - before, elapsedMs: performance.now() - since };
    };
    const save = () => ask('saveInTurns', { lanes: 3, count: SESSIONS });
    await save();
    const idle = await trafficOf(() => pause(IDLE_MS));
    const { bytes, elapsedMs } = await trafficOf(save);
    return (bytes - (idle.bytes * elapsedMs) / idle.elapsedMs) / SESSIONS;
  };
  const [many, few] = await Promise.all([30, 3].map((size) => start('cluster', size).then(measure)));
  const show = (bytes) => `${(bytes / 1_000).toFixed(1)} kB`;
  return { figure: show(many), baseline: `3 nodes: ${show(few)}`, ratio: many / few, atMost: 1.1 };
}

/** The ratio compares the times for a request, so 1.25 is 0.8 of the other rate. */
async function compareWriters(start, { engine, store, ...options }) {
  const hosts = await Promise.all([engine, 'cluster'].map((system) => start(system, WRITERS)));
  const rounds = await costsOf(hosts, options, ({ ask }) =>
    ask('save', { lanes: WRITERS, count: SESSIONS / 2 }),
  );
  return { ...cellsOf(store, rounds, ELAPSED), atMost: 1.25 };
}

async function comparePermits(start, latencyMs) {
  const hosts = await Promise.all(['cluster', 'redis'].map((system) => start(system, 3, latencyMs)));
  // A new cluster grants its first lock only after a wait.
  for (const { ask } of hosts) await ask('work', { ...PERMITS, workMs: 0 });
  const [ours, theirs] = [[], []];
  for (let round = 0; round < ROUNDS; round++) {
    ours.push(await hosts[0].ask('work', PERMITS));
    theirs.push(await hosts[1].ask('work', PERMITS));
  }
  const baseline = `redis-semaphore: ${ms(median(theirs))}`;
  return { figure: ms(median(ours)), baseline, ...ratioOf(ours, theirs), atMost: 1.5 };
}
