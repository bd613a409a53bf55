// A node joins a cluster that has many keys. Also measures the memory and the idle cost of those keys.
import { setTimeout as pause } from 'node:timers/promises';
import { k, median } from '../figures.mjs';
import { joinRedis } from '../peers/redis.mjs';
import { cpuMicros, inSync, Processes, until } from '../processes.mjs';

const SIZES = [
  { count: 100_000, rounds: 5 },
  { count: 1_000_000, rounds: 3 },
];
const WRITES = { lanes: 4, perSecond: 1_000, ms: 3_000 };
const IDLE_SECONDS = 10;

export async function measureJoins({ quick, peers: withPeers }, row) {
  for (const size of quick ? SIZES.slice(0, 1) : SIZES)
    await Processes.using(async (processes) => {
      const { count } = size;
      const nodes = await processes.cluster(3);
      await fill(nodes, count, row);
      await idle(nodes, count, row);
      const ours = await joins(processes, nodes, size, row);
      const redis = withPeers && (await joinRedis(processes.servers, count));
      if (redis)
        row('  Redis, a new replica', {
          figure: `${Math.round(redis.ms)} ms`,
          baseline: `${Math.round(redis.bytes)} bytes per entry`,
          ratio: redis.ms / ours,
        });
    });
}

async function fill(nodes, count, row) {
  const empty = await nodes[0].ask('heap');
  await nodes[0].ask('fill', { count, prefix: 'join-' });
  await inSync(nodes);
  const bytes = (((await nodes[0].ask('heap')) - empty) * 1e6) / count;
  row(`heap per entry, ${k(count)} keys`, {
    figure: `${Math.round(bytes)} bytes`,
  });
}

async function idle([node], count, row) {
  // V8 collects garbage for some seconds after the last write.
  await pause(20_000);
  const costs = () => Promise.all([cpuMicros([node]), node.ask('bytes')]);
  const before = await costs();
  await pause(IDLE_SECONDS * 1_000);
  const [micros, bytes] = (await costs()).map((cost, index) => (cost - before[index]) / IDLE_SECONDS);
  row(`equal stores of ${k(count)} keys send`, {
    figure: `${Math.round(bytes)} bytes/s`,
    baseline: `idle: ${(micros / 1_000).toFixed(1)} ms CPU/s`,
  });
}

/** Returns the median time from the start of the application until it has the store, in milliseconds. */
async function joins(processes, nodes, { count, rounds }, row) {
  const bare = await processes.baseline();
  const results = [];
  for (let round = 0; round < rounds; round++) results.push(await join(processes, nodes, bare, count));
  const pauses = [0, 1, 2, 3].map((index) => Math.round(median(results.map((each) => each.pauses[index]))));
  const idlePause = pauses.pop();
  row(`join, ${k(count)} keys: longest pauses`, {
    figure: `${pauses.join(', ')} ms`,
    baseline: `idle process: ${idlePause} ms`,
  });
  const ms = median(results.map((each) => each.ms));
  row(`join, ${k(count)} keys, beside ${WRITES.perSecond} writes/s`, {
    figure: `${Math.round(ms)} ms, ${Math.round(median(results.map(({ cpuMs }) => cpuMs)))} ms CPU`,
  });
  return ms;
}

/** Replaces the last node. */
async function join(processes, nodes, bare, count) {
  const { child, env } = nodes.pop();
  child.kill('SIGKILL');
  await until(async () => (await nodes[0].ask('state')).up === 2);
  for (const node of [...nodes, bare]) await node.ask('pause');
  const writing = nodes[1].ask('write', WRITES);
  const joined = await processes.store('node-3', { watched: true, env });
  nodes.push(joined);
  const times = await joined.ask('join');
  const pauses = await Promise.all([...nodes, bare].map((node) => node.ask('pause')));
  const { size } = await joined.ask('state');
  if (size < count) throw new Error(`ready with ${size} of ${count} keys`);
  await writing;
  await inSync(nodes);
  return { ...times, pauses };
}
