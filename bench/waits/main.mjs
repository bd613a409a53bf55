// What each public call that waits for the network costs on each backend, beside the plain way to do it. The worst ratio comes first.
import { fileURLToPath } from 'node:url';
import { startEngine } from '../../scripts/engines.ts';
import { cellsOf, costsOf } from '../costs/compare.mjs';
import { canMeasure, withServers } from '../costs/systems.mjs';
import { micros } from '../figures.mjs';
import { startRedis, startReplicatedRedis } from '../peers/redis.mjs';
import { askAll, clusterEnv, engineEnv, Processes, until } from '../processes.mjs';
import { systemMicros } from '../processor-time.mjs';
import { CALLS } from './calls.mjs';

const path = (file) => fileURLToPath(new URL(file, import.meta.url));

async function startPostgres(servers) {
  const { child, url } = await startEngine('postgres');
  servers.push(child);
  return url;
}

/** A mesh keeps its data on three nodes, so it is compared with a Redis that has two replicas. `plain` is the place of the title. */
const BACKENDS = [
  { name: 'PostgreSQL', plain: 0, file: 'plain-postgres.mjs', open: startPostgres, isEngine: true },
  { name: 'Redis', plain: 1, file: 'plain-redis.mjs', open: startRedis, isEngine: true },
  {
    name: 'mesh',
    plain: 1,
    file: 'plain-redis.mjs',
    open: startReplicatedRedis,
    env: { BENCH_REPLICAS: '2' },
  },
];

/** The burst comes first, because it compiles the code sooner. */
const LOADS = {
  burst: { lanes: 64, count: 256, bytes: 100 },
  alone: { lanes: 1, count: 50, bytes: 100 },
  'burst, 8 kB': { lanes: 64, count: 128, bytes: 8_000 },
  'alone, 8 kB': { lanes: 1, count: 30, bytes: 8_000 },
};
const COLUMNS = ['alone', 'burst', 'alone, 8 kB', 'burst, 8 kB'];
const START = 'start of a process';

export async function benchWaits(options, row) {
  if (!canMeasure()) return;
  const lines = [];
  for (const backend of BACKENDS) lines.push(...(await measureBackend(backend, options)));
  const cells = lines.flatMap(({ what, backend, loads }) =>
    Object.entries(loads).map(([load, cell]) => ({ ...cell, what: `${what}, ${backend}, ${load}` })),
  );
  // The page has one row for all loads of a call.
  for (const { what, ...cell } of cells.sort((one, other) => other.ratio - one.ratio))
    row(what, { ...cell, isNoisy: true });
  if (!options.write) return;
  const worstOf = ({ loads }) => Math.max(...Object.values(loads).map(({ ratio }) => ratio));
  for (const { what, backend, title, loads } of lines.sort((one, other) => worstOf(other) - worstOf(one))) {
    const ratios = COLUMNS.map((load) => [load, loads[load]?.ratio.toFixed(1) ?? '']);
    row(what, {
      heading: 'call',
      columns: { backend, 'compared with': title, ...Object.fromEntries(ratios) },
    });
  }
}

async function measureBackend(backend, options) {
  const isChosen = (what, load) => options.only.test(`${what}, ${backend.name}, ${load}`);
  const chosen = Object.entries(CALLS)
    .map(([call, about]) => ({
      call,
      ...about,
      loads: listLoads(about).filter(([load]) => isChosen(about.what, load)),
    }))
    .filter(({ loads }) => loads.length > 0);
  if (chosen.length === 0 && !isChosen(START, 'alone')) return [];
  return Processes.using(async (processes) => {
    const systems = [await startPlain(processes, backend)];
    for (const { program } of options.builds)
      systems.push(await startCluster(processes, backend, program(path('node.mjs'))));
    const starts = systems.map(({ startMicros }) => [{ cpu: startMicros }]);
    const atStart = { costOf: ([{ cpu }]) => cpu, show: ([{ cpu }]) => micros(cpu) };
    const title = 'Nest with the plain clients';
    const lines = [
      { what: START, backend: backend.name, title, loads: { alone: cellsOf(title, starts, atStart) } },
    ];
    for (const each of chosen) {
      for (const cluster of systems.slice(1)) cluster.nodes = await placeLeaderLast(cluster.nodes);
      lines.push(await measureCall(systems, backend, each, options));
    }
    return lines;
  });
}

function listLoads({ hasValue, isBulk, isRare, isBurstOnly }) {
  if (isRare) return [['alone', { ...LOADS.alone, count: 10 }]];
  if (isBulk) return [['alone', { ...LOADS.alone, count: 1 }]];
  if (isBurstOnly) return [['burst', { ...LOADS.burst, count: 4_000 }]];
  return Object.entries(LOADS).filter(([, { bytes }]) => hasValue || bytes === LOADS.alone.bytes);
}

async function measureCall(all, backend, { call, what, plain, loads, settleMs }, options) {
  const systems = all.filter(({ nodes }) => nodes[0].hello.calls.includes(call));
  const line = { what, backend: backend.name, title: plain[backend.plain], loads: {} };
  for (const [at, [name, load]] of loads.entries()) {
    const ask = (act) => (system) => system.nodes[0].ask(act, { call, ...load });
    const method = {
      ...options,
      settleMs,
      warmUpRounds: at === 0 && !settleMs ? (options.quick ? 2 : 6) : 1,
      windows: options.quick ? 1 : 3,
      prepare: ask('prepare'),
    };
    const cells = cellsOf(line.title, await costsOf(systems, method, ask('call')));
    const beside = all
      .slice(2)
      .map((system) => cells.beside[systems.indexOf(system) - 2] ?? { figure: 'lacks the call' });
    line.loads[name] = { ...cells, beside };
    for (const system of systems) await ask('finish')(system);
  }
  return line;
}

async function startPlain(processes, { open, file, env }) {
  const system = await withServers(processes, open, async (url) => {
    const nodes = [];
    // One after another, because the first creates the tables.
    while (nodes.length < 3) nodes.push(await processes.start(path(file), { ...env, BENCH_SERVER: url }));
    return nodes;
  });
  return introduceNodes(system);
}

async function startCluster(processes, { open, isEngine }, file) {
  const startNodes = (env) => Promise.all([1, 2, 3].map(() => processes.start(file, env)));
  const { nodes, servers } = isEngine
    ? await withServers(processes, open, (url) => startNodes(engineEnv(url)))
    : { nodes: await startNodes(clusterEnv(3)) };
  return introduceNodes({ servers, nodes: await placeLeaderLast(nodes) });
}

/** Most calls of an application come from other nodes than the leader. On a busy machine, the leader may change during a run. */
async function placeLeaderLast(nodes) {
  let leader;
  await until(
    async () =>
      (await askAll(nodes, 'isReady')).every(Boolean) &&
      (leader = (await askAll(nodes, 'isLeader')).indexOf(true)) >= 0,
    undefined,
    250,
  );
  return [...nodes.toSpliced(leader, 1), nodes[leader]];
}

async function introduceNodes(system) {
  const { nodes } = system;
  const startMicros = systemMicros({ nodes }) / nodes.length;
  for (const node of nodes)
    await node.ask(
      'meet',
      nodes.filter((each) => each !== node).map(({ hello }) => hello),
    );
  return { ...system, startMicros };
}
