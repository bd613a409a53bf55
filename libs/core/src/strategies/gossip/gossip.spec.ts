import { createSocket } from 'node:dgram';
import type { Socket } from 'node:dgram';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { freePort } from '../../../../../scripts/free-port.js';
import type {
  ClusterStrategy,
  ContactPoint,
  StrategyContext,
  StrategyRejection,
} from '../../backend/cluster-strategy.js';
import { gossip } from './gossip.js';
import type { GossipOptions } from './gossip.js';
import { until } from '../../support/until.fixture.js';
import { LOOPBACK_INTERFACE } from '../../support/platform.fixture.js';

const GROUP = '230.1.1.251';

/** A node as its strategy sees it. */
class Node {
  readonly found: ContactPoint[] = [];
  readonly rejected: StrategyRejection[] = [];
  readonly details: string[] = [];
  readonly strategy: ClusterStrategy;
  readonly context: StrategyContext;

  constructor(port: number, own: number, more: Partial<StrategyContext> = {}, options: GossipOptions = {}) {
    this.strategy = gossip({ port, ...options }).create({});
    this.context = {
      cluster: 'shop',
      secrets: [],
      self: {
        name: `n${own}@here`,
        incarnation: randomBytes(16).toString('hex'),
        host: '127.0.0.1',
        port: own,
      },
      loopbackOnly: true,
      found: (contacts) => this.found.push(...contacts),
      wake: () => undefined,
      rejected: (reason, detail) => {
        this.rejected.push(reason);
        this.details.push(detail);
      },
      ...more,
    };
  }

  async start(): Promise<this> {
    await this.strategy.start?.(this.context);
    return this;
  }

  discover(): Promise<readonly ContactPoint[]> {
    return this.strategy.discover(AbortSignal.timeout(5_000));
  }

  knows(own: number): boolean {
    return this.found.includes(`127.0.0.1:${own}`);
  }
}

/** An attacker on the same network that records everything and can send anything. */
class Stranger {
  readonly received: Buffer[] = [];
  private constructor(
    private readonly socket: Socket,
    private readonly port: number,
  ) {
    socket.on('message', (datagram) => this.received.push(datagram));
  }

  static async on(port: number): Promise<Stranger> {
    const socket = createSocket({ type: 'udp4', reuseAddr: true }).bind(port);
    await once(socket, 'listening');
    socket.addMembership(GROUP, '127.0.0.1');
    socket.setMulticastInterface('127.0.0.1');
    return new Stranger(socket, port);
  }

  send(datagram: Buffer): void {
    this.socket.send(datagram, this.port, GROUP);
  }

  close(): void {
    this.socket.close();
  }
}

describe('gossip', () => {
  let port = 0;
  const closing: (() => unknown)[] = [];

  const node = (own: number, more: Partial<StrategyContext> = {}, options: GossipOptions = {}): Node => {
    const made = new Node(port, own, more, options);
    closing.push(() => made.strategy.stop?.());
    return made;
  };
  const stranger = async (): Promise<Stranger> => {
    const made = await Stranger.on(port);
    closing.push(() => made.close());
    return made;
  };

  beforeEach(async () => {
    port = await freePort();
  });

  afterEach(() => {
    for (const close of closing.splice(0)) close();
  });

  it('advertises the configured interface, and none if all may be used', () => {
    expect(gossip({ interface: '127.0.0.1' }).create({}).identity?.()).toEqual({ host: '127.0.0.1' });
    expect(gossip({ interface: LOOPBACK_INTERFACE }).create({}).identity?.()).toEqual({ host: '127.0.0.1' });
    expect(gossip({ interface: 'not-there' }).create({}).identity?.()).toEqual({});
    expect(gossip().create({}).identity?.()).toEqual({});
  });

  it('connects nodes, in any order of their starts (D1)', async () => {
    const first = await node(4001).start();
    const second = await node(4002).start();
    await until(() => first.knows(4002) && second.knows(4001));

    const late = await node(4003).start();
    await until(() => late.knows(4001) && late.knows(4002) && first.knows(4003) && second.knows(4003));
    expect(await late.discover()).toEqual(expect.arrayContaining(['127.0.0.1:4001', '127.0.0.1:4002']));
    expect(late.found).not.toContain('127.0.0.1:4003');
  });

  it('W2: on loopback, ignores senders that claim to be on another machine', async () => {
    const far = { name: 'far', incarnation: 'ab'.repeat(16), host: '192.0.2.7', port: 4009 };
    const [near, other] = [node(4001), node(4009, { self: far })];
    await near.start();
    await other.start();
    await until(() => near.rejected.includes('gossipForged') && other.knows(4001));
    expect(near.found).toEqual([]);
  });

  it('finds nodes again with every discovery (D2)', async () => {
    const [first, second] = [await node(4001).start(), await node(4002).start()];
    await until(() => first.knows(4002) && second.knows(4001));
    first.found.length = 0;
    expect(await second.discover()).toEqual(['127.0.0.1:4001']);
    await until(() => first.knows(4002));
  });

  it('encrypts with the first secret, and decrypts with any (W3, W4)', async () => {
    const spy = await stranger();
    const old = await node(4001, { secrets: ['old'] }).start();
    const rotated = await node(4002, { secrets: ['new', 'old'] }).start();
    // The node with both secrets can decrypt datagrams with the old one. The other direction works after the
    // restart of the old node.
    await until(() => rotated.knows(4001) && old.rejected.includes('unknownKey'));
    expect(old.found).toEqual([]);
    expect(old.details[0]).toMatch(
      /unknown key [0-9a-f]{16}: its sender has another secret, or no secret and another user \(from 127\.0\.0\.1\)/,
    );
    expect(Buffer.concat(spy.received).toString('latin1')).not.toMatch(/here|4001|shop/);
  });

  it('separates clusters with different names or secrets (W4)', async () => {
    const shop = await node(4001, { secrets: ['a'] }).start();
    const bank = await node(4002, { secrets: ['a'], cluster: 'bank' }).start();
    const open = await node(4003).start();
    await until(() => shop.rejected.includes('gossipOtherCluster') && shop.rejected.includes('unknownKey'));
    await until(() => bank.rejected.includes('gossipOtherCluster') && open.rejected.includes('unknownKey'));
    expect([shop.found, bank.found, open.found]).toEqual([[], [], []]);
  });

  it('drops replayed, forged and damaged datagrams, and keeps working (W4, W5)', async () => {
    const spy = await stranger();
    const secrets = ['a'];
    const [victim, other] = [await node(4001, { secrets }).start(), await node(4002, { secrets }).start()];
    await until(() => victim.knows(4002));
    const { length: rejectedBefore } = victim.rejected;
    expect(rejectedBefore).toBe(0);

    await other.strategy.stop?.();
    const recorded = [...spy.received];
    victim.found.length = 0;
    for (const datagram of recorded) spy.send(datagram);
    await until(() => victim.rejected.includes('gossipReplayed'));

    const [genuine] = recorded;
    if (!genuine) throw new Error('nothing was recorded');
    const forged = Buffer.from(genuine);
    forged.writeUInt8(forged.readUInt8(40) ^ 1, 40);
    spy.send(forged);
    await until(() => victim.rejected.includes('gossipForged'));
    for (const rubbish of [Buffer.from('?'), randomBytes(60), randomBytes(9_000), genuine.subarray(0, 40)])
      spy.send(rubbish);
    await until(() => victim.rejected.filter((reason) => reason === 'gossipInvalid').length >= 4);
    expect(victim.found).toEqual([]);

    const third = await node(4003, { secrets }).start();
    await until(() => victim.knows(4003) && third.knows(4001));
  });

  it('is silent after `stop`, and can start again (D4)', async () => {
    const gone = await node(4001).start();
    await until(() => true);
    await gone.strategy.stop?.();
    const spy = await stranger();
    const asking = await node(4002).start();
    await until(() => spy.received.length >= 3);
    expect(asking.found).toEqual([]);
    // Incarnations are hexadecimal and may contain the same digits.
    expect(spy.received.some((datagram) => datagram.includes('"port":4001'))).toBe(false);

    await gone.start();
    await until(() => asking.knows(4001) && gone.knows(4002));
  });

  it('causes few answers, no matter how many nodes receive a query', async () => {
    const spy = await stranger();
    const nodes = await Promise.all(Array.from({ length: 30 }, (_, n) => node(5000 + n).start()));
    await until(() => nodes.every(({ found }) => new Set(found).size === 29));
    const asks = (): number => spy.received.filter((datagram) => datagram.includes('"ask"')).length;
    const heres = (): number => spy.received.filter((datagram) => datagram.includes('"here"')).length;
    // Waits for most of the five queries of each node. If this process stalls, all thirty answer before they
    // receive each other's answers.
    await until(() => asks() >= 120);
    await until(() => heres() > 0);
    expect(heres()).toBeLessThan(asks());
  });

  it('replaces a wildcard host by the source address', async () => {
    const first = await node(4001).start();
    const { self } = first.context;
    await node(4002, { self: { ...self, incarnation: '0'.repeat(32), host: '0.0.0.0', port: 4002 } }).start();
    await until(() => first.found.length > 0);
    expect(first.found[0]).toBe('127.0.0.1:4002');
  });

  // Only the loopback interface of Linux carries broadcasts.
  if (process.platform === 'linux')
    it('supports broadcast for networks without multicast', async () => {
      const options = { broadcastOnly: true };
      const [first, second] = [await node(4001, {}, options).start(), await node(4002, {}, options).start()];
      await until(() => second.knows(4001));
      expect(await second.discover()).toEqual(['127.0.0.1:4001']);
      await until(() => first.knows(4002));
    });

  it('reports interfaces that it cannot use, and can start later (D3)', async () => {
    const lost = node(4001, {}, { interface: 'nosuch0' });
    await expect(lost.start()).rejects.toThrow(/no network interface \(only loopback.*nosuch0: not there/);
    const notes: string[] = [];
    const options = { interface: ['nosuch0', '127.0.0.1'] };
    const chosen = await node(4002, { note: (text) => notes.push(text) }, options).start();
    expect(notes).toEqual(['skipped network interfaces: nosuch0: not there']);
    const named = await node(4003, {}, { interface: LOOPBACK_INTERFACE }).start();
    await until(() => chosen.knows(4003) && named.knows(4002));
  });

  it('fails to start while another program has the port exclusively, and starts later (D3)', async () => {
    const holder = createSocket('udp4').bind(port, GROUP);
    await once(holder, 'listening');
    const first = node(4001);
    await expect(first.start()).rejects.toThrow(/EADDRINUSE/);
    await new Promise<void>((resolve) => holder.close(() => resolve()));
    await first.start();
    const second = await node(4002).start();
    await until(() => first.knows(4002) && second.knows(4001));
  });
});

describe('the settings of gossip', () => {
  it('come from code, the environment and the defaults, in this order', async () => {
    const port = await freePort();
    const env = { CLUSTER_GOSSIP_PORT: String(port), CLUSTER_GOSSIP_INTERFACE: 'nosuch0, nosuch1' };
    const { context } = new Node(port, 4001);
    await expect(gossip().create(env).start?.(context)).rejects.toThrow(
      /nosuch0: not there; nosuch1: not there/,
    );
    const byCode = gossip({ interface: 'nosuch2' }).create(env);
    await expect(byCode.start?.(context)).rejects.toThrow(/nosuch2/);
  });

  it('are all reported with option, value, rule and variable if they are invalid', () => {
    const env = {
      CLUSTER_GOSSIP_PORT: '70000',
      CLUSTER_GOSSIP_ADDRESS: '10.0.0.1',
      CLUSTER_GOSSIP_TTL: 'far',
      CLUSTER_GOSSIP_BROADCAST_ONLY: 'maybe',
    };
    expect(gossip().problems({})).toEqual([]);
    expect(gossip().problems(env)).toEqual([
      {
        option: 'gossip.port',
        value: '70000',
        rule: 'a port from 1 to 65535',
        variable: 'CLUSTER_GOSSIP_PORT',
      },
      expect.objectContaining({ option: 'gossip.multicastAddress', variable: 'CLUSTER_GOSSIP_ADDRESS' }),
      expect.objectContaining({ option: 'gossip.ttl', rule: 'a whole number from 0 to 255' }),
      expect.objectContaining({ option: 'gossip.broadcastOnly', value: 'maybe', rule: 'true or false' }),
    ]);
  });
});
