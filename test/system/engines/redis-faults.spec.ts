/** What goes wrong with real Redis servers: outages, fail-overs, rights, settings and clients (L1, D2). */
import { Logger } from '@nestjs/common';
import { createClient, createCluster, createSentinel } from 'redis';
import { Cluster, Redis } from 'ioredis';
import type { LeadershipProvider, LeaseRegister, LeaseServer } from '@nest-cluster/core';
import { monotonicMs } from '@nest-cluster/core/internal';
import { redisEngine, redisLease, redisStore, type RedisClient } from '@nest-cluster/redis';
import { contactRegistry, leaseServer } from '@nest-cluster/redis/internal';
import { freePort } from '../../support/free-port.js';
import { until } from '../../support/until.js';
import { CLIENTS, join, LEASE_MS } from './redis-rig.js';
import { ask, laggingReplica, promote, describeRedis, startRedis, startSentinel } from './redis-server.js';
import { ServiceAddress } from './service-address.js';

describeRedis('Redis with faults', () => {
  let lines: string[];
  let opened: { close?(): unknown; stop?(): unknown }[];
  const signal = () => AbortSignal.timeout(10_000);

  /** Closed after the test, in reverse order. */
  const own = <Resource extends (typeof opened)[number]>(resource: Resource): Resource => {
    opened.push(resource);
    return resource;
  };
  const start = async (...options: readonly string[]) => own(await startRedis(...options));
  const lease = async (client: RedisClient): Promise<LeaseServer> =>
    own(await leaseServer({ client }, {}, 'shop'));
  const leads = (provider: LeadershipProvider): boolean => provider.leadsUntil() > monotonicMs();
  const candidate = async (client: RedisClient, name?: string): Promise<LeadershipProvider> =>
    join(own(redisLease({ client, leaseMs: LEASE_MS })), name);
  const create = async (register: LeaseRegister) => {
    const { lease: base, era } = await register.read(signal());
    const holder = { name: 'a@shop', incarnation: 'a'.repeat(32) };
    return register.write({ base, era, holder, token: 1, durationMs: LEASE_MS }, signal());
  };

  beforeEach(() => {
    [lines, opened] = [[], []];
    const record = (line: unknown): void => void lines.push(String(line));
    Logger.overrideLogger({ log: record, warn: record, error: record });
  });
  afterEach(async () => {
    for (const each of opened.reverse()) await (each.stop ?? each.close)?.call(each);
    Logger.overrideLogger(['log', 'warn', 'error']);
  });

  it('has no leader while the server is suspended, and one afterwards', async () => {
    const server = await start();
    const nodes = [
      await candidate(CLIENTS.ioredis(server.port), 'a@shop'),
      await candidate(CLIENTS.redis(server.port), 'b@shop'),
    ];
    const leaders = (): number => {
      const count = nodes.filter(leads).length;
      expect(count).toBeLessThan(2);
      return count;
    };
    await until('a node leads', () => leaders() === 1);
    server.signal('SIGSTOP');
    await until('the lease has expired', () => leaders() === 0);
    server.signal('SIGCONT');
    await until('a node leads again', () => leaders() === 1);
  });

  it('reaches the new server after a fail-over that left the connections open', async () => {
    const [old, next] = [await start(), await start()];
    const address = own(await ServiceAddress.start(old.port));
    const node = await candidate(CLIENTS.ioredis(address.port));
    await until('it leads', () => leads(node));
    address.abandon(next.port);
    await until('it has written to the new server', async () =>
      (await ask(next.port, 'KEYS', '*')).includes('nest-cluster:{shop}:lease'),
    );
  });

  it('notices that a primary was a replica in between, although its data is the same (L1)', async () => {
    const server = await start();
    const register = (await lease(CLIENTS.ioredis(server.port))).register();
    await create(register);
    const before = await register.read(signal());
    await ask(server.port, 'REPLICAOF', '127.0.0.1', '1');
    await expect(register.read(signal())).rejects.toThrow('READONLY');
    await promote(server);
    const after = await register.read(signal());
    expect(after.lease).toEqual(before.lease);
    expect(after.era).not.toBe(before.era);
  });

  it('reports best-effort leadership once the server has a replica, and logs it once', async () => {
    const server = await start();
    const node = await candidate(CLIENTS.redis(server.port));
    await until('it leads', () => leads(node));
    expect([node.guarantee, node.limits, lines]).toEqual(['engine', [], []]);
    own(await laggingReplica(server));
    await until('it knows the replica', () => node.guarantee === 'best-effort');
    await until('it has renewed the lease', async () => lines.length > 0);
    const limit = 'While Redis fails over, two nodes may lead until the former primary refuses writes.';
    expect(node.limits).toEqual([limit]);
    expect(lines).toEqual([`the guarantee of redis-lease is best-effort, with a limit: ${limit}`]);
  });

  it('may have two leaders while the former primary accepts writes, as the limit says', async () => {
    const server = await start();
    const former = await candidate(CLIENTS.redis(server.port), 'a@shop');
    await until('it leads', () => leads(former));
    const replica = own(await laggingReplica(server));
    await promote(replica);
    const next = await candidate(CLIENTS.redis(replica.port), 'b@shop');
    await until('both lead', () => leads(former) && leads(next));
    await ask(server.port, 'REPLICAOF', '127.0.0.1', String(replica.port));
    await until('only the next one leads', () => !leads(former) && leads(next));
  });

  it('warns once if the server may delete the lease', async () => {
    const server = await start('--maxmemory', '100mb', '--maxmemory-policy', 'volatile-lru');
    const register = (await lease(CLIENTS.ioredis(server.port))).register();
    await register.read(signal());
    expect(lines).toEqual([]);
    await ask(server.port, 'CONFIG', 'SET', 'maxmemory-policy', 'allkeys-lru');
    for (let round = 0; round < 3; round++) await register.read(signal());
    expect(lines).toEqual([expect.stringContaining('set maxmemory-policy to noeviction')]);
  });

  it('logs a wrong password once, with both clients', async () => {
    const server = await start();
    await ask(server.port, 'ACL', 'SETUSER', 'shop', 'on', '>secret');
    const url = `redis://shop:wrong@127.0.0.1:${server.port}`;
    await candidate(new Redis(url, { lazyConnect: true }));
    await candidate(createClient({ url }));
    await until('both have tried again', async () => {
      const [, count] = /WRONGPASS:count=(\d+)/.exec(await ask(server.port, 'INFO', 'errorstats')) ?? [];
      return Number(count) > 8;
    });
    const lease = 'the lease in Redis (nest-cluster:{shop}:lease)';
    // On a busy machine, the first connection may take longer than a request.
    expect(lines.filter((line) => line.includes('WRONGPASS'))).toEqual(
      Array(2).fill(expect.stringContaining(`${lease} cannot be read, which is retried: WRONGPASS`)),
    );
  });

  it('works although the client of the application is blocked, or has given up', async () => {
    const server = await start();
    const blocked = new Redis({ port: server.port });
    own({ close: () => blocked.disconnect() });
    blocked.blpop('no-such-list', 0).catch(() => undefined);
    expect(await create((await lease(blocked)).register())).toMatchObject({ token: 1 });

    const ended = new Redis({ port: server.port, retryStrategy: null, enableOfflineQueue: false });
    const register = (await lease(ended)).register('other');
    await register.read(signal());
    await server.kill();
    await until('the client has ended', () => ended.status === 'end');
    const isRefused = (error: Error) => error.message.includes('ECONNREFUSED');
    await until('the reason is reported', () => register.read(signal()).then(() => false, isRefused));
    await server.start();
    expect(await create(register)).toMatchObject({ token: 1 });
  });

  it('works with Sentinel, although one of the sentinels is down', async () => {
    const server = await start();
    const { port } = own(await startSentinel(server));
    const sentinels = [1, port].map((each) => ({ host: '127.0.0.1', port: each }));
    const clients = [
      new Redis({ sentinels, name: 'main', lazyConnect: true }),
      createSentinel({ name: 'main', sentinelRootNodes: sentinels }),
    ];
    for (const [index, client] of clients.entries()) {
      const register = (await lease(client)).register(`by client ${index}`);
      expect(await create(register)).toMatchObject({ token: 1 });
    }
  });

  it('works with Redis Cluster', async () => {
    // The default is the port plus 10,000, which the system also assigns to outgoing connections.
    const bus = ['--cluster-port', String(await freePort())];
    const server = await start('--cluster-enabled', 'yes', '--cluster-announce-ip', '127.0.0.1', ...bus);
    await ask(
      server.port,
      'CLUSTER',
      'ADDSLOTS',
      ...Array.from({ length: 16_384 }, (_, slot) => String(slot)),
    );
    await until('all slots are served', async () =>
      (await ask(server.port, 'CLUSTER', 'INFO')).includes('cluster_state:ok'),
    );
    const node = { host: '127.0.0.1', port: server.port };
    const byIoredis = new Cluster([node], { lazyConnect: true });
    const byRedis = createCluster({ rootNodes: [{ socket: node }] });
    for (const [index, client] of [byIoredis, byRedis].entries()) {
      const register = (await lease(client)).register(`by client ${index}`);
      expect(await create(register)).toMatchObject({ token: 1 });
      const registry = own(await contactRegistry({ client }, {}, 'shop'));
      await registry.put(String(index), 'entry', 10_000, signal());
      expect(await registry.list(signal())).toHaveLength(index + 1);
      const store = own(await redisStore({ client }).connectStore('shop'));
      const write = { key: String(index), bytes: Buffer.of(0), expected: 'absent' } as const;
      expect(await store.write(write, signal())).toMatchObject({ type: 'written' });
      let entries = 0;
      await store.list(() => void entries++, signal());
      expect(entries).toBe(index + 1);
      // A blocked node may listen on another shard, which this one does not count (C10).
      const { pubSub } = own(await redisEngine({ client }).connect('shop'));
      expect(await pubSub.mayHaveListener?.('blocked', signal())).toBe(true);
    }
  });
});
