// What the requests of an application cost on three nodes: with the cluster, and with Redis and its usual adapters.
import { once } from 'node:events';
import { connect } from 'node:net';
import { fileURLToPath } from 'node:url';
import { io } from 'socket.io-client';
import { startEngine } from '../../scripts/engines.ts';
import { callLoad } from '../load.mjs';
import { startRedis } from '../peers/redis.mjs';
import { askAll, engineEnv, Processes, until } from '../processes.mjs';
import { cellsOf, costsOf, P99, ratioTextOf } from './compare.mjs';
import { canMeasure, withServers } from './systems.mjs';

const NODE = fileURLToPath(new URL('application-node.mjs', import.meta.url));
const COUNT = 1_000;
const CONNECTIONS = 16;
const CLIENTS = 500;
const ANSWER_MS = 30_000;

let strangers = 0;
const regular = (at) => `client-${at % CLIENTS}`;
const stranger = () => `stranger-${strangers++}`;

/** The throttler may write a count 100 ms after its request, and that write counts as well. */
const THROTTLED = { title: 'Redis storage', settleMs: 120 };
const CACHED = { title: '@keyv/redis' };
const ONE = { lanes: 1 };
/** The row before has run the same code. */
const WARM = { warmUpRounds: 3 };

const MEASURES = [
  { what: 'HTTP request', title: 'without the module', work: requests('/plain'), hasP99: true },
  { what: 'cache hit', ...CACHED, work: requests('/cached'), atMost: 1.05 },
  { what: 'cache hit, one connection', ...CACHED, ...WARM, work: requests('/cached', ONE), atMost: 0.9 },
  { what: 'cache hit, beside the floor', title: 'a `Map`', work: requests('/cached'), isFloor: true },
  { what: 'throttled request', ...THROTTLED, work: requests('/throttled') },
  { what: 'throttled request, one connection', ...THROTTLED, ...WARM, work: requests('/throttled', ONE) },
  { what: 'throttled request, `exact: false`', ...THROTTLED, work: requests('/inexact'), atMost: 1 },
  {
    what: 'throttled request, `exact: false`, one connection',
    ...THROTTLED,
    ...WARM,
    work: requests('/inexact', ONE),
    atMost: 1,
  },
  {
    what: 'throttled request, clients use all nodes',
    ...THROTTLED,
    work: requests('/throttled', { askedNodes: 3 }),
  },
  { what: 'socket.io broadcast', title: 'Redis adapter', work: broadcasts, atMost: 0.8 },
  { what: 'cache miss', ...CACHED, work: requests('/cached', { clientOf: stranger }), atMost: 1.2 },
  {
    what: 'cache miss, one connection',
    ...CACHED,
    ...WARM,
    work: requests('/cached', { ...ONE, clientOf: stranger }),
  },
  {
    what: 'throttled request near its limit, one connection',
    ...THROTTLED,
    ...WARM,
    work: requests('/strict', { ...ONE, clientOf: stranger }),
  },
];

const ON_EACH_BACKEND = [
  'cache hit',
  'cache hit, one connection',
  'cache miss',
  'cache miss, one connection',
  'throttled request',
  'throttled request, one connection',
  'throttled request, clients use all nodes',
  'throttled request, `exact: false`',
  'socket.io broadcast',
];

export async function benchApplication(options, row) {
  if (!canMeasure()) return;
  await Processes.using(async (processes) => {
    const systems = [await startUsualAdapters(processes)];
    for (const { program } of options.builds)
      systems.push({ nodes: await processes.cluster(3, {}, program(NODE)) });
    for (const { what, title, work, atMost, hasP99, isFloor, ...method } of MEASURES) {
      if (!options.only.test(what)) continue;
      const theirs = isFloor
        ? { nodes: [await processes.start(NODE, { BENCH_SERVER: 'none' })] }
        : systems[0];
      const rounds = await costsOf(systems.with(0, theirs), { ...options, ...method }, work);
      row(what, { ...cellsOf(title, rounds), atMost });
      if (hasP99) row(`${what}, time within which 99 % are answered`, cellsOf(title, rounds, P99));
    }
  });
}

/**
 * The main requests on each backend, as ratios to the usual adapters for Redis. It prints no times, because those of two rows come from
 * different minutes, and would seem comparable.
 */
export async function benchRequests(options, row) {
  if (!canMeasure()) return;
  await Processes.using(async (processes) => {
    const theirs = await startUsualAdapters(processes);
    const backends = {};
    // The page shows only the current build.
    for (const [at, { name, program }] of options.builds.slice(0, options.write ? 1 : undefined).entries()) {
      const [build, file] = [at === 0 ? '' : ` of ${name}`, program(NODE)];
      backends[`PostgreSQL${build}`] = await startOnEngine(processes, 'postgres', file);
      backends[`Redis${build}`] = await startOnEngine(processes, 'redis', file);
      backends[`mesh${build}`] = { nodes: await processes.cluster(3, {}, file) };
    }
    for (const { what, work, title, settleMs } of MEASURES) {
      if (!ON_EACH_BACKEND.includes(what) || !options.only.test(what)) continue;
      const method = { ...options, settleMs, ...(options.quick && WARM) };
      const [baseline, ...rounds] = await costsOf([theirs, ...Object.values(backends)], method, work);
      const ratios = Object.keys(backends).map((name, at) => [name, ratioTextOf(rounds[at], baseline)]);
      row(what, { heading: 'work', columns: { 'compared with': title, ...Object.fromEntries(ratios) } });
    }
  });
}

function startUsualAdapters(processes) {
  return withServers(processes, startRedis, (url) =>
    Promise.all([1, 2, 3].map(() => processes.start(NODE, { BENCH_SERVER: url }))),
  );
}

async function startOnEngine(processes, engine, file) {
  const { child, url } = await startEngine(engine);
  processes.servers.push(child);
  const env = engineEnv(url);
  const nodes = await Promise.all([1, 2, 3].map(() => processes.start(file, env)));
  await until(async () => (await askAll(nodes, 'state')).every(({ ready, up }) => ready && up === 3));
  return { nodes, servers: [child] };
}

/** On bare sockets, because Node's HTTP client would take as much of the cores as the server. */
export function requests(
  path,
  { clientOf = regular, askedNodes = 1, lanes = CONNECTIONS, count = COUNT } = {},
) {
  return async ({ nodes }) => {
    const sockets = Array.from({ length: lanes }, (_, lane) => {
      const socket = connect(nodes[lane % askedNodes].hello.port, '127.0.0.1');
      return socket.setTimeout(ANSWER_MS, () => socket.destroy(new Error(`no answer to ${path}`)));
    });
    const request = async (at, lane) => {
      sockets[lane].write(`GET ${path} HTTP/1.1\r\nhost: bench\r\nclient: ${clientOf(at)}\r\n\r\n`);
      let answer = '';
      while (!answer.endsWith('}')) answer += await once(sockets[lane], 'data');
      if (!answer.startsWith('HTTP/1.1 200')) throw new Error(`${path}: ${answer}`);
    };
    try {
      // The first request of a connection would decide the slowest 1 %.
      await Promise.all(sockets.map((_, lane) => request(lane, lane)));
      return {
        ...(await callLoad(request, { count, lanes })),
        count: count + lanes,
      };
    } finally {
      for (const socket of sockets) socket.destroy();
    }
  };
}

/** Each node has one client, which must get every broadcast. */
async function broadcasts(system) {
  const { nodes } = system;
  // They stay connected until their servers end, because a handshake costs as much as many broadcasts.
  system.clients ??= nodes.map(({ hello }) =>
    io(`http://127.0.0.1:${hello.port}`, { transports: ['websocket'], reconnection: false }),
  );
  await until(() => system.clients.every(({ connected }) => connected));
  let heard = 0;
  for (const client of system.clients) client.off('order').on('order', () => heard++);
  const begin = performance.now();
  await nodes[0].ask('broadcast', { count: COUNT });
  await until(() => heard === COUNT * nodes.length);
  return { count: COUNT, perSecond: (COUNT * 1_000) / (performance.now() - begin) };
}
