import { randomBytes } from 'node:crypto';
import { createServer } from 'node:net';
import type { AddressInfo, Server } from 'node:net';
import { once } from 'node:events';
import { freePort } from '../../../../../scripts/free-port.js';
import type { ClusterStrategy, StrategyContext } from '../../backend/cluster-strategy.js';
import { names, register } from './epmd-client.js';
import { epmd } from './epmd.js';
import type { EpmdOptions } from './epmd.js';
import { until } from '../../support/until.fixture.js';

async function listening(server: Server): Promise<number> {
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  return (server.address() as AddressInfo).port;
}

describe('epmd', () => {
  let port = 0;
  const started: ClusterStrategy[] = [];
  const notes: string[] = [];

  const context = (name: string, own: number, cluster = 'default'): StrategyContext => ({
    cluster,
    secrets: [],
    self: { name, incarnation: randomBytes(16).toString('hex'), host: '127.0.0.1', port: own },
    loopbackOnly: true,
    found: () => undefined,
    wake: () => undefined,
    rejected: () => undefined,
    note: (text) => notes.push(text),
  });
  const start = async (
    name: string,
    own: number,
    cluster?: string,
    options: EpmdOptions = {},
  ): Promise<ClusterStrategy> => {
    const strategy = epmd({ port, ...options }).create({});
    await strategy.start?.(context(name, own, cluster));
    started.push(strategy);
    return strategy;
  };
  const discover = async (strategy: ClusterStrategy): Promise<string[]> =>
    (await strategy.discover(AbortSignal.timeout(5_000))).toSorted();
  const registered = (): Promise<readonly string[]> => names({ host: '127.0.0.1', port }).catch(() => []);

  beforeEach(async () => {
    port = await freePort();
    notes.length = 0;
  });

  afterEach(async () => {
    await Promise.all(started.splice(0).map(async (strategy) => strategy.stop?.()));
  });

  it('connects the nodes of a host without a port mapper (D1)', async () => {
    const [a, b, c] = [await start('a@vm', 4001), await start('b@vm', 4002), await start('c@vm', 4003)];
    expect(await discover(a)).toEqual(['127.0.0.1:4002', '127.0.0.1:4003']);
    expect(await discover(b)).toEqual(['127.0.0.1:4001', '127.0.0.1:4003']);
    expect(await discover(c)).toEqual(['127.0.0.1:4001', '127.0.0.1:4002']);
    expect((await registered()).toSorted()).toEqual(['a', 'b', 'c']);
  });

  it('moves the port mapper to another node when its process ends (D2)', async () => {
    const [first, b, c] = [await start('a@vm', 4001), await start('b@vm', 4002), await start('c@vm', 4003)];
    await first.stop?.();
    await until(async () => (await registered()).length === 2);
    expect(await discover(b)).toEqual(['127.0.0.1:4003']);
    expect(await discover(c)).toEqual(['127.0.0.1:4002']);
    expect(await discover(await start('d@vm', 4004))).toEqual(['127.0.0.1:4002', '127.0.0.1:4003']);
  });

  it('returns no more contact points after `stop`, and can start again (D4)', async () => {
    const [a, b] = [await start('a@vm', 4001), await start('b@vm', 4002)];
    await b.stop?.();
    await until(async () => (await registered()).length === 1);
    expect(await discover(a)).toEqual([]);
    await b.start?.(context('b@vm', 4005));
    expect(await discover(a)).toEqual(['127.0.0.1:4005']);
  });

  it('ignores other clusters and other programs', async () => {
    const mine = await start('a@vm', 4001);
    await start('z@vm', 4009, 'other');
    const foreign = [
      Buffer.alloc(0),
      Buffer.from('{"id":1}'),
      Buffer.from('null'),
      Buffer.from('{"nestCluster":1}'),
    ];
    const sockets = await Promise.all(
      foreign.map((extra, n) => register({ host: '127.0.0.1', port }, `erlang${n}`, 5000 + n, extra)),
    );
    expect(await discover(mine)).toEqual([]);
    for (const socket of sockets) socket?.destroy();
  });

  it('registers under another name if its own is taken', async () => {
    const [a, b] = [await start('shop@vm', 4001), await start('shop@vm', 4002, 'other')];
    const [c] = [await start('shop@vm', 4003)];
    expect(await discover(a)).toEqual(['127.0.0.1:4003']);
    expect(await discover(c)).toEqual(['127.0.0.1:4001']);
    expect(await discover(b)).toEqual([]);
    expect(await registered()).toContain('shop');
  });

  // Only Linux refuses at once on further loopback addresses.
  if (process.platform === 'linux')
    it('uses the hosts that answer, and reports the others (D3)', async () => {
      const a = await start('a@vm', 4001, 'default', { hosts: ['127.0.0.9', '127.0.0.8'] });
      await start('b@vm', 4002);
      expect(await discover(a)).toEqual(['127.0.0.1:4002']);
      expect(notes).toEqual([
        'port mappers without an answer: 127.0.0.9: ECONNREFUSED; 127.0.0.8: ECONNREFUSED',
      ]);
    });

  it('fails to start if another program has the port, and starts later (D3)', async () => {
    const other = createServer((socket) => socket.resume().end('SSH-2.0\r\n'));
    port = await listening(other);
    await expect(start('a@vm', 4001)).rejects.toThrow(/is not a port mapper/);
    other.close();
    await once(other, 'close');
    await expect(start('a@vm', 4001)).resolves.toBeDefined();
  });

  it('knows the voters if the names of all nodes are configured (L5)', () => {
    const strategy = epmd().create({ CLUSTER_EPMD_HOSTS: 'shop@one, shop@two,shop2@two' });
    expect(strategy.voters?.()).toEqual(['shop@one', 'shop@two', 'shop2@two']);
    expect(epmd({ hosts: ['one', 'two'] }).create({})).not.toHaveProperty('voters');
    expect(epmd().create({})).not.toHaveProperty('voters');
    expect(strategy.carriesPort).toBe(true);
  });

  it('warns if this node is not in the list', async () => {
    await start('a@127.0.0.1', 4001, 'default', { hosts: ['a@127.0.0.1', 'b@127.0.0.1'] });
    expect(notes).toEqual([]);
    await start('c@127.0.0.1', 4003, 'default', { hosts: ['a@127.0.0.1', 'b@127.0.0.1'] });
    expect(notes).toEqual([expect.stringMatching(/c@127\.0\.0\.1 is none of the names.*no vote/)]);
  });

  it('reports invalid settings', () => {
    const problems = (hosts: string): readonly string[] =>
      epmd()
        .problems({ CLUSTER_EPMD_HOSTS: hosts, CLUSTER_EPMD_PORT: 'x' })
        .map(({ variable }) => variable ?? '');
    expect(problems('one,two')).toEqual(['CLUSTER_EPMD_PORT']);
    expect(problems('shop@one,two')).toEqual(['CLUSTER_EPMD_HOSTS', 'CLUSTER_EPMD_PORT']);
    expect(problems('@one')).toEqual(['CLUSTER_EPMD_HOSTS', 'CLUSTER_EPMD_PORT']);
    expect(problems('shop@')).toEqual(['CLUSTER_EPMD_HOSTS', 'CLUSTER_EPMD_PORT']);
  });
});
