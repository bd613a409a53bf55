// What calls of the store, locks and messages cost, beside the same calls to Redis, and beside bare clients and sockets.
import { fileURLToPath } from 'node:url';
import { startEngine } from '../../scripts/engines.ts';
import { startMessengers } from '../messages/main.mjs';
import { startRedis, startReplicatedRedis } from '../peers/redis.mjs';
import { askAll, clusterEnv, engineEnv, Processes, STORE, until } from '../processes.mjs';
import { cellsOf, costsOf } from './compare.mjs';
import { canMeasure, withServers } from './systems.mjs';

const path = (file) => fileURLToPath(new URL(file, import.meta.url));

/**
 * Each group has its own processes, so the heap of one does not slow down the next. The page leaves out a row with `isNoisy`, because it
 * differs from another one by less than two runs do.
 */
const GROUPS = [
  {
    title: 'Redis, two replicas',
    theirs: redis(startReplicatedRedis, '../store/peer.mjs', 3),
    ours: cluster,
    measures: [
      { what: 'write of 100 bytes', count: 15_000, atMost: 0.5 },
      { what: 'write of an object', count: 10_000, isObject: true, isNoisy: true },
      { what: 'read of an object', act: 'get', count: 20_000 },
      { what: 'write of 100 bytes, on all nodes', count: 5_000, callers: 3, isNoisy: true },
      { what: 'write of 100 bytes, one at a time', count: 1_000, lanes: 1 },
      { what: 'write of 16 KiB', count: 1_000, bytes: 16_384, atMost: 1 },
    ],
  },
  {
    title: 'Redis, two replicas',
    theirs: redis(startReplicatedRedis, '../coordination/peer.mjs', 2, { BENCH_REPLICAS: '2' }),
    ours: cluster,
    measures: [
      { what: 'conditional write', act: 'writeIf', count: 10_000, atMost: 1 },
      { what: 'lock and release', act: 'lock', count: 5_000, atMost: 1 },
      { what: 'lock around a function, one at a time', act: 'runLocked', count: 500, lanes: 1 },
      { what: 'lock that another node held last', act: 'runLocked', count: 2_000, takesTurns: true },
    ],
  },
  {
    title: 'bare TLS sockets',
    theirs: async (processes) => ({ nodes: await processes.bareNodes(3) }),
    ours: cluster,
    measures: [{ what: 'write, one at a time, beside the floor', count: 1_000, lanes: 1, isNoisy: true }],
  },
  {
    title: 'Redis pub/sub',
    theirs: (processes) =>
      withServers(processes, startRedis, (url) => startMessengers(processes, 'redis', { BENCH_SERVER: url })),
    ours: messengers,
    measures: [{ what: 'message to two other nodes', act: 'publish', count: 20_000 }],
  },
  {
    title: 'a bare TLS socket',
    theirs: async (processes) => ({ nodes: await processes.bareNodes(2), act: 'write' }),
    ours: messengers,
    measures: [{ what: 'message with an answer, one at a time', act: 'request', count: 1_500, lanes: 1 }],
  },
  {
    title: 'SET that three clients hear',
    theirs: redis(startRedis, '../engines/client.mjs', 3, { BENCH_NOTIFIES: '1' }),
    ours: engine,
    measures: [{ what: 'write to the Redis engine, one at a time', count: 1_500, lanes: 1, atMost: 2 }],
  },
  {
    title: 'upsert that three clients hear',
    theirs: (processes) =>
      withPostgres(processes, async (env) => {
        const clients = [];
        // One after another, because the first creates the table.
        while (clients.length < 3)
          clients.push(await processes.start(path('../engines/client.mjs'), { ...env, BENCH_NOTIFIES: '1' }));
        return clients;
      }),
    ours: (processes, program) => withPostgres(processes, (env) => startOnEngine(processes, program, env)),
    measures: [
      { what: 'write to the PostgreSQL engine', count: 2_000 },
      { what: 'write to the PostgreSQL engine, one at a time', count: 200, lanes: 1 },
    ],
  },
];

export async function benchCalls(options, row) {
  if (!canMeasure()) return;
  for (const { title, theirs, ours, measures } of GROUPS) {
    const chosen = measures.filter(({ what }) => options.only.test(what));
    if (chosen.length === 0) continue;
    await Processes.using(async (processes) => {
      const systems = [await theirs(processes)];
      for (const { program } of options.builds) systems.push(await ours(processes, program));
      for (const { what, atMost, isNoisy, ...load } of chosen) {
        const rounds = await costsOf(systems, options, ({ nodes, act = load.act }) =>
          (load.takesTurns ? callInTurns : call)(nodes, { ...load, act }),
        );
        row(what, { ...cellsOf(title, rounds), atMost, isNoisy });
      }
    });
  }
}

async function call(nodes, { act = 'write', callers = 1, ...load }) {
  const results = await Promise.all(
    nodes.slice(0, callers).map((node, at) => node.ask(act, { lanes: 64, prefix: `key${at}-`, ...load })),
  );
  return {
    count: callers * load.count,
    perSecond: callers * Math.min(...results.map(({ perSecond }) => perSecond)),
  };
}

/** Two nodes use the same keys, one node after the other. */
async function callInTurns([one, other], load) {
  const same = { ...load, firstKey: 0 };
  const [first, second] = [await call([one], same), await call([other], same)];
  return { count: first.count + second.count, perSecond: 2 / (1 / first.perSecond + 1 / second.perSecond) };
}

async function messengers(processes, program) {
  return { nodes: await startMessengers(processes, 'cluster', clusterEnv(3), program) };
}

/** The leader is last, because most calls of an application come from other nodes. */
async function cluster(processes, program) {
  const nodes = await processes.cluster(3, {}, program(STORE));
  let leader;
  await until(async () => {
    leader = (await Promise.all(nodes.map((node) => node.ask('isLeader')))).indexOf(true);
    return leader >= 0;
  });
  return { nodes: [...nodes.toSpliced(leader, 1), nodes[leader]] };
}

function engine(processes, program) {
  return withServers(processes, startRedis, (url) => startOnEngine(processes, program, engineEnv(url)));
}

/** @type {(processes: Processes, start: (env: object) => Promise<object[]>) => Promise<object>} */
async function withPostgres(processes, start) {
  const { child, url } = await startEngine('postgres');
  processes.servers.push(child);
  return { servers: [child], nodes: await start(engineEnv(url)) };
}

/** @type {(processes: Processes, program: (file: string) => string, env: object) => Promise<object[]>} */
async function startOnEngine(processes, program, env) {
  const nodes = await Promise.all([1, 2, 3].map(() => processes.start(program(STORE), env)));
  await until(async () => (await askAll(nodes, 'state')).every(({ ready, up }) => ready && up === 3));
  return nodes;
}

function redis(open, file, clients = 1, env = {}) {
  return (processes) =>
    withServers(processes, open, (url) =>
      Promise.all(
        Array.from({ length: clients }, () =>
          processes.start(path(file), {
            ...env,
            BENCH_SYSTEM: 'redis',
            BENCH_SERVER: url,
            CLUSTER_ENGINE: url,
          }),
        ),
      ),
    );
}
