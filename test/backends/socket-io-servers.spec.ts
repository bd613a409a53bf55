/** Paths, parent namespaces and connection state recovery, with real clients. Each test has servers of its own. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { ClusterEvents } from '@nest-cluster/core';
import { ClusterIoAdapter } from '@nest-cluster/socket-io';
import { ClusterTestingModule } from '@nest-cluster/testing';
import type { Server, ServerOptions } from 'socket.io';
import { io, type Socket } from 'socket.io-client';
import { until } from '../support/until.js';

type Client = Socket & { readonly got: unknown[] };

let cluster: ClusterTestingModule;
let adapters: readonly ClusterIoAdapter[];
const endings: (() => unknown)[] = [];

beforeAll(async () => {
  cluster = await ClusterTestingModule.start({
    time: 'virtual',
    nodes: 2,
    module: (node) => ({ imports: [node] }),
  });
  adapters = cluster.nodes.map(({ app }) => new ClusterIoAdapter(app));
  await cluster.advance(1_000);
});

afterAll(async () => {
  for (const end of endings.reverse()) await end();
  await cluster.close();
});

async function serve(node: number | ClusterIoAdapter, options: Partial<ServerOptions>): Promise<Server> {
  const httpServer = createServer();
  const adapter = typeof node === 'number' ? (adapters[node] as ClusterIoAdapter) : node;
  Object.assign(adapter, { httpServer });
  const created = adapter.createIOServer(0, options as ServerOptions);
  await once(httpServer.listen(0, '127.0.0.1'), 'listening');
  endings.push(() => created.close());
  return created;
}

/** With `before`, it is that client which comes back. */
async function connect(server: Server, namespace = '/', before?: Client): Promise<Client> {
  const { port } = server.httpServer.address() as AddressInfo;
  const auth = before && { pid: before['_pid'] as string, offset: before['_lastOffset'] as string };
  const options = {
    path: server.path(),
    transports: ['websocket'],
    forceNew: true,
    reconnection: false,
    auth,
  };
  const client = Object.assign(io(`http://127.0.0.1:${port}${namespace}`, options), { got: [] as unknown[] });
  client.on('test', (value: unknown) => client.got.push(value));
  endings.push(() => client.disconnect());
  await until('it is connected', () => client.connected);
  return client;
}

async function eventsOf({ got }: Client): Promise<unknown[]> {
  await until('the last event has arrived', () => got.includes('end'));
  return got.splice(0).slice(0, -1);
}

/** Leaves a session with an offset, a room and data. */
async function dropOut(server: Server, namespace = '/') {
  const client = await connect(server, namespace);
  const socket = server.of(namespace).sockets.get(client.id ?? '');
  if (socket === undefined) throw new Error('the client has no socket');
  socket.data = { user: 'ada' };
  await socket.join('room');
  socket.emit('test', 'end');
  await eventsOf(client);
  client.io.engine.close();
  await until('the server has noticed', () => socket.disconnected);
  return { client, socket };
}

it('a further gateway on one node reaches no client of another path', async () => {
  const [admin, open] = [await serve(0, { path: '/admin' }), await serve(0, { path: '/public/' })];
  const visitor = await connect(await serve(1, { path: '/public' }));
  admin.emit('test', 'secret');
  for (const value of ['news', 'end']) open.emit('test', value);
  expect(await eventsOf(visitor)).toEqual(['news']);
  expect(await admin.fetchSockets()).toEqual([]);
});

it.each<[string, Parameters<Server['of']>[0]]>([
  ['/pattern', /^\/tenant-\d$/],
  ['/function', (name, _auth, next) => next(null, name.startsWith('/tenant'))],
])('a parent namespace reaches each child on each node once: %s', async (path, matcher) => {
  const [near, far] = [await serve(0, { path }), await serve(1, { path })];
  far.of(/^\/other$/);
  far.of(matcher);
  const parent = near.of(matcher);
  const clients = await Promise.all([
    connect(near, '/tenant-1'),
    connect(far, '/tenant-1'),
    connect(far, '/tenant-2'),
    connect(far, '/other'),
  ]);
  far.of('/tenant-2').local.socketsJoin('room');
  parent.emit('test', 1);
  parent.to('room').emit('test', 2);
  parent.local.emit('test', 3);
  for (const namespace of [parent, near.of('/other')]) namespace.emit('test', 'end');
  expect(await Promise.all(clients.map(eventsOf))).toEqual([[1, 3], [1], [1, 2], []]);
});

it('an event that is too large for the other nodes goes to the error tracker', async () => {
  const failures: unknown[] = [];
  cluster.nodes[0]?.get(ClusterEvents).subscribe('handlerFailed', (event) => void failures.push(event));
  (await serve(0, { path: '/large' })).emit('test', 'x'.repeat(2 ** 24));
  await cluster.advance(10);
  expect(failures).toMatchObject([{ error: { code: 'CLUSTER_VALUE_TOO_LARGE' }, subject: 'the event test' }]);
});

describe('a client whose connection broke', () => {
  const pair = async (path: string) => {
    const options = {
      path,
      cleanupEmptyChildNamespaces: true,
      connectionStateRecovery: { maxDisconnectionDuration: 5_000 },
    };
    return [await serve(0, options), await serve(1, options)] as const;
  };

  it.each([0, 1] as const)('gets its id, rooms, data and missed events on node %i, once', async (node) => {
    const servers = await pair(`/back-${node}`);
    const { client, socket } = await dropOut(servers[0]);
    socket.emit('test', 1);
    await cluster.advance(10);
    servers[1].to('room').emit('test', Buffer.from([2]));
    for (const others of [
      servers[1].to('hall'),
      servers[1].except('room'),
      servers[1].volatile,
      servers[1].of('/x'),
    ])
      others.emit('test', 0);
    const back = await connect(servers[node], '/', client);
    servers[1].to('room').emit('test', 'end');
    expect(await eventsOf(back)).toEqual([1, Buffer.from([2])]);
    const restored = servers[node].sockets.sockets.get(socket.id);
    expect([restored?.recovered, restored?.data]).toEqual([true, { user: 'ada' }]);
    back.on('ask', (done: (response: number) => void) => done(7));
    expect(await restored?.emitWithAck('ask')).toBe(7);
    for (const server of servers) expect((await connect(server, '/', client)).id).not.toBe(socket.id);
  });

  it('recovers in a child namespace that no node had meanwhile', async () => {
    const servers = await pair('/child');
    const [parent] = servers.map((server) => server.of(/^\/tenant$/));
    const { client } = await dropOut(servers[0], '/tenant');
    for (const value of [1, 'end']) parent?.emit('test', value);
    expect(await eventsOf(await connect(servers[1], '/tenant', client))).toEqual([1]);
  });

  it.each<[string, (server: Server) => unknown, string]>([
    ['late', () => cluster.advance(5_001), '/'],
    ['after-a-lost-event', (server) => server.emit('test', 'x'.repeat(2 ** 24)), '/'],
    ['in-another-namespace', () => undefined, '/admin'],
  ])('gets a new session: %s', async (name, happen, namespace) => {
    const [near, far] = await pair(`/${name}`);
    far.of('/admin');
    const { client, socket } = await dropOut(near);
    await happen(near);
    expect((await connect(far, namespace, client)).id).not.toBe(socket.id);
  });
});

describe('in a rolling deploy, a client', () => {
  let fleet: ClusterTestingModule;

  beforeEach(async () => {
    fleet = await ClusterTestingModule.start({ time: 'virtual', module: (node) => ({ imports: [node] }) });
  });
  afterEach(() => fleet.close());

  async function open(name: string): Promise<Server> {
    const server = await serve(new ClusterIoAdapter(fleet.node(name).app), { connectionStateRecovery: {} });
    await fleet.advance(1_000);
    return server;
  }

  async function stop(name: string, server?: Server): Promise<void> {
    await server?.close();
    await fleet.finish(fleet.node(name).stop());
    await fleet.advance(1_000);
  }

  /** The client is on the second node, and has an event of each. */
  async function openOldNodes() {
    const [first, second] = [await open('node-1'), await open('node-2')];
    const client = await connect(second);
    second.emit('test', 0);
    first.emit('test', 'end');
    await eventsOf(client);
    return { first, second, client, id: client.id };
  }

  async function listMissed(fresh: Server, client: Client, id: string | undefined): Promise<unknown[]> {
    for (const value of ['missed', 'end']) fresh.emit('test', value);
    const back = await connect(fresh, '/', client);
    expect(back.id).toBe(id);
    return eventsOf(back);
  }

  it.each(['closes', 'vanishes'])('recovers on the successor of a sender that %s', async (how) => {
    const { first, second, client, id } = await openOldNodes();
    await stop('node-1', how === 'closes' ? first : undefined);
    await fleet.finish(fleet.node('node-1').start());
    const fresh = await open('node-1');
    await stop('node-2', second);
    expect(await listMissed(fresh, client, id)).toEqual(['missed']);
  });

  it('recovers on a new node while its own still runs', async () => {
    const { first, client, id } = await openOldNodes();
    await stop('node-1', first);
    const fresh = await open('node-3');
    client.io.engine.close();
    await until('its node has noticed', async () => (await fresh.fetchSockets()).length === 0);
    expect(await listMissed(fresh, client, id)).toEqual(['missed']);
  });

  it('recovers twice, although the new node lacks events that were for others', async () => {
    const { first, second, client, id } = await openOldNodes();
    second.to('others').emit('test', 0);
    await stop('node-2', second);
    const between = await connect(first, '/', client);
    expect(between.id).toBe(id);
    first.to('others').emit('test', 0);
    const fresh = await open('node-3');
    await stop('node-1', first);
    expect(await listMissed(fresh, client, id)).toEqual(['missed']);
  });

  it.each([
    ['did not reach the client', 'small'],
    ['did not reach its node', 'x'.repeat(2 ** 24)],
  ])('starts afresh if the new node lacks an event that %s', async (_, lost) => {
    const { first, second, client, id } = await openOldNodes();
    const before = { _pid: client['_pid'] as string, _lastOffset: client['_lastOffset'] as string };
    first.emit('test', lost);
    await stop('node-1', first);
    const fresh = await open('node-3');
    await stop('node-2', second);
    expect((await connect(fresh, '/', before as unknown as Client)).id).not.toBe(id);
  });
});
