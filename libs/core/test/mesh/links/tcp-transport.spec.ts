import { once } from 'node:events';
import { Server, connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { getDefaultHighWaterMark, pipeline, setDefaultHighWaterMark } from 'node:stream';
import type { Address, Incarnation } from '@nest-cluster/protocol';
import { link, linked, TestPeer, TestPeers } from '../../../src/mesh/links/peer.fixture.js';
import { encodeHandshake } from '../../../src/mesh/links/hello.js';
import { Link } from '../../../src/mesh/links/link.js';
import { watchResources } from '../../../src/support/open-resources.fixture.js';
import { TcpProxy } from '../../../src/mesh/links/tcp-proxy.fixture.js';
import { createTcpTransport } from '../../../src/mesh/links/tcp-transport.js';
import { DRAINED_BYTES, type LinkSecurity } from '../../../src/backend/transport.js';
import { until } from '../../../src/support/until.fixture.js';

const open = watchResources();
const peers = new TestPeers();
afterEach(() => peers.close());

const SECURITIES: LinkSecurity[] = [{ kind: 'plain' }, { kind: 'psk', secrets: ['a secret of the shop'] }];

describe.each(SECURITIES)('links ($kind)', (security) => {
  it.each([
    ['smaller', 'a', 'b'],
    ['larger', 'b', 'a'],
  ])(
    'carry frames whole and in order in both directions; the dialler has the %s incarnation',
    async (_, one, two) => {
      const a = await peers.start({ security, name: 'a', incarnation: one });
      const b = await peers.start({ security, name: 'b', incarnation: two });
      a.onOpened = () => a.say(b, 'first');
      b.onOpened = () => b.say(a, 'first');
      await link(a, b);
      expect(a.linked.get(b.self.incarnation)).toEqual({ ...b.self, protocol: 7 });

      const texts = Array.from({ length: 1_000 }, (__, index) => `${index} ${'x'.repeat(index * 7)}`);
      for (const text of texts) {
        a.say(b, text);
        b.say(a, text);
      }
      await until(() => a.frames.length === 1_001 && b.frames.length === 1_001, 'all frames are there');
      expect(a.frames).toEqual(['first', ...texts]);
      expect(b.frames).toEqual(['first', ...texts]);
      expect([a.log, b.log]).toEqual([['up b'], ['up a']]);
      expect([...a.rejections, ...b.rejections, ...a.failures, ...b.failures]).toEqual([]);
    },
  );

  it('count their traffic, and keep the totals after they close', async () => {
    const a = await peers.start({ security, name: 'a' });
    const b = await peers.start({ security, name: 'b' });
    await link(a, b);
    a.say(b, 'x'.repeat(100_000));
    await until(() => b.frames.length === 1, 'the frame is there');
    const counters = b.transport.counters();
    expect(counters.links).toEqual([
      { incarnation: a.self.incarnation, bytesIn: expect.any(Number), bytesOut: expect.any(Number) },
    ]);
    expect(counters.bytesIn).toBeGreaterThan(100_000);
    expect(counters.links[0]?.bytesIn).toBe(counters.bytesIn);
    a.transport.closeLink(b.self.incarnation);
    await until(() => b.linked.size === 0, 'b is alone');
    expect(b.transport.counters()).toMatchObject({ bytesIn: counters.bytesIn, links: [] });
  });

  it.each(['dialler', 'listener'])('discard unsent frames when the %s aborts', async (role) => {
    const a = await peers.start({ security, name: 'a' });
    const b = await peers.start({ security, name: 'b' });
    await (role === 'dialler' ? link(a, b) : link(b, a));
    a.say(b, 'unsent');
    a.transport.closeLink(b.self.incarnation, 'abort');
    await until(() => a.linked.size === 0 && b.linked.size === 0, 'both have closed');
    expect([...b.frames, ...a.rejections, ...b.rejections]).toEqual([]);
    await link(a, b);
  });

  it('close once if they are aborted during a flush', async () => {
    const a = await peers.start({ security, name: 'a' });
    const b = await peers.start({ security, name: 'b' });
    await link(a, b);
    a.transport.closeLink(b.self.incarnation);
    a.transport.closeLink(b.self.incarnation, 'abort');
    await until(() => a.linked.size === 0 && b.linked.size === 0, 'both have closed');
    expect(a.log).toEqual(['up b', 'down b']);
  });

  it('flush sent frames before they close', async () => {
    const a = await peers.start({ security, name: 'a' });
    const b = await peers.start({ security, name: 'b' });
    await link(a, b);
    const big = 'x'.repeat(1_000_000);
    a.say(b, big);
    a.say(b, 'last');
    a.transport.closeLink(b.self.incarnation);
    a.say(b, 'too late');
    await until(() => a.linked.size === 0 && b.linked.size === 0, 'both have closed');
    expect(b.frames).toEqual([big, 'last']);
    expect([a.log, b.log]).toEqual([
      ['up b', 'down b'],
      ['up a', 'down a'],
    ]);
  });

  it('report that a peer has closed', async () => {
    const a = await peers.start({ security, name: 'a' });
    const b = await peers.start({ security, name: 'b' });
    await link(a, b);
    await b.transport.close();
    await until(() => a.log.includes('down b'), 'a has noticed');
    a.dial(b);
    await until(() => a.failures.length === 1, 'the dial has failed');
    expect(a.failures).toEqual([{ address: b.address, failure: 'refused' }]);
  });

  it('are one per pair of nodes, whichever side dials, and lose no frame', async () => {
    for (let round = 0; round < 10; round++) {
      const a = await peers.start({ security, name: 'a' });
      const b = await peers.start({ security, name: 'b' });
      a.onOpened = () => a.say(b, 'first');
      b.onOpened = () => b.say(a, 'first');
      a.dial(b);
      b.dial(a);
      a.transport.dial(`localhost:${b.port}` as Address);
      await linked(a, b);
      for (let index = 0; index < 50; index++) {
        a.say(b, `${index}`);
        b.say(a, `${index}`);
        if (index % 10 === 0) {
          a.dial(b);
          b.dial(a);
        }
        await new Promise(setImmediate);
      }
      await until(() => a.frames.length === 51 && b.frames.length === 51, 'all frames are there');
      const inOrder = ['first', ...Array.from({ length: 50 }, (_, index) => `${index}`)];
      expect([a.frames, b.frames]).toEqual([inOrder, inOrder]);
      expect([a.log, b.log]).toEqual([['up b'], ['up a']]);
      expect([...a.rejections, ...b.rejections, ...a.failures, ...b.failures]).toEqual([]);
      expect(a.transport.counters().links).toHaveLength(1);
    }
  });

  it('are re-established after only one side has lost them', async () => {
    for (const [one, two] of [
      ['a', 'b'],
      ['b', 'a'],
    ] as const) {
      const a = await peers.start({ security, name: 'a', incarnation: one });
      const relay = await TcpProxy.start(a.port);
      const b = await peers.start({ security, name: 'b', incarnation: two });
      b.transport.dial(relay.address);
      await linked(a, b);
      relay.cutTowardsDialler();
      await until(() => b.linked.size === 0, 'b has noticed');
      expect(a.isLinkedWith(b)).toBe(true);

      b.dial(a);
      await until(() => b.linked.size === 1, 'b is linked again');
      b.say(a, 'back');
      await until(() => a.frames.includes('back'), 'a hears b');
      expect(a.log).toEqual(['up b', 'down b', 'up b']);
      expect(b.log).toEqual(['up a', 'down a', 'up a']);
      await relay.close();
    }
  });
});

describe('dials', () => {
  it.each([
    ['the deciding side', '1', '2'],
    ['the other side', '2', '1'],
  ])(
    'replace a link that %s has marked as suspect, unless a frame arrives first',
    async (_who, mine, theirs) => {
      const one = await peers.start({ name: 'one', incarnation: mine });
      const other = await peers.start({ name: 'other', incarnation: theirs });
      one.dial(other);
      await until(() => one.isLinkedWith(other) && other.isLinkedWith(one), 'linked');
      one.transport.markSuspect?.(other.self.incarnation);
      other.say(one, 'still here');
      await until(() => one.frames.length === 1, 'heard');
      one.dial(other);
      one.transport.markSuspect?.(other.self.incarnation);
      one.dial(other);
      await until(() => one.log.length === 3 && other.log.length === 3, 'a new link');
      expect(one.log).toEqual(['up other', 'down other', 'up other']);
      expect(other.log).toEqual(['up one', 'down one', 'up one']);
      one.say(other, 'anew');
      await until(() => other.frames.includes('anew'), 'it carries');
    },
  );

  it('to the node itself are reported as such', async () => {
    const a = await peers.start();
    a.dial(a);
    await until(() => a.failures.length === 1, 'it has failed');
    expect(a.dialFailures).toEqual(['self']);
    expect([a.log, a.rejections]).toEqual([[], []]);
  });

  it('time out without an answer; a second dial meanwhile is ignored', async () => {
    const silent = await TcpProxy.start();
    const a = await peers.start({ connectTimeoutMs: 100 });
    a.transport.dial(silent.address);
    a.transport.dial(silent.address);
    await until(() => a.failures.length === 1, 'it has failed');
    expect(a.dialFailures).toEqual(['unreachable']);
    await silent.close();
  });

  it('go on after they were reported as late, and link without a second dial', async () => {
    const a = await peers.start({ connectTimeoutMs: 100 });
    const busy = await peers.start();
    const waiting: Socket[] = [];
    const queue = createServer({ pauseOnConnect: true }, (socket) => waiting.push(socket));
    await once(queue.listen(0, '127.0.0.1'), 'listening');
    for (const failures of [1, 2]) {
      a.transport.dial(`127.0.0.1:${(queue.address() as AddressInfo).port}` as Address);
      await until(() => a.failures.length === failures, 'it is reported');
    }
    for (const socket of waiting) pipeline(socket, connect(busy.port, '127.0.0.1'), socket, () => undefined);
    await until(() => a.log.length === 1, 'the link is open');
    queue.close();
  });

  it('to a peer that was linked begin again after the short timeout (W7)', async () => {
    const [a, b] = [await peers.start({ connectTimeoutMs: 100 }), await peers.start()];
    b.dial(a);
    await until(() => a.log.length === 1, 'the link is open');
    await b.transport.close();
    const sockets: Socket[] = [];
    const silent = createServer({ pauseOnConnect: true }, (socket) => sockets.push(socket));
    await once(silent.listen(b.port, '127.0.0.1'), 'listening');
    for (const count of [1, 2]) {
      a.dial(b);
      await until(
        () => a.failures.length === count && sockets.length === count,
        'a new connection has failed',
      );
    }
    for (const socket of sockets) socket.destroy();
    silent.close();
  });

  it.each(['nonsense', 'host:0', ':1', '[::1', '', 'no.such.host.invalid:4000'])(
    'to %p fail as unreachable',
    async (address) => {
      const a = await peers.start();
      a.transport.dial(address as Address);
      await until(() => a.failures.length === 1, 'it has failed');
      expect(a.failures).toEqual([{ address, failure: 'unreachable' }]);
    },
  );

  it('accept host names and IPv6 addresses', async () => {
    const a = await peers.start({ host: '::1' }).catch(() => undefined);
    const b = await peers.start({ name: 'b' });
    const c = await peers.start({ name: 'c' });
    b.transport.dial(`localhost:${c.port}` as Address);
    await linked(b, c);
    // Not every machine has IPv6.
    b.transport.dial(a ? (`[::1]:${a.port}` as Address) : c.address);
    await until(() => b.linked.size === (a ? 2 : 1), 'b is linked');
    expect(b.failures).toEqual([]);
  });

  it('are rejected with a reason by a node that is full', async () => {
    const a = await peers.start({ name: 'a', linksMax: 1 });
    const [b, c] = [await peers.start({ name: 'b' }), await peers.start({ name: 'c' })];
    await link(b, a);
    c.dial(a);
    await until(() => c.failures.length === 1, 'c was turned away');
    expect(c.dialFailures).toEqual(['rejected']);
    expect([a.reasons, c.reasons]).toEqual([['tooManyLinks'], ['tooManyLinks']]);
    expect(a.isLinkedWith(b)).toBe(true);
  });
});

describe('clusters and versions (W6)', () => {
  it('nodes of different clusters never link, and both sides report it', async () => {
    const a = await peers.start({ name: 'a', cluster: 'shop' });
    const b = await peers.start({ name: 'b', cluster: 'bank' });
    a.dial(b);
    await until(() => a.failures.length === 1 && b.rejections.length === 1, 'both have said so');
    expect(a.dialFailures).toEqual(['rejected']);
    expect([a.reasons, b.reasons]).toEqual([['otherCluster'], ['otherCluster']]);
    expect(b.rejections[0]?.detail).toMatch(/a is of cluster shop, not of bank/);
    expect([a.log, b.log]).toEqual([[], []]);
  });

  it('nodes with different leadership never link, and both sides report it (L1)', async () => {
    const a = await peers.start({ name: 'a', features: ['leadership:quorum-lease'] });
    const b = await peers.start({ name: 'b', features: ['leadership:redis-lease'] });
    const observer = await peers.start({ name: 'observer' });
    a.dial(b);
    await until(() => a.failures.length === 1 && b.rejections.length === 1, 'both have said so');
    expect([a.reasons, b.reasons]).toEqual([['otherSettings'], ['otherSettings']]);
    expect(b.rejections[0]?.detail).toMatch(
      'a has leadership:quorum-lease, and this node leadership:redis-lease',
    );
    await link(observer, b);
    expect([a.log, b.log]).toEqual([[], ['up observer']]);
  });

  it('nodes with overlapping version ranges link', async () => {
    const a = await peers.start({ name: 'a', versions: { min: 1, max: 3 } });
    const b = await peers.start({ name: 'b', versions: { min: 3, max: 9 } });
    await link(a, b);
    expect(a.log).toEqual(['up b']);
  });

  it('nodes with disjoint version ranges never link, and both sides report it', async () => {
    const a = await peers.start({ name: 'a', versions: { min: 1, max: 2 } });
    const b = await peers.start({ name: 'b', versions: { min: 3, max: 9 } });
    a.dial(b);
    await until(() => a.failures.length === 1 && b.rejections.length === 1, 'both have said so');
    expect([a.reasons, b.reasons]).toEqual([['otherVersion'], ['otherVersion']]);
    expect(b.rejections[0]?.detail).toMatch(/versions 1 to 2, this node 3 to 9/);
  });
});

describe.each([
  ['without TLS', { kind: 'plain' }],
  ['with TLS', { kind: 'psk', secrets: ['0123456789abcdefghijklmnopqrstuv'] }],
] as const)('a burst %s', (_, security) => {
  const usual = getDefaultHighWaterMark(false);
  afterEach(() => setDefaultHighWaterMark(false, usual));

  it.each([1, usual, 2 ** 24])('ends with `drained` if streams buffer %i bytes by default', async (bytes) => {
    setDefaultHighWaterMark(false, bytes);
    const a = await peers.start({ name: 'a', security });
    const b = await peers.start({ name: 'b', security });
    await link(a, b);
    // The kernel takes the small ones at once, so the socket itself reports nothing.
    for (const [index, length] of [DRAINED_BYTES, 300_000, 4_000_000, 300_000].entries()) {
      a.drains = 0;
      a.say(b, 'x'.repeat(length));
      await until(() => b.frames.length > index && a.drains > 0, `${length} bytes have left`);
    }
  });
});

describe('a slow peer', () => {
  it('loses its link when its backlog is full; `drained` reports that it has caught up', async () => {
    const a = await peers.start({ name: 'a', backlogBytesMax: 32 * 1024 * 1024 });
    const relay = await TcpProxy.start(a.port);
    const b = await peers.start({ name: 'b' });
    b.transport.dial(relay.address);
    await linked(a, b);

    relay.hold();
    const block = 'x'.repeat(1_000_000);
    for (let sent = 0; sent < 16; sent++) a.say(b, block);
    await until(() => a.transport.backlog(b.self.incarnation) > 1_000_000, 'the kernel takes no more');
    relay.release();
    await until(() => b.frames.length === 16, 'b has caught up');
    await until(() => a.drains > 0 && a.transport.backlog(b.self.incarnation) === 0, 'a knows it');

    relay.hold();
    for (let sent = 0; sent < 64; sent++) a.say(b, block);
    await until(() => a.linked.size === 0, 'a has given up');
    expect(a.reasons).toEqual(['backlogFull']);
    expect(a.log).toEqual(['up b', 'down b']);
    await relay.close();
  });

  it('throws when a frame to send is too long', async () => {
    const a = await peers.start({ name: 'a', frameBytesMax: 1_000 });
    const b = await peers.start({ name: 'b', frameBytesMax: 1_000 });
    await link(a, b);
    a.say(b, 'x'.repeat(1_000));
    expect(() => a.say(b, 'x'.repeat(1_001))).toThrow('a frame of 1001 bytes');
    await until(() => b.frames.length === 1, 'the frame is there');
  });
});

describe('listening and closing', () => {
  it.each([
    ['linux', 'ports below 1024 need privileges'],
    ['win32', 'Windows or another program has reserved the port'],
  ] as const)('explains EACCES on %s', async (platform, advice) => {
    const real = process.platform;
    Object.defineProperty(process, 'platform', { value: platform });
    const listen = jest.spyOn(Server.prototype, 'listen').mockImplementation(function (this: Server) {
      process.nextTick(() =>
        this.emit('error', Object.assign(new Error('listen EACCES'), { code: 'EACCES' })),
      );
      return this;
    });
    try {
      await expect(TestPeer.listen({})).rejects.toThrow(advice);
    } finally {
      listen.mockRestore();
      Object.defineProperty(process, 'platform', { value: real });
    }
  });

  it('reports a port that is in use', async () => {
    const a = await peers.start();
    await expect(TestPeer.listen({ port: a.port })).rejects.toMatchObject({
      code: 'CLUSTER_BIND_FAILED',
      message: expect.stringContaining(`127.0.0.1:${a.port}: the port is in use`),
    });
    await expect(TestPeer.listen({ host: '192.0.2.1' })).rejects.toMatchObject({
      code: 'CLUSTER_BIND_FAILED',
    });
  });

  it('accepts connections before the start, and answers them after it', async () => {
    const a = await peers.start({ name: 'a' });
    const b = await peers.listen({ name: 'b' });
    a.dial(b);
    await until(() => a.transport.counters().bytesOut > 0, 'a has spoken');
    b.start();
    await linked(a, b);
    expect([a.log, b.log]).toEqual([['up b'], ['up a']]);
  });

  it('can be started again as another incarnation', async () => {
    const a = await peers.start({ name: 'a' });
    const b = await peers.start({ name: 'b' });
    await link(a, b);
    const reborn = { ...a.self, incarnation: 'c'.repeat(32) as Incarnation };
    a.linked.clear();
    a.transport.start(reborn, a);
    await until(() => b.linked.size === 0, 'the old link is gone');
    b.dial(a);
    await until(() => b.linked.has(reborn.incarnation), 'b knows the new one');
    expect(b.log).toEqual(['up a', 'down a', 'up a']);
  });

  it('completes no handshake of its former incarnation', async () => {
    const a = await peers.start({ name: 'a', incarnation: 'a' });
    const b = await peers.listen({ name: 'b', incarnation: 'b' });
    const socket = connect(a.port, '127.0.0.1').on('error', () => undefined);
    const limits = { frameBytesMax: 1_000, backlogBytesMax: 1_000 };
    const raw = new Link(socket, limits, { bytesIn: 0, bytesOut: 0 });
    let frames = 0;
    raw.serve({ frame: () => void frames++, closed: () => undefined });
    raw.send(
      encodeHandshake({
        type: 'hello',
        versions: { min: 7, max: 7 },
        cluster: 'shop',
        features: [],
        node: b.self,
      }),
    );
    await until(() => frames === 1, 'a has introduced itself');
    a.transport.start({ ...a.self, incarnation: 'c'.repeat(32) as Incarnation }, a);
    raw.send(encodeHandshake({ type: 'ready', link: 0 }));
    await until(() => socket.destroyed || frames > 1, 'a has decided');
    socket.destroy();
    expect([a.log, a.rejections]).toEqual([[], []]);
  });

  it('leaves no handle open, whatever was in progress', async () => {
    const silent = await TcpProxy.start();
    const security: LinkSecurity = { kind: 'psk', secrets: ['s'] };
    const a = await peers.start({ security, name: 'a' });
    const b = await peers.start({ security, name: 'b' });
    await link(a, b);
    a.transport.dial(silent.address);
    b.dial(a);
    const stranger = await peers.start({ name: 'stranger' });
    stranger.dial(a);
    a.say(b, 'x'.repeat(1_000_000));
    expect(Math.min(open.countSockets(), open.countTimers())).toBeGreaterThan(0);
    await Promise.all([a.transport.close(), b.transport.close(), stranger.transport.close(), silent.close()]);
    await a.transport.close();
    await new Promise(setImmediate);
    expect(open.countSockets()).toBe(0);
    expect(open.countTimers()).toBe(0);
    expect(() => a.transport.start(a.self, a)).toThrow('closed');
    a.dial(b);
    a.say(b, 'into the void');
  });

  it('does not listen when it was closed while binding its port (N6)', async () => {
    const options = { cluster: 'shop', host: '127.0.0.1', port: 0, security: { kind: 'plain' } } as const;
    const transport = createTcpTransport(options);
    const listening = transport.listen();
    await transport.close();
    await listening;
    await new Promise(setImmediate);
    expect(open.countSockets()).toBe(0);
  });
});
