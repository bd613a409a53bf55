/** The event stream of a node, with many, slow and reconnecting clients. */
import { once } from 'node:events';
import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import { connect, type Socket } from 'node:net';
import { DocumentedApi, type Answer } from '../../support/documented-api.js';
import { ADAPTERS, ManagedNode, MemoryDiscovery, startNodes, TOKEN } from '../../support/management-app.js';
import { until } from '../../support/virtual-nodes.js';

/** A client that reads everything, or nothing. */
class Follower {
  text = '';
  isOver = false;

  private constructor(readonly socket: Socket) {}

  static open({ origin }: ManagedNode, lastId?: string): Follower {
    const { port } = new URL(origin);
    const socket = connect(Number(port), '127.0.0.1');
    const follower = new Follower(socket);
    socket.setEncoding('utf8');
    socket.on('data', (text: string) => (follower.text += text));
    socket.on('close', () => (follower.isOver = true));
    socket.on('error', () => undefined);
    const last = lastId === undefined ? '' : `Last-Event-ID: ${lastId}\r\n`;
    socket.write(`GET /cluster/events HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer ${TOKEN}\r\n${last}\r\n`);
    return follower;
  }

  /** The response as far as it has arrived. */
  get answer(): Answer {
    const [head = '', text = ''] = this.text.split('\r\n\r\n', 2);
    const headers = Object.fromEntries(
      head.split('\r\n').map((line) => [line.split(':')[0]?.toLowerCase(), line.replace(/^[^:]*: /, '')]),
    ) as Answer['headers'];
    const status = Number(head.split(' ')[1]);
    return { status, headers, text, body: status === 200 ? {} : (JSON.parse(text) as Answer['body']) };
  }

  get ids(): readonly string[] {
    return [...this.text.matchAll(/^id: (\S+)$/gm)].map(([, id = '']) => id);
  }

  /** Written keys that it has received. */
  get written(): readonly string[] {
    return [...this.text.matchAll(/"type":"storeWritten".*?"key":"([^"]*)"/g)].map(([, key = '']) => key);
  }

  close(): void {
    this.socket.destroy();
  }
}

describe.each(ADAPTERS)('events on %s', (adapter) => {
  let node: ManagedNode;
  const followers: Follower[] = [];

  beforeEach(async () => {
    [node] = (await startNodes(1, adapter, { management: { eventClientsMax: 120 } })) as readonly [
      ManagedNode,
    ];
  });
  afterEach(async () => {
    for (const follower of followers.splice(0)) follower.close();
    await node.close();
  });

  async function follow(lastId?: string): Promise<Follower> {
    const follower = Follower.open(node, lastId);
    followers.push(follower);
    await until('the stream begins', () => follower.text.includes('retry:') || follower.isOver);
    return follower;
  }

  it('reach a hundred clients, each in order', async () => {
    const all = await Promise.all(Array.from({ length: 100 }, () => follow()));
    for (let index = 0; index < 50; index++) await node.store.set(`k${index}`, { index });
    const expected = Array.from({ length: 50 }, (_, index) => `k${index}`);
    await until('all have received all', () => all.every(({ written }) => written.length === 50));
    for (const { written } of all) expect(written).toEqual(expected);
  });

  it('are limited in the number of clients', async () => {
    await Promise.all(Array.from({ length: 120 }, () => follow()));
    const late = Follower.open(node);
    followers.push(late);
    await until('it is answered', () => late.text.includes('}'));
    const calls = new DocumentedApi(node.origin, node.document);
    for (const { answer } of followers) calls.check('GET', '/cluster/events', answer);
    expect(late.answer).toMatchObject({ status: 503, body: { code: 'UNAVAILABLE' } });
    followers[0]?.close();
    await until('there is room again', async () => {
      const next = await follow();
      return next.text.startsWith('HTTP/1.1 200');
    });
  });

  it('are not sent to a HEAD request, which ends at once', async () => {
    const request = { method: 'HEAD', headers: { authorization: `Bearer ${TOKEN}` } };
    const { status, headers } = await fetch(`${node.origin}/cluster/events`, request);
    expect([status, headers.get('content-type')]).toEqual([200, 'text/event-stream; charset=utf-8']);
  });

  it('continue where a client stopped', async () => {
    const first = await follow();
    await node.store.set('a', 1);
    await until('it hears', () => first.written.length === 1);
    const lastId = first.ids.at(-1);
    first.close();
    for (const key of ['b', 'c', 'd']) await node.store.set(key, 1);
    const second = await follow(lastId);
    await until('it receives what it missed', () => second.written.length === 3);
    expect(second.written).toEqual(['b', 'c', 'd']);
    expect(second.text).not.toContain('event: reset');
    await node.store.set('e', 1);
    await until('it continues', () => second.written.includes('e'));
  });

  it.each(['0123456789ab-5', 'nonsense', '-1', '<script>'])(
    'inform a client that its position %s is unknown',
    async (lastId) => {
      const follower = await follow(lastId);
      await until('it is reported', () => follower.text.includes('event: reset'));
    },
  );

  it('inform a client that missed too many events', async () => {
    const first = await follow();
    await node.store.set('a', 1);
    await until('it hears', () => first.written.length === 1);
    const lastId = first.ids.at(-1);
    first.close();
    await Promise.all(Array.from({ length: 1_100 }, (_, index) => node.store.set(`k${index}`, index)));
    const second = await follow(lastId);
    await until('it is reported', () => second.text.includes('event: reset'));
    expect(second.written).toEqual([]);
  });

  it('disconnect a client that does not read, without affecting others', async () => {
    // A client that does not read does not notice the disconnection. Only the server's response object shows
    // it.
    const asked = once(node.app.getHttpServer() as Server, 'request') as Promise<
      [IncomingMessage, ServerResponse]
    >;
    const slow = await follow();
    const [, response] = await asked;
    const good = await follow();
    slow.socket.pause();
    const value = 'x'.repeat(3_000);
    let written = 0;
    await until('the slow one is dropped', async () => {
      await Promise.all(
        Array.from({ length: 200 }, () => node.store.set(`k${written++ % 100}`, value, { ack: 'local' })),
      );
      return response.writableEnded;
    });
    // The client now reads, within the time that it is allowed for pending data.
    slow.socket.resume();
    await until('it notices', () => slow.isOver);
    // The response ends properly, so a browser reports no error.
    expect(slow.text.endsWith('\r\n0\r\n\r\n')).toBe(true);
    await until('the other one has received all', () => good.written.length === written);
    expect(good.isOver).toBe(false);
  });

  it('contain values as text, and omit long ones', async () => {
    const follower = await follow();
    await node.store.set('<img src=x>', '<script>alert(1)</script>');
    await node.store.set('long', 'x'.repeat(10_000));
    await node.store.set('odd', new Map([[1n, new Date(0)]]));
    await until('all are reported', () => follower.written.length === 3);
    expect(follower.text).toContain('"key":"long","node":"n1@test","truncated":true');
    expect(follower.text).toContain('"value":[["1","1970-01-01T00:00:00.000Z"]]');
  });

  it('end with the application', async () => {
    const follower = await follow();
    await node.close();
    await until('it is over', () => follower.isOver);
  });

  it('are refused while the application closes, so a client that reconnects does not keep it open', async () => {
    let free: () => void = () => undefined;
    const drained = new Promise<void>((resolve) => (free = resolve));
    const slow = { provide: 'slow', useValue: { beforeApplicationShutdown: () => drained } };
    // Nest closes the modules from the outside to the inside.
    const inside = { module: class Inside {}, providers: [slow] };
    const closing = await ManagedNode.start({
      name: 'closing@test',
      size: 1,
      place: new MemoryDiscovery(),
      adapter,
      imports: [{ module: class Outside {}, imports: [inside] }],
    });
    const first = Follower.open(closing);
    await until('the stream begins', () => first.text.includes('retry:'));
    const closed = closing.close();
    await until('the stream ends', () => first.isOver);
    const again = Follower.open(closing);
    followers.push(again);
    await until('it is answered', () => again.text.includes('\r\n\r\n'));
    free();
    expect(again.text).toMatch(/^HTTP\/1.1 503/);
    await closed;
  });
});
