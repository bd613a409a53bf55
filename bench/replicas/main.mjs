// What a cluster costs its engine at 3, 10 and 100 nodes. One follower has a process of its own, and the others share two.
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { startEngine } from '../../scripts/engines.ts';
import { cellsOf, costsOf } from '../costs/compare.mjs';
import { median } from '../figures.mjs';
import { callLoad } from '../load.mjs';
import { installPackages } from '../peers/install.mjs';
import { engineEnv, Processes, until } from '../processes.mjs';

const NODE = fileURLToPath(new URL('node.mjs', import.meta.url));
const REDLOCK = fileURLToPath(new URL('redlock.mjs', import.meta.url));
const SIZES = [3, 10, 100];
/** A multiple of the intervals of all idle requests. */
const WINDOW_MS = 20_000;
/** Enough calls to outweigh the idle requests. */
const CALLS = 1_000;
/** Calls in a second times nodes. Overloaded nodes would send fewer idle requests than are subtracted. */
const DELIVERIES = 5_000;
const ONCE = { lanes: 1, count: 1 };
/** Titles, the work, and the aims for the requests of all nodes. */
const WORK = [
  ['a `set`', ([host], load) => host.ask('set', load), 3],
  ['a free lock', ([host], load) => host.ask('lock', load), 4],
  ['a lock that changes nodes', (hosts, load) => callLoad((at) => hosts[at % 2].ask('lock', ONCE), load), 4],
  ['a broadcast', ([host], load) => host.ask('publish', load)],
];

export async function benchReplicas(options, row) {
  for (const engine of ['redis', 'postgres']) {
    const server = await startEngine(engine).catch((error) => console.log(`not measured: ${error.message}`));
    if (server === undefined) continue;
    const own = (what, cells) => row(`${engine}: ${what}`, cells);
    if (options.only.test(`${engine} nodes`))
      await Processes.using((processes) => measureSizes(processes, server, options, own));
    if (engine === 'redis' && options.only.test('redlock') && installPackages())
      await Processes.using((processes) => compareLocks(processes, server, options, own));
  }
}

/** Returns the processes, and a function that adds nodes up to a size. */
async function startHosts(processes, { url }) {
  const env = engineEnv(url);
  const hosts = await Promise.all([0, 1, 2].map(() => processes.start(NODE, env)));
  let count = 1;
  await hosts[0].ask('addNode', { name: 'follower', leadership: { candidate: false } });
  const growTo = async (size) => {
    for (; count < size; count++) await hosts[1 + (count % 2)].ask('addNode', { name: `node-${count}` });
    for (const host of hosts) await until(() => host.ask('sees', size));
    await hosts[0].ask('lock', ONCE);
  };
  return { hosts, growTo };
}

async function measureSizes(processes, server, { quick }, row) {
  const { hosts, growTo } = await startHosts(processes, server);
  const results = [];
  for (const size of SIZES) {
    await growTo(size);
    // New nodes still compile code and compare clocks.
    await pause(WINDOW_MS / 2);
    const windows = [];
    for (let window = 0; window < (quick ? 1 : 3); window++)
      windows.push(await costOf(hosts, () => pause(WINDOW_MS)));
    const rateOf = (field) => median(windows.map((window) => window[field] / window.seconds));
    const beyondIdle = async (work) => {
      const { requests, seconds } = await costOf(hosts, () => work().then(() => pause(200)));
      return requests - rateOf('requests') * seconds;
    };
    const result = { idle: rateOf('requests') / size, cpu: rateOf('micros') / 1_000 };
    const load = { lanes: 1, count: CALLS, perSecond: DELIVERIES / size };
    // The idle requests vary too much for a second decimal.
    for (const [title, work] of WORK)
      result[title] = Number(((await beyondIdle(() => work(hosts, load))) / CALLS).toFixed(1));
    result.update = (await beyondIdle(() => Promise.all(hosts.map((host) => host.ask('update'))))) / size;
    results.push(result);
  }
  const figureOf = (field) => results.map((result) => result[field].toFixed(1)).join(' / ');
  const growthOf = (field) => ({
    figure: figureOf(field),
    baseline: '100 nodes with 10',
    ratio: results[2][field] / results[1][field],
  });
  row('idle requests/s of a node', { ...growthOf('idle'), atMost: 1.5 });
  row('idle processor ms/s of a node', { ...growthOf('cpu'), atMost: 1.5, isNoisy: true });
  for (const [title, , atMost] of WORK)
    row(`requests for ${String(title)}`, {
      figure: figureOf(title),
      baseline: 'one request',
      ratio: Math.max(...results.map((result) => result[title])),
      atMost,
    });
  row('requests for a contended `update`', growthOf('update'));
}

/** The requests of all nodes, and the processor time of the follower. */
async function costOf(hosts, work) {
  const read = async () => ({
    requests: (await Promise.all(hosts.map((host) => host.ask('requests')))).reduce(
      (sum, each) => sum + each,
    ),
    micros: await hosts[0].ask('cpuMicros'),
    seconds: performance.now() / 1_000,
  });
  const before = await read();
  await work();
  return Object.fromEntries(
    Object.entries(await read()).map(([field, value]) => [field, value - before[field]]),
  );
}

async function compareLocks(processes, server, options, row) {
  const { hosts, growTo } = await startHosts(processes, server);
  await growTo(3);
  const redlock = await processes.start(REDLOCK, { CLUSTER_ENGINE: server.url });
  const systems = [[redlock], hosts].map((nodes) => ({ nodes, servers: [server.child] }));
  for (const lanes of [1, 64]) {
    const rounds = await costsOf(systems, options, ({ nodes }) =>
      nodes[0].ask('lock', { lanes, count: 1_000 }),
    );
    row(`a free lock, ${lanes} in flight`, { ...cellsOf('redlock', rounds), atMost: 2 });
  }
}
