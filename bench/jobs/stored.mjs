// The heap and the start of a node whose engine holds a million schedules, beside a node whose engine holds none.
import { startEngine } from '../../scripts/engines.ts';
import { canMeasure } from '../costs/systems.mjs';
import { median, ms } from '../figures.mjs';
import { Processes, until } from '../processes.mjs';
import { ratioOf } from '../turns.mjs';
import { indexedEnv, NODE } from './main.mjs';

const ENGINES = { PostgreSQL: 'postgres', Redis: 'redis' };
const ROUNDS = 5;
const DAY_MS = 24 * 3_600_000;
const megabytes = (figure) => `${Math.round(figure)} MB`;
const MEASURES = [
  { what: 'heap of the leader', field: 'leaderMb', show: megabytes, atMost: 1.2 },
  { what: 'heap of a new node', field: 'heapMb', show: megabytes, atMost: 1.2 },
  { what: 'start of a new node', field: 'startMs', show: ms, atMost: 1.3 },
];

export async function benchStored({ only, quick }, row) {
  if (!canMeasure()) return;
  const engines = Object.entries(ENGINES).filter(([title]) => only.test(title));
  await Processes.using(async (processes) => {
    // Making the schedules takes most of the time, and is not measured.
    const pairs = await Promise.all(
      engines.map(([, engine]) =>
        Promise.all([quick ? 100_000 : 1_000_000, 0].map((count) => startCluster(processes, engine, count))),
      ),
    );
    for (const [at, pair] of pairs.entries()) {
      const results = [[], []];
      for (let round = 0; round < ROUNDS; round++)
        for (const [index, cluster] of pair.entries()) results[index].push(await measureStart(cluster));
      for (const { what, field, show, atMost } of MEASURES) {
        const [full, empty] = results.map((rounds) => rounds.map((round) => round[field]));
        row(`${engines[at][0]}: ${what}`, {
          figure: show(median(full)),
          baseline: `no schedules: ${show(median(empty))}`,
          ...ratioOf(full, empty),
          atMost,
        });
      }
    }
  });
}

/** The leader has the handler. Another node makes the schedules, and then stops. */
async function startCluster(processes, engine, count) {
  const { child, url } = await startEngine(engine);
  processes.servers.push(child);
  const env = { ...indexedEnv(url), BENCH_SYSTEM: 'cluster' };
  const startNode = async (size = 2) => {
    const node = await processes.start(NODE, env);
    await until(() => node.ask('isReady', size));
    return node;
  };
  const leader = await startNode(1);
  const maker = await startNode();
  await maker.ask('addTimers', { count, dueAt: Date.now() + DAY_MS, lanes: 1_000 });
  await stopNode(maker);
  return { leader, startNode, count };
}

/** The start lasts from the launch of the process until the node is green, and has asked for a schedule. */
async function measureStart({ leader, startNode, count }) {
  const since = performance.now();
  const node = await startNode();
  if ((await node.ask('hasTimers')) !== count > 0)
    throw new Error(`a new node does not see ${count} schedules`);
  const startMs = performance.now() - since;
  const result = { startMs, heapMb: await node.ask('heapMb'), leaderMb: await leader.ask('heapMb') };
  await stopNode(node);
  return result;
}

async function stopNode(node) {
  await node.ask('close');
  node.child.kill('SIGKILL');
}
