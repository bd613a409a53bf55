// What the requests of an application cost on three nodes: with the cluster, and with Redis and its usual adapters.
import { once } from 'node:events';
import { connect } from 'node:net';
import { fileURLToPath } from 'node:url';
import { io } from 'socket.io-client';
import { callLoad } from '../load.mjs';
import { startRedis } from '../peers/redis.mjs';
import { Processes, until } from '../processes.mjs';
import { cellsOf, costsOf, P99 } from './compare.mjs';
import { canMeasure, withServers } from './systems.mjs';

const NODE = fileURLToPath(new URL('application-node.mjs', import.meta.url));
const COUNT = 1_000;
const CONNECTIONS = 16;
const CLIENTS = 500;
const ANSWER_MS = 30_000;

let strangers = 0;
const regular = (at) => `client-${at % CLIENTS}`;
const stranger = () => `stranger-${strangers++}`;

const MEASURES = [
  { what: 'HTTP request', title: 'without the module', work: requests('/plain'), hasP99: true },
  { what: 'request with a cache hit', title: '@keyv/redis', work: requests('/cached'), atMost: 0.8 },
  { what: 'throttled request', title: 'Redis storage', work: requests('/throttled'), atMost: 0.8 },
  {
    what: 'throttled request, clients use all nodes',
    title: 'Redis storage',
    work: requests('/throttled', regular, 3),
  },
  { what: 'socket.io broadcast', title: 'Redis adapter', work: broadcasts, atMost: 0.8 },
  { what: 'request with a cache miss', title: '@keyv/redis', work: requests('/cached', stranger) },
];

export async function benchApplication(options, row) {
  if (!canMeasure()) return;
  await Processes.using(async (processes) => {
    const systems = [
      await withServers(processes, startRedis, (url) =>
        Promise.all([1, 2, 3].map(() => processes.start(NODE, { BENCH_SERVER: url }))),
      ),
    ];
    for (const { program } of options.builds)
      systems.push({ nodes: await processes.cluster(3, {}, program(NODE)) });
    for (const { what, title, work, atMost, hasP99 } of MEASURES) {
      if (!options.only.test(what)) continue;
      const rounds = await costsOf(systems, options, work);
      row(what, { ...cellsOf(title, rounds), atMost });
      if (hasP99) row(`${what}, time within which 99 % are answered`, cellsOf(title, rounds, P99));
    }
  });
}

/** On bare sockets, because Node's HTTP client would take as much of the cores as the server. */
function requests(path, clientOf = regular, askedNodes = 1) {
  return async ({ nodes }) => {
    const sockets = Array.from({ length: CONNECTIONS }, (_, lane) => {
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
        ...(await callLoad(request, { count: COUNT, lanes: CONNECTIONS })),
        count: COUNT + CONNECTIONS,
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
