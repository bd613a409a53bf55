/** The store in a real PostgreSQL server (S1, S5 to S7, S9, K1, K2). */
import { randomUUID } from 'node:crypto';
import { Logger } from '@nestjs/common';
import { Client, Pool } from 'pg';
import postgresJs from 'postgres';
import type { ClusterStore, StoreEngine, StoreEngineChange, StoreEngineSource } from '@nest-cluster/core';
import { entryStore, EntryTable, Schema } from '@nest-cluster/postgres/internal';
import { ClusterTestingModule, storeConformance } from '@nest-cluster/testing';
import { until } from '../../support/until.js';
import {
  execute,
  describePostgres,
  PostgresServer,
  Proxy,
  startPgBouncer,
  urlOf,
} from './postgres-server.js';
import { replace } from './replace.js';

const signal = () => AbortSignal.timeout(30_000);

describePostgres('PostgreSQL', () => {
  let server: PostgresServer;
  let proxy: Proxy;
  /** Ends what a test has started. */
  let closing: (() => unknown)[] = [];

  beforeAll(async () => {
    Logger.overrideLogger(false);
    server = await PostgresServer.start();
    proxy = new Proxy(server.port);
  });

  afterEach(async () => {
    for (const close of closing.reverse()) await close();
    closing = [];
  });

  afterAll(async () => {
    proxy.close();
    await server.close();
  });

  const connect = async (cluster: string, address = proxy): Promise<StoreEngine> => {
    const engine = await entryStore({ access: await address.url(), schema: 'public' }, cluster);
    closing.push(() => engine.close?.());
    return engine;
  };
  const storeOf = (cluster: string, address = proxy): StoreEngineSource => ({
    name: 'postgres',
    connectStore: async () => entryStore({ access: await address.url(), schema: 'public' }, cluster),
  });
  const put = (engine: StoreEngine, key: string, text: string | null) =>
    replace(engine, key, text === null ? null : Buffer.from(text));
  const listOf = async (engine: StoreEngine) => {
    const entries = new Map<string, string>();
    const revision = await engine.list(
      ({ key, bytes }) => void entries.set(key, Buffer.from(bytes).toString()),
      signal(),
    );
    return { entries, revision };
  };
  const follow = (engine: StoreEngine, after: number) => {
    const changes: StoreEngineChange[] = [];
    const end = new AbortController();
    const result = engine.follow(after, (change) => void changes.push(change), end.signal);
    return { changes, end: () => (end.abort(), result) };
  };
  /** The store of a node that no other node knows. */
  const nodeOf = async (cluster: string, address = proxy): Promise<ClusterStore> => {
    const started = await ClusterTestingModule.start({
      module: (node) => ({ imports: [node] }),
      nodes: 1,
      options: { store: storeOf(cluster, address) },
    });
    closing.push(() => started.close());
    const [node] = started.nodes;
    if (node === undefined) throw new Error('no node has started');
    await node.store.whenReady(30_000);
    return node.store;
  };
  const rowsOf = async (cluster: string): Promise<number> =>
    (
      await execute(
        server.port,
        `select from nest_cluster_entries where cluster = '${cluster}' and key <> ''`,
      )
    ).length;

  storeConformance('postgres', () => ({
    store: storeOf(randomUUID()),
    outage: { begin: () => server.kill(), end: () => server.start() },
  }));

  it('reports what PostgreSQL may lose', async () => {
    const limitsNow = async () => {
      const engine = await connect(randomUUID());
      await engine.list(() => undefined, signal());
      return [engine.guarantee, ...(engine.limits ?? [])];
    };
    const power = expect.stringMatching(/^If the power .* because fsync is off.$/);
    expect(await limitsNow()).toEqual(['engine', power]);
    const standby = await server.standby();
    closing.push(() => standby.close());
    const failOver = 'If a standby of PostgreSQL takes over, the last writes to the store may be lost.';
    await until('the standby is connected', async () => (await limitsNow()).includes(failOver));
    expect(await limitsNow()).toEqual(['best-effort', failOver, power]);
  });

  it('reads no other rows for a write, although its plan was made for an empty table', async () => {
    const pool = new Pool({ connectionString: urlOf(server.port), max: 1 });
    closing.push(() => pool.end());
    await pool.query('create schema young');
    const query = async (text: string, values: readonly string[] = []) =>
      (
        await pool.query({
          text,
          values: [...values],
          rowMode: 'array',
          name: values.length > 2 ? 'write' : '',
        })
      ).rows;
    const table = new EntryTable(
      { query },
      new Schema({ query }, { access: '', schema: 'young' }, 'cluster'),
      'cluster',
    );
    const write = async (key: string, expected: number | 'absent' = 'absent') =>
      (await table.write([{ key, bytes: Buffer.from('v'), expected }], 'writer')).revisions.get(key);
    const rowsRead = async () => {
      const sql = `select seq_tup_read + idx_tup_fetch from pg_stat_xact_user_tables where schemaname = 'young'`;
      return Number((await query(sql))[0]?.[0]);
    };
    const revision = await write('first');
    for (let key = 0; key < 300; key++) await write(`key ${key}`);

    await query('begin');
    const before = await rowsRead();
    expect(await write('first', revision)).toBeDefined();
    expect((await rowsRead()) - before).toBeLessThan(10);
    await query('commit');
  });

  it('does not create an entry for a write that expects one', async () => {
    const cluster = randomUUID();
    const engine = await connect(cluster);
    for (const bytes of [Buffer.from('v'), null]) {
      const result = await engine.write({ key: `key ${bytes?.length}`, bytes, expected: 7 }, signal());
      expect(result).toEqual({ type: 'conflict', revision: undefined });
    }
    expect((await listOf(engine)).entries.size).toBe(0);
  });

  it('takes the first writes of several nodes at the same time', async () => {
    for (let round = 0; round < 10; round++) {
      const cluster = randomUUID();
      const engines = await Promise.all(Array.from({ length: 5 }, () => connect(cluster)));
      await Promise.all(engines.map((engine, node) => put(engine, `key ${node}`, 'value')));
      expect((await listOf(await connect(cluster))).entries.size).toBe(5);
    }
  });

  it('keeps any key and any bytes, apart from those of other clusters', async () => {
    const cluster = randomUUID();
    const [one, other, long] = [
      await connect(cluster),
      await connect(`${cluster}2`),
      await connect('ä'.repeat(64)),
    ];
    const keys = ['a', 'a\0b', '\\x00', "'; --", '\u{1f600}'.repeat(128), '\x01'.repeat(512), 'ä\n"{}'];
    for (const engine of [one, other, long])
      await Promise.all(keys.map((key) => put(engine, key, `${engine === one}\0${key}`)));
    await put(other, 'a', null);
    expect((await listOf(one)).entries).toEqual(new Map(keys.map((key) => [key, `true\0${key}`])));
    expect((await listOf(other)).entries.size).toBe(keys.length - 1);
  });

  // The server needs more than a second of a processor for this write, and the deadline of a statement bounds its time.

  it('gives a disconnected node the differences, although deletions were removed (S6, S7)', async () => {
    const cluster = randomUUID();
    const address = new Proxy(server.port);
    closing.push(() => address.close());
    const [one, other] = [await nodeOf(cluster), await nodeOf(cluster, address)];
    for (const key of ['deleted', 'changed', 'same']) await one.set(key, 1);
    await until('both have all', () => other.size === 3);
    const events: string[] = [];
    other.subscribe(
      '*',
      (event) => void events.push('key' in event ? `${event.type} ${event.key}` : event.type),
    );
    address.lead();
    await one.delete('deleted');
    await one.set('changed', 2);
    // Its first write removes all deleted entries.
    const remover = await entryStore({ access: urlOf(server.port), schema: 'public' }, cluster, 0);
    closing.push(() => remover.close?.());
    await put(remover, 'other', 'no node wrote this');
    await until('the deletion is removed', async () => (await rowsOf(cluster)) === 3);
    address.lead(server.port);
    await until('it has the differences', () => events.length === 2);
    expect(events.sort()).toEqual(['storeDeleted deleted', 'storeWritten changed']);
  });

  it.each([
    'delete from nest_cluster_entries',
    'truncate nest_cluster_entries',
    'drop table nest_cluster_entries',
  ])('continues without the entries after a manual %j', async (statement) => {
    const cluster = randomUUID();
    const nodes = [await nodeOf(cluster), await nodeOf(cluster)] as const;
    const before = await nodes[0].set('a', 1, { if: 'absent' });
    await until('both have it', () => nodes.every((store) => store.has('a')));
    await execute(server.port, statement);
    await until('both are empty', () => nodes.every((store) => store.size === 0));
    const after = await nodes[1].set('a', 2, { if: 'absent' });
    expect(after).toBeGreaterThan(before);
    await until('both have the new entry', () => nodes.every((store) => store.peek('a') === 2));
  });

  it('tells deletions from losses (S13)', async () => {
    const engine = await connect(randomUUID());
    for (const text of ['1', null]) await put(engine, 'deleted earlier', text);
    await put(engine, 'deleted', '1');
    const { revision } = await listOf(engine);
    await put(engine, 'deleted', null);
    const { entries } = await listOf(engine);
    const deleted = await engine.findDeleted?.(
      ['deleted', 'deleted earlier', 'lost'],
      { revision },
      signal(),
    );
    expect([entries.size, deleted]).toEqual([0, ['deleted']]);
  });

  it('says that a read-only server has refused a write', async () => {
    const cluster = randomUUID();
    await (await nodeOf(cluster)).set('a', 1);
    const access = `${urlOf(server.port)}?options=-c%20default_transaction_read_only=on`;
    const engine = await entryStore({ access, schema: 'public' }, cluster);
    closing.push(() => engine.close?.());
    const error = await replace(engine, 'a', null).catch((reason: unknown) => reason);
    expect(String(error)).toContain('read-only transaction');
    expect(engine.isRefusal?.(error)).toBe(true);
  });

  it('forgets writes that a fail-over has lost (S7)', async () => {
    const cluster = randomUUID();
    const address = new Proxy(server.port);
    closing.push(() => address.close());
    const store = await nodeOf(cluster, address);
    await store.set('kept', 1);
    const standby = await server.standby();
    closing.push(() => standby.close());
    await standby.cut();
    const lost = await store.set('lost', 1, { if: 'absent' });
    await standby.promote();
    const settings = { access: urlOf(standby.port), schema: 'public' };
    const successor = await entryStore(settings, cluster);
    closing.push(() => successor.close?.());
    await until('the standby accepts writes', () => put(successor, 'other', 'no node wrote this'));
    address.lead(standby.port);
    await until('it has the entries of the new server', () => !store.has('lost') && store.has('kept'));
    await expect(store.set('lost', 2, { if: lost })).rejects.toMatchObject({
      code: 'CLUSTER_CONDITION_FAILED',
    });
  });

  it('loses no increment of 64 concurrent writers (K1)', async () => {
    const cluster = randomUUID();
    const engines = await Promise.all(Array.from({ length: 4 }, () => connect(cluster)));
    const increment = async (engine: StoreEngine): Promise<void> => {
      const entry = await engine.read('count', signal());
      const bytes = Buffer.from(String(Number(Buffer.from(entry?.bytes ?? []).toString()) + 1));
      const result = await engine.write(
        { key: 'count', bytes, expected: entry?.revision ?? 'absent' },
        signal(),
      );
      if (result.type === 'conflict') await increment(engine);
    };
    await Promise.all(Array.from({ length: 16 }, () => engines.map(increment)).flat());
    expect((await listOf(engines[0] as StoreEngine)).entries).toEqual(new Map([['count', '64']]));
  });

  it('lists 100,000 entries in pages', async () => {
    const cluster = randomUUID();
    const engine = await connect(cluster);
    await put(engine, 'first', '');
    await execute(
      server.port,
      `insert into nest_cluster_entries (cluster, key, revision, bytes)
       select '${cluster}', convert_to('key-' || n, 'UTF8'), n, decode(repeat('ab', 100), 'hex')
       from generate_series(2, 100000) as n`,
    );
    const since = performance.now();
    expect((await listOf(engine)).entries.size).toBe(100_000);
    process.stdout.write(`100,000 entries listed in ${Math.round(performance.now() - since)} ms\n`);
  });

  it('works with each client', async () => {
    const pooler = await startPgBouncer(server.port);
    const pool = new Pool({ connectionString: urlOf(server.port), max: 1 });
    const client = new Client({ connectionString: urlOf(server.port) });
    const sql = postgresJs(urlOf(server.port), { transform: postgresJs.pascal });
    closing.push(() => Promise.all([pool.end(), client.end(), sql.end()]).then(() => pooler.close()));
    await client.connect();
    const wrapper = {
      query: async (text: string, values: string[]) => (await pool.query(text, values)).rows,
    };
    const cluster = randomUUID();
    const other = await connect(cluster);
    for (const access of [pool, client, sql, wrapper, urlOf(pooler.port)]) {
      const engine = await entryStore({ access, schema: 'public' }, cluster);
      closing.push(() => engine.close?.());
      const { changes, end } = follow(engine, (await listOf(engine)).revision);
      await put(engine, 'own', 'ä\0');
      await put(other, 'other', 'ö\0');
      // The empty write that chooses the secret of a new cluster may be reported too, as a revision without a key.
      const listKeys = () => changes.map(({ key }) => key).filter(Boolean);
      await until('both changes are reported', () => listKeys().includes('other'));
      expect(listKeys()).toEqual(['own', 'other']);
      expect((await listOf(engine)).entries).toEqual(
        new Map([
          ['own', 'ä\0'],
          ['other', 'ö\0'],
        ]),
      );
      await expect(end()).resolves.toBeUndefined();
    }
  });
});
