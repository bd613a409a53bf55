import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { WebSocketGateway, WebSocketServer } from '@nestjs/websockets';
import { createAdapter } from '@socket.io/redis-adapter';
import { Redis } from 'ioredis';
import { Server, type Namespace } from 'socket.io';
import { io } from 'socket.io-client';
import { until } from '../../support/until.js';
import { callOne, compareSteps, mapPair, SEEDS, VALUES, type Pair, type Setup } from './comparison.js';

const ROOMS = ['lobby', 'user:7', 'a#b*', 'ż 🍵', 7 as never];
const EMITTED = [...VALUES, undefined, new Date(7), { file: Buffer.from('bytes') }, new Uint8Array([1, 2])];
const ANSWER_MS = 30_000;

@WebSocketGateway()
export class Gateway {
  @WebSocketServer() readonly server!: Server;
}

interface Side {
  readonly nodes: Pair<Namespace>;
  /** The events of each client. */
  readonly heard: unknown[][];
}

const sortAsJson = (items: readonly unknown[]): string[] => items.map((item) => JSON.stringify(item)).sort();

export function compareSocketAdapters(setup: Setup): void {
  // socket.io keeps the timer of an acknowledged event until its timeout, which would keep Jest from ending.
  beforeEach(() => {
    const timers = jest.spyOn(globalThis, 'setTimeout');
    setup.scope.defer(() => {
      for (const { value } of timers.mock.results) (value as NodeJS.Timeout).unref();
      timers.mockRestore();
    });
  });

  async function startOriginal(): Promise<Server> {
    const clients = mapPair([setup.url, setup.url], (url) => new Redis(url));
    const http = createServer().listen(0, '127.0.0.1');
    const server = new Server(http, { adapter: createAdapter(...clients) });
    setup.scope.defer(() => server.close().then(() => Promise.all(clients.map((client) => client.quit()))));
    await once(http, 'listening');
    return server;
  }

  async function connectClients(servers: Pair<Server>, name: string): Promise<Side> {
    const nodes = mapPair(servers, (server) => server.of(name));
    for (const node of nodes) {
      node.on('connection', (socket) => void socket.join(ROOMS[Number(socket.handshake.auth['number'])]!));
      node.on('echo', (value: unknown, answer: (value: unknown) => void) => answer(value));
    }
    const heard = [...servers, ...servers].map(({ httpServer }, number) => {
      const url = `http://127.0.0.1:${(httpServer.address() as AddressInfo).port}${name}`;
      const events: unknown[] = [];
      setup.scope
        .own(io(url, { transports: ['websocket'], forceNew: true, auth: { number } }))
        .on('news', (...values: unknown[]) => events.push(values))
        .on('question', (value: unknown, answer: (value: unknown) => void) => answer({ number, value }));
      return events;
    });
    for (const node of nodes)
      await until('it finds all clients', async () => (await node.fetchSockets()).length === 4);
    return { nodes, heard };
  }

  const openSides = async (name: string): Promise<Pair<Side>> => [
    await connectClients(
      mapPair(setup.apps, (app) => app.get(Gateway).server),
      name,
    ),
    await connectClients([await startOriginal(), await startOriginal()], name),
  ];

  it.each(SEEDS)('acts like @socket.io/redis-adapter with seed %i', async (seed) => {
    const sides = await openSides(`/seed-${seed}`);
    await compareSteps(seed, 100, sides, async ({ nodes, heard }, choose) => {
      const node = choose(nodes);
      const chooseRooms = () => Array.from({ length: choose([0, 0, 1, 2]) }, () => choose(ROOMS));
      const everywhere = node.to(chooseRooms()).except(chooseRooms());
      const target = choose([everywhere, everywhere, everywhere.local]);
      const result = await callOne(choose, {
        emit: () => target.emit('news', choose(EMITTED), choose(EMITTED)),
        ask: async () =>
          sortAsJson(await everywhere.timeout(ANSWER_MS).emitWithAck('question', choose(EMITTED))),
        join: () => target.socketsJoin(chooseRooms()),
        leave: () => target.socketsLeave(choose(ROOMS)),
        askServers: () => node.serverSideEmitWithAck('echo', choose(VALUES)),
        fetch: async () => {
          const value = choose(VALUES);
          for (const socket of node.sockets.values()) socket.data = { value };
          const sockets = await target.fetchSockets();
          for (const socket of sockets) socket.emit('news', value);
          return sortAsJson(
            sockets.map(({ id, handshake, rooms, data }): unknown[] => [
              handshake.auth,
              [...rooms].filter((room) => room !== id),
              data,
            ]),
          );
        },
      });
      // The answers come after all earlier events and orders of this node.
      await node.timeout(ANSWER_MS).emitWithAck('question', null);
      return { result, heard: heard.map((events) => events.splice(0)) };
    });
    for (const { nodes } of sides) {
      nodes[0].disconnectSockets();
      await until('no client is left', () => nodes.every(({ sockets }) => sockets.size === 0));
    }
  });

  it('fetches the sockets of other nodes as soon as a new node listens', async () => {
    await connectClients(
      mapPair(setup.apps, (app) => app.get(Gateway).server),
      '/early',
    );
    const { server } = setup.scope.own(await setup.startNode('new')).get(Gateway);
    expect(await server.of('/early').fetchSockets()).toHaveLength(4);
  });

  it('differs as its guide says', async () => {
    const sent = { at: new Date(7), bytes: Buffer.from('a') };
    const results = mapPair(await openSides('/differences'), async ({ nodes: [node], heard }) => {
      node.socketsJoin('new');
      const joinsAtOnce = node.adapter.rooms.has('new');
      node.emit('news', 'x'.repeat(2 ** 20));
      await node.timeout(ANSWER_MS).emitWithAck('question', null);
      return {
        joinsAtOnce,
        gotLargeEvent: heard.flat().length,
        echoes: await node.serverSideEmitWithAck('echo', sent),
        hasAllRooms: 'allRooms' in node.adapter,
      };
    });
    expect(await Promise.all(results)).toEqual([
      { joinsAtOnce: true, gotLargeEvent: 4, echoes: [sent], hasAllRooms: false },
      { joinsAtOnce: false, gotLargeEvent: 4, echoes: [JSON.parse(JSON.stringify(sent))], hasAllRooms: true },
    ]);
  });
}
