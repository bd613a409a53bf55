/** The cluster as a guest in the database of an application, on a server with the restrictions of providers. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Client } from 'pg';
import type { EngineConnection } from '@nest-cluster/core';
import { postgresEngine, type PostgresEngineOptions } from '@nest-cluster/postgres';
import { freePort } from '../../support/free-port.js';
import { until } from '../../support/until.js';
import { documented } from './documented.js';
import { listenTo, signalOf } from './engine-parts.js';
import { SHORT_LEASE } from './engines.js';
import { Scope, works } from './nodes.js';
import {
  describePostgres,
  execute,
  PostgresServer,
  Proxy,
  startPgBouncer,
  urlOf,
} from './postgres-server.js';

describePostgres('a guest in PostgreSQL', () => {
  const scope = Scope.ofEachTest();
  let server: PostgresServer;
  let url: string;
  /** Of a role that may create tables in `public`, and no schema. */
  let modest: string;
  let count = 0;

  const admin = (sql: string) => execute(server.port, sql);
  const column = async (sql: string) => (await admin(sql)).flatMap((row) => Object.values(row));
  const schemas = () =>
    column(`select distinct schemaname::text from pg_tables where tablename like 'nest_cluster%' order by 1`);
  const connect = async (options: PostgresEngineOptions = {}, cluster = 'shop') =>
    scope.own(await postgresEngine({ url, ...options }).connect(cluster));
  const write = (connection: EngineConnection, key = `key ${count++}`) =>
    connection.space('store').write({ key, bytes: Buffer.of(1), expected: 'absent' }, signalOf(scope));
  const has = async (connection: EngineConnection, key: string) =>
    (await connection.space('store').read(key, signalOf(scope))) !== undefined;
  const useTables = (connection: EngineConnection) =>
    Promise.all([
      write(connection),
      connection.lease.register().read(signalOf(scope)),
      connection.sessions.list(signalOf(scope)),
    ]);
  const session = async () => {
    const client = new Client(url);
    await client.connect();
    scope.defer(() => client.end());
    return client;
  };

  beforeAll(async () => {
    server = await PostgresServer.start();
    [url, modest] = [urlOf(server.port), urlOf(server.port, 'shop:shop')];
    await admin(`create role shop login password 'shop'; create role anon`);
    for (const setting of ['logging_collector = on', `log_filename = 'all'`])
      await admin(`alter system set ${setting}`);
    await server.stop();
    await server.start();
  });
  beforeEach(async () => {
    for (const name of await column(
      `select nspname::text from pg_namespace where nspname !~ '^(pg_|information)'`,
    ))
      await admin(`drop schema "${String(name)}" cascade`);
    await admin(`create schema public; grant all on schema public to shop, anon;
      alter role shop password 'shop' connection limit -1; alter role shop reset all`);
  });
  afterAll(() => server.close());

  it('creates a schema of its own, without an error in the log, when many nodes start together', async () => {
    const log = () => readFileSync(join(server.folder, 'data/log/all'), 'utf8');
    const { length } = log();
    await Promise.all(Array.from({ length: 6 }, async () => useTables(await connect())));
    await admin('select end_of_test').catch(() => undefined);
    await until('the log has arrived', () => log().includes('end_of_test'));
    expect(
      log()
        .slice(length)
        .match(/ERROR.*/g),
    ).toEqual([expect.stringContaining('end_of_test')]);
    expect([await schemas(), scope.lines]).toEqual([['nest_cluster'], []]);
  });

  it('creates the tables and indexes that the manual gives for migrations', async () => {
    const catalog = () =>
      column(`select concat_ws(' ', relname, reloptions, pg_get_indexdef(pg_class.oid), attname, format_type(atttypid, atttypmod),
          attnotnull, attcollation) from pg_class join pg_attribute on attrelid = pg_class.oid and attnum > 0
        where relnamespace = 'nest_cluster'::regnamespace order by relname, attnum`);
    const [connection, signal] = [await connect(), signalOf(scope)];
    await Promise.all([
      useTables(connection),
      connection.records?.read('a', signal),
      connection.schedules?.read(['a'], signal),
      connection.schedules?.runs?.append([], signal),
    ]);
    const created = await catalog();
    await admin(`drop schema nest_cluster cascade; ${documented('create table').join('')}`);
    expect(await catalog()).toEqual(created);
  });

  it('creates the schema again after a tool has dropped it', async () => {
    const connection = await connect();
    await useTables(connection);
    await admin('drop schema nest_cluster cascade');
    await useTables(connection);
    expect(await schemas()).toEqual(['nest_cluster']);
  });

  it('keeps apart the environments whose URLs name different schemas', async () => {
    const queries = [
      'schema=public',
      'schema=staging',
      'options=-csearch_path%3Dproduction',
      'schema=pull-7',
    ];
    for (const query of queries)
      expect(await write(await connect({ url: `${url}?${query}` }), 'same')).toMatchObject({
        type: 'written',
      });
    expect(await schemas()).toEqual([
      'nest_cluster',
      'nest_cluster_production',
      expect.stringMatching(/^nest_cluster_pull_7_\w{8}$/),
      'nest_cluster_staging',
    ]);
  });

  it('stays in public if the cluster is there, and warns if the URL names another schema', async () => {
    await write(await connect({ url: `${url}?schema=staging` }, 'other'));
    await write(await connect({}, 'other'));
    await write(await connect({ schema: 'public' }), 'old');
    expect([await has(await connect(), 'old'), scope.lines]).toEqual([true, []]);
    expect(await has(await connect({ url: `${url}?schema=staging` }), 'old')).toBe(true);
    expect(scope.lines).toEqual([expect.stringMatching(/names the schema staging.*are in public/)]);
  });

  it('uses the tables that a migration has put into public', async () => {
    await (await connect({ schema: 'public' })).sessions.list(signalOf(scope));
    await useTables(await connect());
    expect([await schemas(), scope.lines]).toEqual([['public'], []]);
  });

  it('warns if the role may create no schema, and withholds its tables from the default grants', async () => {
    await admin(`alter default privileges for role shop in schema public grant all on tables to anon, public;
      create schema staging authorization shop`);
    await write(await connect({ url: `${modest}?schema=staging` }, 'other'));
    await useTables(await connect({ url: modest }));
    await useTables(await connect());
    expect(await schemas()).toEqual(['public', 'staging']);
    expect(scope.lines).toEqual(
      ['staging', 'public'].map((name) =>
        expect.stringContaining(`no schema, so the tables go into the schema ${name}`),
      ),
    );
    const exposed = `select relname from pg_class where relname like 'nest_cluster%' and relkind = 'r'
      and has_table_privilege('anon', oid, 'select, insert, update, delete, truncate')`;
    expect(await column(exposed)).toEqual([]);
  });

  it('reports a second cluster in public, and a further node waits until one of them is gone', async () => {
    const [node] = await scope.replicas([postgresEngine({ url, ...SHORT_LEASE })]);
    await works(node!);
    // As a node of 0.2 does.
    await write(await connect({ schema: 'public' }));
    const further = await connect();
    await expect(write(further)).rejects.toThrow(/nest_cluster and public.*CLUSTER_POSTGRES_SCHEMA/);
    await until('it warns', () => node?.cluster.warnings.some(({ code }) => code === 'CLUSTER_ENGINE_SPLIT'));
    await admin('drop table public.nest_cluster_entries');
    expect(await has(further, 'works')).toBe(true);
  });

  it('takes the whole first wait if the server refuses the function that shortens it', async () => {
    await admin('revoke execute on function pg_last_wal_replay_lsn() from public');
    scope.defer(() => admin('grant execute on function pg_last_wal_replay_lsn() to public'));
    await expect((await connect({ url: modest })).intactMs?.(signalOf(scope))).resolves.toBe(0);
  });

  it('writes with a stricter default for isolation, and changes no setting behind a pooler', async () => {
    await admin('alter database postgres set default_transaction_isolation = serializable');
    scope.defer(() => admin('alter database postgres reset default_transaction_isolation'));
    const pooler = scope.own(await startPgBouncer(server.port));
    const nodes = await Promise.all(
      [url, url, urlOf(pooler.port), urlOf(pooler.port)].map((at) => connect({ url: at })),
    );
    await Promise.all(
      nodes.map(async (node) => {
        for (let round = 0; round < 25; round++) expect(await write(node)).toMatchObject({ type: 'written' });
      }),
    );
    expect(await execute(pooler.port, 'show transaction_isolation')).toEqual([
      { transaction_isolation: 'serializable' },
    ]);
  });

  it('has the server probe its connections', async () => {
    const connection = await connect();
    await write(connection);
    await admin(`create table seen (idle text); create function note() returns trigger language plpgsql as
        $$ begin insert into public.seen values (current_setting('tcp_keepalives_idle')); return null; end $$;
      create trigger noted after insert on nest_cluster_entries execute function note()`);
    await write(connection);
    expect(await column('select distinct idle from seen')).toEqual(['30']);
  });

  it.each([`connection limit 1`, `password 'changed'`])(
    'takes turns on its last connection after %s',
    async (change) => {
      const connection = await connect({ url: modest });
      const open = () => column(`select pid from pg_stat_activity where usename = 'shop'`);
      await until('it has two', async () => (await useTables(connection)) && (await open()).length === 2);
      await admin(`alter role shop ${change}`);
      await admin(`select pg_terminate_backend(${String((await open())[0])})`);
      await until('it has one', async () => (await open()).length === 1);
      for (let round = 0; round < 20; round++) await useTables(connection);
      expect(await open()).toHaveLength(1);
    },
  );

  it('listens on its second connection if the server refuses a third', async () => {
    await admin('alter role shop connection limit 2');
    const [connection, signal] = [await connect({ url: modest }), signalOf(scope)];
    const open = () => column(`select pid from pg_stat_activity where usename = 'shop'`);
    await until('it has two', async () => (await useTables(connection)) && (await open()).length === 2);
    const heard = await listenTo(connection, signal, 'all');
    await connection.pubSub.publish([{ channel: 'all', text: 'hello' }], signal);
    expect(await until('it arrives', () => heard[0])).toBe('hello');
  });

  it('keeps a connection for the lease, members and locks while bulk traffic waits', async () => {
    const [connection, locker, signal] = [await connect(), await session(), signalOf(scope)];
    await useTables(connection);
    // With a reader, packets are entries too.
    await admin(
      `insert into nest_cluster_contacts values ('shop readers', 'a', '', now() + interval '1 hour')`,
    );
    const publish = () => connection.pubSub.publish([{ channel: 'all', text: 'hello' }], signal);
    await publish();
    await locker.query(`begin; select from nest_cluster.nest_cluster_entries where key = '' for update`);
    const bulk = Promise.all([write(connection), publish()]);
    const waiting = () => column(`select pid from pg_stat_activity where wait_event_type = 'Lock'`);
    await until('it waits', async () => (await waiting()).length > 0);
    for (let round = 0; round < 5; round++) {
      await connection.lease.register().read(signal);
      await connection.sessions.put('a', 'a', 1_000, signal);
      for (const space of ['members', 'locks'] as const)
        await connection
          .space(space)
          .write({ key: `${round}`, bytes: Buffer.of(1), expected: 'absent' }, signal);
    }
    expect(await waiting()).toHaveLength(1);
    await locker.query('rollback');
    await bulk;
  });

  it('removes the packets of short processes behind a pooler, and later their rows', async () => {
    const pooled = urlOf(scope.own(await startPgBouncer(server.port)).port);
    const [table, packets] = ['nest_cluster.nest_cluster_entries', `cluster = 'shop packets'`];
    const count = async (condition: string) =>
      (await column(`select count(*)::int from ${table} where ${packets} and key <> '' and ${condition}`))[0];
    const run = async (texts: number, isDone: () => Promise<boolean>): Promise<void> => {
      const [connection, signal] = [await connect({ url: pooled }), signalOf(scope)];
      await listenTo(connection, signal, 'all');
      for (let at = 0; at < texts; at++)
        await connection.pubSub.publish([{ channel: 'all', text: 'hello' }], signal);
      await until('it is done', isDone);
      await connection.close();
    };
    // The key of a packet and the revision of a row each say when it was written.
    const passHour = () =>
      admin(`update ${table} set revision = revision - 36e8, trimmed = trimmed - 36e8,
        key = case when key = '' then key else convert_to('1 ' || encode(key, 'hex'), 'utf8') end where ${packets}`);
    await run(20, async () => (await count('bytes is not null')) === 20);
    await passHour();
    await run(0, async () => (await count('bytes is not null')) === 0);
    expect(await count('true')).toBe(20);
    await passHour();
    await run(1, async () => (await count('bytes is null')) === 0);
  });

  it('says that packets may wait once any node of the cluster is behind a pooler', async () => {
    const [{ pubSub }, signal] = [await connect(), signalOf(scope)];
    await pubSub.publish([{ channel: 'all', text: 'one' }], signal);
    expect(pubSub.delayMs).toBe(0);
    const pooled = await connect({ url: urlOf(scope.own(await startPgBouncer(server.port)).port) });
    await listenTo(pooled, signal, 'all');
    await pubSub.publish([{ channel: 'all', text: 'two' }], signal);
    expect(pubSub.delayMs).toBe(1_000);
  });

  it('connects again behind a pooler in statement mode', async () => {
    const address = scope.own(new Proxy(scope.own(await startPgBouncer(server.port, 'statement')).port));
    const [connection, locker] = [await connect({ url: await address.url() }), await session()];
    const list = () => connection.sessions.list(signalOf(scope));
    await list();
    await locker.query('begin; lock nest_cluster.nest_cluster_contacts');
    const broken = list().catch((error: unknown) => error);
    await until(
      'it waits',
      async () => (await admin(`select from pg_stat_activity where wait_event_type = 'Lock'`)).length,
    );
    address.lead(address.target);
    expect(await broken).toMatchObject({ code: 'CONNECTION' });
    await locker.query('rollback');
    expect(await write(connection)).toMatchObject({ type: 'written' });
  });

  it('tries each host of a URL, and names a missing certificate', async () => {
    const connection = await connect({ url: url.replace('@', `@127.0.0.1:${await freePort()},`) });
    await until('it writes', () => write(connection));
    await expect(write(await connect({ url: `${url}?sslrootcert=missing.pem` }))).rejects.toThrow(
      'correct sslrootcert',
    );
  });
});
