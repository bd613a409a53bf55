/** Gateways of three applications with real clients. The nodes share a network in memory. */
import { Logger, Module, type INestApplication } from '@nestjs/common';
import { WebSocketGateway, WebSocketServer } from '@nestjs/websockets';
import { ClusterBus, type ClusterOptions } from '@nest-cluster/core';
import { isolatedCluster } from '@nest-cluster/testing';
import type { Namespace, Server } from 'socket.io';
import { io, type Socket } from 'socket.io-client';
import { AppModule, ChatGateway } from '../../docs/socket-io-example.js';
import { startIoApplication } from '../../support/io-application.js';
import { time, until } from '../../support/virtual-nodes.js';

const NAMES = ['a', 'b', 'c'];
const PORT = 20_001;

@WebSocketGateway({ namespace: 'news' })
class NewsGateway {
  @WebSocketServer()
  readonly server!: Namespace;
}

@Module({ imports: [AppModule], providers: [NewsGateway] })
class TestModule {}

async function start(transport: ClusterOptions['transport'], name: string): Promise<INestApplication> {
  const hosts = NAMES.map((_, index) => `127.0.0.${index + 1}`);
  const options = isolatedCluster({
    runtime: time.runtime,
    cluster: 'chat',
    size: NAMES.length,
    name,
    port: PORT,
    bind: hosts[NAMES.indexOf(name)],
    strategy: { name: 'test', discover: () => Promise.resolve(hosts.map((host) => `${host}:${PORT}`)) },
    transport,
  });
  return startIoApplication(TestModule, options);
}

describe('socket.io servers of three nodes', () => {
  let apps: INestApplication[];
  let servers: [Server, Server, Server];
  let clients: [Socket, Socket, Socket];

  const serversOf = (): Server[] => apps.map((app) => app.get(ChatGateway).server);
  const knows = (count: number) => (app: INestApplication) =>
    app.get<ClusterBus>(ClusterBus).handlersOf('socket.io').length === count;

  beforeAll(async () => {
    const { transport } = isolatedCluster({ runtime: time.runtime });
    apps = await Promise.all(NAMES.map((name) => start(transport, name)));
    servers = serversOf() as typeof servers;
    await until('all know each other', () => apps.every(knows(3)));
  });

  beforeEach(async () => {
    clients = (await Promise.all(apps.map((app) => connect(app)))) as typeof clients;
  });

  afterEach(async () => {
    for (const client of clients) client.disconnect();
    await until('no client is left', () => servers.every((server) => server.sockets.sockets.size === 0));
  });

  afterAll(() => Promise.all(apps.map((app) => time.finish(app.close()))));

  async function connect(app: INestApplication, path = '', options = {}): Promise<Socket> {
    const url = (await app.getUrl()) + path;
    const client = io(url, { transports: ['websocket'], forceNew: true, reconnection: false, ...options });
    await new Promise<void>((resolve, reject) => {
      client.once('connect', resolve);
      client.once('connect_error', reject);
    });
    return client;
  }

  /** Resolves with the `test` events that each client got. The same server must send them and the end: it keeps the order. */
  async function received(send: () => void, sender = servers[0]): Promise<unknown[][]> {
    const got = clients.map((client) => {
      const events: unknown[] = [];
      client.on('test', (...args: unknown[]) => events.push(args.length > 1 ? args : args[0]));
      return events;
    });
    const ends = clients.map((client) => new Promise<void>((resolve) => client.once('end', resolve)));
    send();
    sender.emit('end');
    await Promise.all(ends);
    for (const client of clients) client.off('test');
    return got;
  }

  const [first, second, third] = [0, 1, 2] as const;
  /** The socket of a client on its server. */
  const socketOf = (index: 0 | 1 | 2) => servers[index].sockets.sockets.get(clients[index].id ?? '');

  it('send a message of one client to the clients of all nodes', async () => {
    const messages = clients.map((client) => new Promise((resolve) => client.once('message', resolve)));
    clients[second].emit('message', 'hello');
    await expect(Promise.all(messages)).resolves.toEqual(['hello', 'hello', 'hello']);
  });

  it('send to all, in order', async () => {
    const send = () => [1, 2, 3].forEach((number) => servers[0].emit('test', number, 'x'));
    await expect(received(send)).resolves.toEqual(
      [1, 2, 3].map(() => [1, 2, 3].map((number) => [number, 'x'])),
    );
  });

  it('send bytes unchanged, and objects as clients of the same node get them', async () => {
    const bytes = Buffer.from([0, 1, 128, 255]);
    const content = {
      bytes,
      at: new Date(7),
      no: undefined,
      nested: [new Uint8Array(bytes).buffer, { toJSON: () => 'x' }],
    };
    const got = await received(() => servers[0].emit('test', content));
    expect(got[first]).toEqual([{ bytes, at: new Date(7).toJSON(), nested: [bytes, 'x'] }]);
    expect(got).toEqual([got[first], got[first], got[first]]);
  });

  it('send subclasses and other unusual values as the parser does', async () => {
    class Labels extends Map<string, string> {
      toJSON(): object {
        return Object.fromEntries(this);
      }
    }
    class Lines extends Array<number> {}
    const circular = Object.assign(new Map<string, unknown>(), { own: 1 });
    const content = {
      labels: new Labels([['en', 'hello']]),
      lines: Lines.from([1, 2]),
      circular: circular.set('self', circular),
      day: Object.assign(new Date(7), { toJSON: () => 'today' }),
      boxed: Object('text') as object,
      keyed: { toJSON: (key: string) => key },
      same: {
        id: 1,
        toJSON(): object {
          return this;
        },
      },
    };
    const expected = [JSON.parse(JSON.stringify(content)) as unknown];
    await expect(received(() => servers[0].emit('test', content))).resolves.toEqual([
      expected,
      expected,
      expected,
    ]);
  });

  it('get bytes as a Buffer, instances as objects, and the handshake as it is', async () => {
    const bytes = Buffer.from([1]);
    for (const client of clients) client.on('ask', (done: (response: object) => void) => done({ bytes }));
    await expect(servers[0].timeout(60_000).emitWithAck('ask')).resolves.toStrictEqual([
      { bytes },
      { bytes },
      { bytes },
    ]);
    servers[1].once('user', (got: unknown, done: (response: object) => void) =>
      done([Buffer.isBuffer(got), new User('ada')]),
    );
    await expect(servers[0].serverSideEmitWithAck('user', bytes)).resolves.toEqual([[true, { name: 'ada' }]]);
    const [remote] = await servers[0].in(clients[second].id ?? '').fetchSockets();
    expect(Object.keys(remote?.handshake ?? {})).toEqual(Object.keys(socketOf(second)?.handshake ?? {}));
  });

  it('wait 5 s for the response of a server, but not for a namespace that closes', async () => {
    const [asking, answering, silent] = servers.map((server) => server.of('/slow'));
    answering?.on('ask', (done: (response: number) => void) => done(1));
    silent?.on('ask', () => undefined);
    const done = jest.fn();
    asking?.serverSideEmit('ask', done);
    await time.advance(4_900);
    expect(done).not.toHaveBeenCalled();
    await time.advance(200);
    expect(done.mock.calls).toMatchObject([[{ message: 'timeout reached: missing 1 responses' }, [1]]]);
    silent?.on('ask', () => void silent.adapter.close());
    await expect(asking?.serverSideEmitWithAck('ask')).resolves.toEqual([1]);
  });

  it('send to rooms, with exceptions, and only to their own clients with `local`', async () => {
    await socketOf(first)?.join('room');
    await socketOf(second)?.join(['room', 'other']);
    await expect(received(() => servers[0].to('room').emit('test', 1))).resolves.toEqual([[1], [1], []]);
    await expect(
      received(() => servers[2].to('room').except('other').emit('test', 1), servers[2]),
    ).resolves.toEqual([[1], [], []]);
    await expect(received(() => servers[0].local.emit('test', 1))).resolves.toEqual([[1], [], []]);
    await expect(received(() => servers[0].volatile.emit('test', 1))).resolves.toEqual([[1], [1], [1]]);
    await expect(received(() => socketOf(first)?.broadcast.emit('test', 1))).resolves.toEqual([[], [1], [1]]);
  });

  it('collect acknowledgements of all clients', async () => {
    clients.forEach((client, index) =>
      client.on('ask', (value: number, done: (sum: number) => void) => done(value + index)),
    );
    const answers = (await servers[0].timeout(5_000).emitWithAck('ask', 10)) as number[];
    expect(answers.sort()).toEqual([10, 11, 12]);
    await expect(servers[0].local.timeout(5_000).emitWithAck('ask', 10)).resolves.toEqual([10]);
    await expect(servers[0].to('nowhere').timeout(5_000).emitWithAck('ask', 10)).resolves.toEqual([]);
  });

  it('return the acknowledgements that arrived if a client does not answer', async () => {
    const another = await connect(apps[1] as INestApplication);
    for (const client of [...clients.slice(0, 2), another])
      client.on('ask', (done: (ok: boolean) => void) => done(true));
    const error = (await servers[0]
      .timeout(1_000)
      .emitWithAck('ask')
      .catch((reason: unknown) => reason)) as { responses: unknown };
    expect(error).toBeInstanceOf(Error);
    expect(error.responses).toEqual([true, true, true]);
    // A client that never answers must not fill the memory of its node.
    const waiting = () => servers[2].sockets.sockets.get(clients[2].id ?? '')?.['acks'].size;
    await until('the node of the silent client has forgotten the question', () => waiting() === 0);
    another.disconnect();
  });

  it('make sockets of other nodes join, leave and disconnect', async () => {
    servers[0].in(clients[second].id ?? '').socketsJoin(['room', 'x']);
    await expect(received(() => servers[0].to('room').emit('test', 1))).resolves.toEqual([[], [1], []]);
    servers[0].in('room').socketsLeave('x');
    await expect(received(() => servers[0].to('x').emit('test', 1))).resolves.toEqual([[], [], []]);
    const closed = new Promise((resolve) => clients[second].once('disconnect', resolve));
    servers[2].in('room').disconnectSockets();
    await expect(closed).resolves.toBe('io server disconnect');
    expect([clients[first].connected, clients[third].connected]).toEqual([true, true]);
  });

  it('fetch the sockets of all nodes', async () => {
    servers.forEach((_, index) =>
      Object.assign(socketOf(index as 0)?.data as object, { user: new User(`u${index}`) }),
    );
    await socketOf(third)?.join('room');
    const sockets = await servers[0].fetchSockets();
    expect(sockets.map(({ id }) => id)).toEqual(clients.map(({ id }) => id));
    expect(sockets.map(({ data }) => (data as { user: User }).user.name)).toEqual(['u0', 'u1', 'u2']);
    expect(sockets[2]?.rooms).toEqual(new Set([clients[third].id, 'room']));
    expect(sockets[2]?.handshake).toMatchObject({
      headers: { host: expect.any(String) as string },
      secure: false,
    });
    await expect(servers[0].in('room').fetchSockets()).resolves.toHaveLength(1);
    await expect(servers[0].local.fetchSockets()).resolves.toHaveLength(1);
    clients[third].on('ask', (done: (text: string) => void) => done('me'));
    await expect(sockets[2]?.timeout(5_000).emitWithAck('ask')).resolves.toBe('me');
  });

  it('fetch more sockets than one message can carry', async () => {
    const count = 120;
    const auth = { token: 'x'.repeat(15_000) };
    const more = await Promise.all(
      Array.from({ length: count }, () => connect(apps[1] as INestApplication, '', { auth })),
    );
    await expect(servers[0].fetchSockets()).resolves.toHaveLength(3 + count);
    for (const client of more) client.disconnect();
  });

  it('send events to the other servers, and collect their acknowledgements', async () => {
    const got: unknown[] = [];
    servers.forEach((server, index) => {
      server.on('count', (add: number, done?: (sum: number) => void) => {
        got.push([index, add]);
        done?.(add + index);
      });
    });
    servers[0].serverSideEmit('count', 1);
    await until('both got it', () => got.length === 2);
    expect(got.sort()).toEqual([
      [1, 1],
      [2, 1],
    ]);
    const answers = (await servers[0].serverSideEmitWithAck('count', 10)) as number[];
    expect(answers.sort()).toEqual([11, 12]);
    servers[2].removeAllListeners('count');
    await expect(servers[0].serverSideEmitWithAck('count', 10)).resolves.toEqual([11]);
    for (const server of servers) server.removeAllListeners('count');
  });

  it('keep namespaces apart, also those that clients create', async () => {
    for (const server of servers) server.of(/^\/tenant-\d+$/);
    const news = await Promise.all(apps.map((app) => connect(app, '/news')));
    const tenants = await Promise.all([
      connect(apps[0] as INestApplication, '/tenant-1'),
      connect(apps[1] as INestApplication, '/tenant-1'),
      connect(apps[1] as INestApplication, '/tenant-2'),
    ]);
    const got: string[] = [];
    news.forEach((client, index) => client.on('test', () => got.push(`news ${index}`)));
    tenants.forEach((client, index) => client.on('test', () => got.push(`tenant ${index}`)));
    servers[2].of('/tenant-1').emit('test');
    await until('the tenants got it', () => got.length === 2);
    apps[2]?.get(NewsGateway).server.emit('test');
    await until('the readers got it', () => got.length === 5);
    expect(got.sort()).toEqual(['news 0', 'news 1', 'news 2', 'tenant 0', 'tenant 1']);
    await expect(servers[0].of('/tenant-2').fetchSockets()).resolves.toHaveLength(1);
    for (const client of [...news, ...tenants]) client.disconnect();
  });

  it('log what the bus cannot send, and go on', async () => {
    const logged = jest.spyOn(Logger.prototype, 'error').mockImplementation(() => undefined);
    const text = 'x'.repeat(2 ** 24);
    const deep = Array.from({ length: 100 }).reduce<unknown[]>((inner) => [inner], []);
    await expect(received(() => servers[0].emit('test', text))).resolves.toEqual([[text], [], []]);
    await expect(received(() => servers[0].emit('test', deep))).resolves.toEqual([[deep], [], []]);
    const client = await connect(apps[1] as INestApplication, '', { auth: { deep } });
    await expect(servers[0].fetchSockets()).resolves.toHaveLength(3);
    client.disconnect();
    expect(logged.mock.calls).toEqual([
      [expect.stringMatching(/^the event test did not reach the other nodes: .*bodyBytesMax/)],
      [expect.stringMatching(/^the event test did not reach the other nodes: .*too many levels/)],
      [expect.stringMatching(/^the socket \S+ did not reach the other nodes: .*too many levels/)],
    ]);
    logged.mockRestore();
  });

  it('do not wait for a node that stops, and leave nothing behind', async () => {
    servers.forEach((server) => server.on('never', () => undefined));
    clients[first].on('ask', (done: (ok: boolean) => void) => done(true));
    clients[second].on('ask', (done: (ok: boolean) => void) => done(true));
    const waiting = servers[0].timeout(60_000).emitWithAck('ask');
    await time.finish((apps[2] as INestApplication).close());
    await expect(waiting).resolves.toEqual([true, true]);
    await expect(servers[0].fetchSockets()).resolves.toHaveLength(2);
    await until('its server is forgotten', () => apps.slice(0, 2).every(knows(2)));
    clients[third].disconnect();
  });
});

class User {
  constructor(readonly name: string) {}
}
