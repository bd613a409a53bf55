/** The store in a real Redis server (S1, S5 to S7, S9, K1, K2). */
import { randomUUID } from 'node:crypto';
import { Logger } from '@nestjs/common';
import type { StoreEngine, StoreEngineChange } from '@nest-cluster/core';
import { redisStore } from '@nest-cluster/redis';
import { ClusterTestingModule, storeConformance, type TestNode } from '@nest-cluster/testing';
import { until } from '../../support/until.js';
import { CLIENTS } from './redis-rig.js';
import { ask, laggingReplica, promote, describeRedis, startRedis } from './redis-server.js';
import { ServiceAddress } from './service-address.js';
import { replace } from './replace.js';
import type { ServerProcess } from './server-process.js';

const PREFIX = 'nest-cluster';

describeRedis('the store in Redis', () => {
  let server: ServerProcess;
  let cluster: string;
  /** Ends what a test has started. */
  let closing: (() => unknown)[];
  const signal = () => AbortSignal.timeout(30_000);
  const entries = () => `${PREFIX}:{${cluster}}:store`;

  beforeAll(async () => {
    Logger.overrideLogger(false);
    server = await startRedis('--appendonly', 'yes', '--appendfsync', 'always');
  });
  beforeEach(() => {
    cluster = randomUUID();
    closing = [];
  });
  afterEach(async () => {
    for (const close of closing.reverse()) await close();
  });
  afterAll(async () => {
    Logger.overrideLogger(['log', 'warn', 'error']);
    await server.close();
  });

  const connect = async (name = cluster, client = CLIENTS.redis(server.port)): Promise<StoreEngine> => {
    const engine = await redisStore({ client }).connectStore(name);
    closing.push(() => engine.close?.());
    return engine;
  };
  const put = (engine: StoreEngine, key: string, text: string | null) =>
    replace(engine, key, text === null ? null : Buffer.from(text, 'latin1'));
  const listOf = async (engine: StoreEngine) => {
    const all = new Map<string, string>();
    await engine.list(({ key, bytes }) => void all.set(key, Buffer.from(bytes).toString('latin1')), signal());
    return all;
  };
  /** What a node finds out when it lists the entries. */
  const limitsAt = async (port: number) => {
    const engine = await connect(cluster, CLIENTS.ioredis(port));
    await engine.list(() => undefined, signal());
    return [engine.guarantee, ...(engine.limits ?? [])];
  };
  const addressOf = async () => {
    const address = await ServiceAddress.start(server.port);
    closing.push(() => address.close());
    return address;
  };
  /** The store of a node that no other node knows. */
  const start = async (address: number | string = server.port) => {
    const started = await ClusterTestingModule.start({
      module: (node) => ({ imports: [node] }),
      nodes: 1,
      options: {
        cluster,
        store: redisStore(
          typeof address === 'string' ? { url: address } : { client: CLIENTS.ioredis(address) },
        ),
      },
    });
    closing.push(() => started.close());
    const [node] = started.nodes as readonly [TestNode];
    await node.store.whenReady(30_000);
    return node.store;
  };

  storeConformance('redis', () => ({
    store: redisStore({ client: CLIENTS.ioredis(server.port), prefix: randomUUID() }),
    outage: { begin: () => server.signal('SIGSTOP'), end: () => server.signal('SIGCONT') },
  }));

  it('reports what Redis may lose', async () => {
    const power = expect.stringMatching(/^If the power .* unless appendfsync is always/);
    expect(await limitsAt(server.port)).toEqual(['engine', power]);
    const other = await startRedis();
    closing.push(() => other.close());
    const crash = expect.stringMatching(/^If Redis crashes, .* because appendonly is off/);
    expect(await limitsAt(other.port)).toEqual(['best-effort', crash]);

    const engine = await connect(cluster, CLIENTS.redis(other.port));
    const listed = await engine.list(() => undefined, signal());
    const following = engine.follow(listed, () => undefined, signal());
    const replica = await laggingReplica(other);
    closing.push(() => replica.close());
    // So the node lists the entries again, and finds the replica.
    expect(await following).toBe('incomplete');
    const failOver = 'While Redis fails over, the last writes to the store may be lost.';
    expect(await limitsAt(other.port)).toEqual(['best-effort', failOver, crash]);
  });

  it('keeps any key and any bytes, apart from those of other clusters', async () => {
    const [one, other] = [await connect(), await connect(`${cluster}}:store`)];
    const keys = ['a', 'a\0b', '}{:*', '1 ', '\u{1f600}'.repeat(128), '\x01'.repeat(512), 'ä\n'];
    const bytes = String.fromCharCode(...Array(256).keys());
    for (const engine of [one, other])
      await Promise.all(keys.map((key) => put(engine, key, engine === one ? bytes : '')));
    await put(other, 'a', null);
    expect(await listOf(one)).toEqual(new Map(keys.map((key) => [key, bytes])));
    expect(await listOf(other)).toEqual(new Map(keys.slice(1).map((key) => [key, ''])));
  });

  it('delivers changes of other nodes, and of this one, with both clients', async () => {
    for (const client of [CLIENTS.ioredis(server.port), CLIENTS.redis(server.port)]) {
      const [one, other] = [await connect(cluster, client), await connect()];
      const changes: StoreEngineChange[] = [];
      const end = new AbortController();
      const after = await one.list(() => undefined, signal());
      const following = one.follow(after, (change) => void changes.push(change), end.signal);
      const results = [await put(one, 'a', 'ÿ\0'), await put(other, 'a', 'ÿ'), await put(one, 'a', null)];
      await until('the last change is reported', () => changes.at(-1)?.bytes === null);
      expect(changes.at(-1)?.revision).toBe(results.at(-1));
      expect(changes[0]).toEqual({ key: 'a', bytes: Buffer.from([255, 0]), revision: results[0] });
      end.abort();
      await expect(following).resolves.toBeUndefined();
    }
  });

  it('gives a disconnected node the differences, although the changes were removed (S6, S7)', async () => {
    const address = await addressOf();
    const [one, other] = [await start(), await start(address.port)];
    for (const key of ['deleted', 'changed', 'same']) await one.set(key, 1);
    await until('both have all', () => other.size === 3);
    const events: string[] = [];
    other.subscribe(
      '*',
      (event) => void events.push('key' in event ? `${event.type} ${event.key}` : event.type),
    );
    address.leadTo(undefined);
    await one.delete('deleted');
    await one.set('changed', 2);
    await ask(server.port, 'XTRIM', `${entries()}:changes`, 'MAXLEN', '0');
    address.leadTo(server.port);
    await until('it has the differences', () => events.length === 2);
    expect(events.sort()).toEqual(['storeDeleted deleted', 'storeWritten changed']);
  });

  it('continues without the entries after they were deleted in Redis', async () => {
    const address = await addressOf();
    const nodes = [await start(), await start(address.port)] as const;
    for (const isConnected of [true, false]) {
      const before = await nodes[0].set('a', 1, { if: 'absent' });
      await until('both have it', () => nodes.every((store) => store.has('a')));
      if (!isConnected) address.leadTo(undefined);
      await ask(server.port, 'DEL', entries());
      if (!isConnected) expect(await nodes[0].set('b', 1, { if: 'absent' })).toBeGreaterThan(before);
      address.leadTo(server.port);
      await until('both have noticed', () => nodes.every((store) => !store.has('a')));
    }
    await until('both have the new entry', () => nodes.every((store) => store.peek('b') === 1));
  });

  it('tells deletions from losses, and takes essential writes with a full memory (S12, S13)', async () => {
    const engine = await connect();
    await put(engine, 'a', '1');
    const known = (await engine.head?.(signal())) ?? { revision: 0 };
    await put(engine, 'a', null);
    expect(await engine.findDeleted?.(['a'], known, signal())).toEqual(['a']);
    await ask(server.port, 'DEL', entries());
    await listOf(engine);
    expect(await engine.findDeleted?.(['a'], known, signal())).toEqual([]);
    expect(await engine.memory?.(signal())).toBeUndefined();
    await ask(server.port, 'CONFIG', 'SET', 'maxmemory', '1000');
    closing.push(() => ask(server.port, 'CONFIG', 'SET', 'maxmemory', '0'));
    expect(await engine.memory?.(signal())).toEqual({ bytesMax: 1_000, usedBytes: expect.any(Number) });
    const write = { key: 'job', bytes: Buffer.from('1'), expected: 'absent' } as const;
    await expect(engine.write(write, signal())).rejects.toThrow('OOM');
    expect(await engine.write({ ...write, isEssential: true }, signal())).toMatchObject({ type: 'written' });
  });

  it('follows the changes during a long list, which Redis drops before its end (S7)', async () => {
    const [writer, reader] = [await connect(), await connect()];
    await Promise.all(Array.from({ length: 500 }, (_, key) => put(writer, `${key}`, 'x'.repeat(20_000))));
    let written: Promise<unknown> | undefined;
    const after = await reader.list(() => void (written ??= put(writer, 'meanwhile', '1')), signal());
    await written;
    await ask(server.port, 'XTRIM', `${entries()}:changes`, 'MAXLEN', '1');
    const ending = new AbortController();
    const keys: string[] = [];
    const end = reader.follow(after, ({ key }) => void keys.push(key), ending.signal);
    await put(writer, 'later', '1');
    await until('it has both', () => keys.length === 2);
    ending.abort();
    expect([keys, await end]).toEqual([['meanwhile', 'later'], undefined]);
  });

  it('loses nothing if the changes are deleted in Redis', async () => {
    const nodes = [await start(), await start()] as const;
    await nodes[0].set('a', 1);
    await ask(server.port, 'DEL', `${entries()}:changes`);
    await nodes[1].set('b', 1);
    await until('both have all', () => nodes.every((store) => store.has('a') && store.has('b')));
  });

  it('does not replace a value without a revision, but deletes it', async () => {
    await ask(server.port, 'HSET', entries(), 'a', 'by hand');
    const store = await start();
    await expect(store.set('a', 1)).rejects.toMatchObject({ code: 'CLUSTER_ENTRY_UNREADABLE' });
    expect([await store.delete('a'), store.size]).toEqual([true, 0]);
  });

  it('keeps the entries when the server restarts', async () => {
    const store = await start();
    await store.set('a', 1);
    await server.kill();
    await server.start();
    await until('it can be written', () => store.set('b', 1).then(() => true));
    expect((await listOf(await connect())).size).toBe(2);
    expect(store.size).toBe(2);
  });

  it('forgets writes that a fail-over has lost (S7)', async () => {
    const address = await addressOf();
    const store = await start(address.port);
    await store.set('kept', 1);
    const replica = await laggingReplica(server);
    closing.push(() => replica.close());
    const lost = await store.set('lost', 1, { if: 'absent' });
    await promote(replica);
    address.leadTo(replica.port);
    await until('it has the entries of the new server', () => !store.has('lost') && store.has('kept'));
    await expect(store.set('lost', 2, { if: lost })).rejects.toMatchObject({
      code: 'CLUSTER_CONDITION_FAILED',
    });
  });

  it('loses no increment of 64 concurrent writers (K1)', async () => {
    const engines = await Promise.all(Array.from({ length: 4 }, () => connect()));
    const increment = async (engine: StoreEngine): Promise<void> => {
      const entry = await engine.read('count', signal());
      const bytes = Buffer.from(String(Number(Buffer.from(entry?.bytes ?? []).toString()) + 1));
      const expected = entry?.revision ?? 'absent';
      const { type } = await engine.write({ key: 'count', bytes, expected }, signal());
      if (type === 'conflict') await increment(engine);
    };
    await Promise.all(Array.from({ length: 16 }, () => engines.map(increment)).flat());
    expect(await listOf(await connect())).toEqual(new Map([['count', '64']]));
  });

  it('lists 100,000 entries of 100 bytes', async () => {
    const engine = await connect();
    const fill = `for n = 1, 100000 do
      redis.call('HSET', KEYS[1], 'key-' .. n, '1 ' .. string.rep('x', 100))
    end`;
    await ask(server.port, 'EVAL', fill, '1', entries());
    const since = performance.now();
    expect((await listOf(engine)).size).toBe(100_000);
    process.stdout.write(`Redis lists 100,000 entries in ${Math.round(performance.now() - since)} ms\n`);
  });

  it('delivers changes without the right to subscribe', async () => {
    await ask(server.port, 'ACL', 'SETUSER', 'mute', 'on', 'nopass', '~*', '+@all', 'resetchannels');
    closing.push(() => ask(server.port, 'ACL', 'DELUSER', 'mute'));
    const [one, other] = [await start(`redis://mute:any@127.0.0.1:${server.port}`), await start()];
    for (let value = 0; value < 3; value++) {
      await other.set('a', value);
      await until('the change is reported', () => one.peek('a') === value);
    }
  });
});
