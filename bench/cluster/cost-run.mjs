// One measurement of costs.mjs, printed as JSON. It is a program, so that it can have a network, and its counters, for itself.
import { readFileSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { median } from '../figures.mjs';
import { askAll, clusterEnv, IDLE_FLAGS, Processes } from '../processes.mjs';
import { cpuMs, loopbackBytes } from './group.mjs';

const NODE = fileURLToPath(new URL('cost-node.mjs', import.meta.url));
const FLOOR = fileURLToPath(new URL('floor-node.mjs', import.meta.url));
const FORM_MS = 120_000;
/** Time for the messages of the start to end. */
const SETTLE_MS = 20_000;
const WINDOWS = 5;

const sum = (numbers) => numbers.reduce((all, one) => all + one, 0);
const dials = () =>
  Number(
    readFileSync('/proc/net/snmp', 'utf8')
      .match(/^Tcp: .*/gm)[1]
      .split(' ')[5],
  );

function loaded(processes, size) {
  const start = (_, at) =>
    processes.start(NODE, { CLUSTER_SIZE: `${size}`, CLUSTER_NODE_NAME: `n${at}@bench` });
  return Promise.all(Array.from({ length: size }, start));
}

async function form(nodes) {
  if ((await askAll(nodes, 'form', FORM_MS)).includes(false))
    throw new Error(`${nodes.length} nodes were not in sync within ${FORM_MS} ms`);
}

/** What each node uses during the work, divided by `units`. */
async function costOf(nodes, units, work) {
  const read = () => ({
    ms: sum(nodes.map(({ child }) => cpuMs(child.pid))),
    bytes: loopbackBytes(),
    dials: dials(),
  });
  const before = read();
  await work();
  return Object.fromEntries(
    Object.entries(read()).map(([name, after]) => [name, (after - before[name]) / nodes.length / units]),
  );
}

async function perSecond(nodes, seconds) {
  await pause(SETTLE_MS);
  const windows = [];
  while (windows.length < WINDOWS) windows.push(await costOf(nodes, seconds, () => pause(seconds * 1_000)));
  return { ms: median(windows.map(({ ms }) => ms)), bytes: median(windows.map(({ bytes }) => bytes)) };
}

const MEASUREMENTS = {
  async formation(processes, size) {
    const nodes = await loaded(processes, size);
    let formed;
    const cost = await costOf(nodes, 1, async () => (formed = await askAll(nodes, 'form', FORM_MS)));
    if (formed.includes(false)) return { failure: `not in sync within ${FORM_MS / 1_000} s` };
    // Each pair of nodes has two links.
    return { ...cost, dialsPerLink: cost.dials / (size - 1), downs: sum(await askAll(nodes, 'downs')) };
  },
  async idle(processes, seconds) {
    const nodes = await loaded(processes, 3);
    await form(nodes);
    return perSecond(nodes, seconds);
  },
  async floor(processes, seconds) {
    const leader = await processes.start(FLOOR);
    const follower = () => processes.start(FLOOR, { BENCH_LEADER: `${leader.hello.port}` });
    return perSecond([leader, await follower(), await follower()], seconds);
  },
  /** Two single nodes take turns. Only one of them runs leader work. */
  async awaits(processes, rounds) {
    const nodes = await Promise.all([0, 1].map(() => processes.start(NODE, clusterEnv(1))));
    await form(nodes);
    await nodes[1].ask('lead');
    const inTurns = async () => {
      const [without, after] = [[], []];
      while (after.length < rounds) {
        without.push(await nodes[0].ask('awaitNanos'));
        after.push(await nodes[1].ask('awaitNanos'));
      }
      return { without, after };
    };
    const working = await inTurns();
    await nodes[1].ask('endWork');
    await askAll(nodes, 'collect');
    const collected = await inTurns();
    await nodes[1].ask('lock');
    const locked = await inTurns();
    await nodes[1].ask('endWork');
    await askAll(nodes, 'collect');
    return { working, collected, locked, released: await inTurns() };
  },
};

const [name, amount] = process.argv.slice(2);
const flags = name === 'idle' || name === 'floor' ? IDLE_FLAGS : [];
console.log(
  JSON.stringify(await Processes.using((processes) => MEASUREMENTS[name](processes, Number(amount)), flags)),
);
