/** Redis as people run it: few rights, backups, full memory, Sentinel and Redis Cluster. */
import { execFile, fork } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { Socket } from 'node:net';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { Cluster, Redis } from 'ioredis';
import { createClient, createCluster, createSentinel } from 'redis';
import type { RedisClient } from '@nest-cluster/redis';
import type { TestNode } from '@nest-cluster/testing';
import { freePort } from '../../support/free-port.js';
import { until } from '../../support/until.js';
import { documented } from './documented.js';
import { byRedis, SHORT_LEASE } from './engines.js';
import { Scope, useEverything, works } from './nodes.js';
import { CLIENTS } from './redis-rig.js';
import {
  ask,
  describeRedis,
  laggingReplica,
  REDIS_PROGRAM,
  startRedis,
  startSentinel,
} from './redis-server.js';
import type { ServerProcess } from './server-process.js';
import { ServiceAddress } from './service-address.js';

const LOGIN = { username: 'shop', password: 'secret' };
const at = ({ port }: { readonly port: number }) => ({ host: '127.0.0.1', port });

describeRedis('Redis in operation', () => {
  const scope = Scope.ofEachTest();
  const start = (client: RedisClient, index = 0) =>
    scope.node({ ...byRedis({ client }, SHORT_LEASE), cluster: `shop-${index}` });
  /** A server with the documented user. */
  const serve = async (...options: readonly string[]): Promise<ServerProcess> => {
    const server = scope.own(await startRedis(...options));
    for (const line of documented('ACL SETUSER').flatMap((block) => block.split('\n')))
      expect(await ask(server.port, 'ACL', ...line.split(' ').slice(1))).toBe('OK');
    return server;
  };
  const says = ({ port }: ServerProcess, text: string, command: string, ...args: readonly string[]) =>
    until(text, async () => (await ask(port, command, ...args)).includes(text));

  afterEach(() => jest.restoreAllMocks());

  it('needs only the documented rights, also in another database, and names a missing one', async () => {
    const { port } = await serve();
    const url = `redis://shop:secret@127.0.0.1:${port}/1`;
    const nodes = await Promise.all(
      [new Redis(url, { lazyConnect: true }), createClient({ url })].map(start),
    );
    await Promise.all(nodes.map(useEverything));
    expect(await ask(port, 'ACL', 'LOG')).not.toMatch(/object,(?!client)/);
    await ask(port, 'ACL', 'SETUSER', 'shop', '-hset');
    await expect(nodes[0]?.store.set('a', 1)).rejects.toThrow('grant the user the permissions');
  });

  it('writes by the hash of its script, and once and in order if Redis forgets or forbids that', async () => {
    const { port } = await serve();
    const url = `redis://shop:secret@127.0.0.1:${port}`;
    const nodes = await Promise.all(
      [new Redis(url, { lazyConnect: true }), createClient({ url })].map(start),
    );
    await Promise.all(nodes.map(({ store }) => store.whenReady()));
    const write = async (key: string): Promise<string> => {
      await ask(port, 'CONFIG', 'RESETSTAT');
      for (const { store } of nodes) {
        await store.set(`${key}-once`, 1, { if: 'absent' });
        await Promise.all([store.set(key, 1), store.delete(key), store.set(key, 'ü')]);
        expect(await store.read(key)).toMatchObject({ value: 'ü' });
      }
      return ask(port, 'INFO', 'commandstats');
    };
    await write('first');
    expect(await write('known')).toMatch(/evalsha:.*rejected_calls=0,failed_calls=0/);
    await ask(port, 'SCRIPT', 'FLUSH');
    // Once for each script: those for writes and reads, and that for changes if a node polls meanwhile.
    expect(await write('forgotten')).toMatch(/evalsha:.*failed_calls=[1-3]\b/);
    await ask(port, 'ACL', 'SETUSER', 'shop', '-evalsha');
    expect(await write('forbidden')).toMatch(/evalsha:.*rejected_calls=[2-6],/);
  });

  it('takes a new password from the client', async () => {
    const server = await serve();
    const login = { ...LOGIN };
    const ioredis = new Redis({ ...at(server), ...login, lazyConnect: true });
    const credentialsProvider = {
      type: 'async-credentials-provider',
      credentials: async () => login,
    } as const;
    const nodes = await Promise.all(
      [ioredis, createClient({ socket: at(server), credentialsProvider })].map(start),
    );
    await Promise.all(nodes.map(works));
    await ask(server.port, 'ACL', 'SETUSER', 'shop', 'resetpass', '>next');
    await ask(server.port, 'CLIENT', 'KILL', 'USER', 'shop');
    await scope.logged(/WRONGPASS.*check user and password/);
    ioredis.options.password = login.password = 'next';
    await Promise.all(nodes.map(works));
  });

  it('distinguishes a backup from a replica, also from one that is away', async () => {
    const server = await serve('--appendonly', 'yes');
    const cli = join(dirname(REDIS_PROGRAM ?? ''), 'redis-cli');
    await promisify(execFile)(cli, ['-p', String(server.port), '--rdb', join(server.folder, 'backup')]);
    const node = await start(CLIENTS.ioredis(server.port));
    await works(node);
    const guarantees = ({ leadership, store } = node) => `${leadership.guarantee} ${store.status.guarantee}`;
    expect(guarantees()).toBe('engine engine');
    scope.own(await laggingReplica(server));
    for (const each of [node, await start(CLIENTS.redis(server.port), 1)])
      await until('it knows of the replica', () => guarantees(each) === 'best-effort best-effort');
  });

  it('refuses only sets while the memory is full', async () => {
    const server = await serve();
    const client = new Redis({ ...at(server), ...LOGIN, lazyConnect: true });
    const { store } = await start(client);
    for (const key of ['a', 'b']) await store.set(key, 1);
    await ask(server.port, 'CONFIG', 'SET', 'maxmemory', '1');
    const refused = (key: string) =>
      expect(store.set(key, 1)).rejects.toThrow(/was not written: OOM.*raise maxmemory/);
    await Promise.all([refused('x'), store.delete('a')]);
    await Promise.all([store.delete('b'), refused('y')]);
    expect(store.size).toBe(0);
    const next = await start(client, 1);
    await until('a new cluster has a leader and the store', () => next.isLeader && next.store.ready);
    expect(await ask(server.port, 'PTTL', 'nest-cluster:{shop-1}:lease')).toBe('-1');
    expect(await ask(server.port, 'HLEN', 'nest-cluster:{shop-1}:nodes')).toBe('1');
  });

  /** The primary freezes, and never answers again. Resolves with a function that counts the sockets that are left. */
  const failOver = async (
    clients: readonly RedisClient[],
    primary: ServerProcess,
    takeOver: () => Promise<unknown>,
  ) => {
    const connects = jest.spyOn(Socket.prototype, 'connect');
    const nodes = await Promise.all(clients.map(start));
    await Promise.all(nodes.map(works));
    primary.signal('SIGSTOP');
    await until('no node leads', () => nodes.every((node) => !node.isLeader));
    await takeOver();
    await Promise.all(nodes.map(works));
    await Promise.all(nodes.map((node) => node.stop()));
    return () => (connects.mock.contexts as Socket[]).filter(({ destroyed }) => !destroyed).length;
  };

  it('follows a fail-over by Sentinel, although the first sentinel is silent', async () => {
    const primary = await serve();
    const replica = await serve('--replicaof', '127.0.0.1', String(primary.port));
    await says(replica, 'master_link_status:up', 'INFO');
    const sentinel = scope.own(await startSentinel(primary));
    const sentinels = [scope.own(await ServiceAddress.start('silence')), sentinel].map(at);
    const clients = [
      new Redis({ sentinels, name: 'main', ...LOGIN, lazyConnect: true }),
      createSentinel({ name: 'main', sentinelRootNodes: sentinels, nodeClientOptions: LOGIN }),
    ];
    const left = await failOver(clients, primary, () =>
      ask(sentinel.port, 'SENTINEL', 'SET', 'main', 'down-after-milliseconds', '3000'),
    );
    await until('all connections are closed', () => left() === 0);
  });

  it.each([
    ['leaves the former primary as soon as Sentinel announces a planned fail-over', false],
    ['loses no write in a planned fail-over with the documented pause', true],
  ])('%s', async (_, isPaused) => {
    const primary = await serve();
    const replica = await serve('--replicaof', '127.0.0.1', String(primary.port));
    await says(replica, 'master_link_status:up', 'INFO');
    const sentinel = scope.own(await startSentinel(primary));
    const sentinels = [at(sentinel)];
    const nodes = await Promise.all(
      [
        new Redis({ sentinels, name: 'main', ...LOGIN, lazyConnect: true }),
        createSentinel({ name: 'main', sentinelRootNodes: sentinels, nodeClientOptions: LOGIN }),
      ].map(start),
    );
    await Promise.all(nodes.map(works));
    if (isPaused) await ask(primary.port, 'CLIENT', 'PAUSE', '10000', 'WRITE');
    // Sentinel then cannot make it a replica, so a node that misses the announcement stays for good.
    else expect(await ask(primary.port, 'ACL', 'SETUSER', 'default', '-slaveof', '-replicaof')).toBe('OK');
    await says(sentinel, 'OK', 'SENTINEL', 'FAILOVER', 'main');
    // A write that meets the announcement fails, and would lead to a new connection by itself.
    if (!isPaused) await says(sentinel, `port,${replica.port}`, 'SENTINEL', 'MASTER', 'main');
    const countLost = async ({ store }: TestNode, index: number): Promise<number> => {
      const hasKey = async (key: string): Promise<boolean> =>
        (await ask(replica.port, 'HKEYS', `nest-cluster:{shop-${index}}:store`)).includes(key);
      let lost = 0;
      await says(replica, 'role:master', 'INFO');
      await until('a write reaches the new primary', async () => {
        const key = randomUUID();
        await store.set(key, 1);
        if (await hasKey(key)) return true;
        lost++;
        return false;
      });
      return lost;
    };
    const lost = await Promise.all(nodes.map(countLost));
    expect(isPaused ? lost.join() : await ask(primary.port, 'ROLE')).toMatch(isPaused ? /^0,0$/ : /^master/);
  });

  it('leaves the former primary although the sentinel is not yet connected to the new one', async () => {
    const primary = await serve();
    const replica = await serve('--replicaof', '127.0.0.1', String(primary.port));
    await says(replica, 'master_link_status:up', 'INFO');
    const sentinel = scope.own(await startSentinel(primary));
    const proxy = scope.own(await ServiceAddress.start(sentinel.port));
    const client = createSentinel({ name: 'main', sentinelRootNodes: [at(proxy)], nodeClientOptions: LOGIN });
    const node = await start(client);
    await works(node);
    // A real sentinel is in that state only for a moment, which a client may or may not meet.
    let maskedUntil = Infinity;
    proxy.rewrite = (bytes) => {
      const text = bytes.toString('latin1');
      const masked = text.replace('flags\r\n$6\r\nmaster', () => 'flags\r\n$19\r\nmaster,disconnected');
      if (masked === text || !text.includes(`\n${replica.port}\r`)) return bytes;
      maskedUntil = Math.min(maskedUntil, performance.now() + 3_000);
      return performance.now() < maskedUntil ? Buffer.from(masked, 'latin1') : bytes;
    };
    expect(await ask(primary.port, 'ACL', 'SETUSER', 'default', '-slaveof', '-replicaof')).toBe('OK');
    await says(sentinel, 'OK', 'SENTINEL', 'FAILOVER', 'main');
    await until('the sentinel has doubted the new primary', () => performance.now() > maskedUntil);
    await until('a write reaches the new primary', async () => {
      const key = randomUUID();
      await node.store.set(key, 1);
      return (await ask(replica.port, 'HKEYS', 'nest-cluster:{shop-0}:store')).includes(key);
    });
  });

  it('outlives a sentinel that stops behind a proxy, and hears it again, with ioredis 5', async () => {
    const primary = scope.own(await startRedis());
    const [first, second] = [
      scope.own(await startSentinel(primary)),
      scope.own(await startSentinel(primary)),
    ];
    const proxy = scope.own(await ServiceAddress.start(second.port));
    const node = fork(
      join(__dirname, '../../programs/sentinel-node.mjs'),
      [first.port, proxy.port].map(String),
      { env: {}, silent: true },
    );
    scope.defer(() => void node.kill('SIGKILL'));
    let errors = '';
    node.stderr?.on('data', (text) => (errors += text));
    const countListeners = async ({ port }: ServerProcess) =>
      (await ask(port, 'CLIENT', 'LIST')).split(' sub=1').length - 1;
    await until('both connections listen', async () => (await countListeners(second)) === 2);
    const { all } = proxy.connections;
    await second.kill();
    await until('the node has tried for a while', () => errors !== '' || proxy.connections.all > all + 24);
    expect(errors).toBe('');
    proxy.leadTo(first.port);
    await until('they listen again', async () => (await countListeners(first)) === 4);
    node.send('write');
    expect(await once(node, 'message')).toContainEqual(expect.stringMatching(/^5[.]/));
  });

  it('follows a fail-over of Redis Cluster', async () => {
    const member = async () => {
      const bus = String(await freePort());
      const server = await serve(
        '--cluster-enabled',
        'yes',
        '--cluster-announce-ip',
        '127.0.0.1',
        '--cluster-port',
        bus,
      );
      return Object.assign(server, { bus });
    };
    const [primary, replica] = [await member(), await member()];
    await ask(primary.port, 'CLUSTER', 'ADDSLOTSRANGE', '0', '16383');
    await ask(replica.port, 'CLUSTER', 'MEET', '127.0.0.1', String(primary.port), primary.bus);
    await says(replica, 'OK', 'CLUSTER', 'REPLICATE', await ask(primary.port, 'CLUSTER', 'MYID'));
    await says(replica, 'master_link_status:up', 'INFO');
    const roots = [primary, replica].map(at);
    const clients = [
      new Cluster(roots, { lazyConnect: true, redisOptions: LOGIN }),
      createCluster({ rootNodes: roots.map((socket) => ({ socket })), defaults: LOGIN }),
    ];
    const left = await failOver(clients, primary, () => ask(replica.port, 'CLUSTER', 'FAILOVER', 'TAKEOVER'));
    await until('all connections are closed', () => left() === 0);
  });
});
