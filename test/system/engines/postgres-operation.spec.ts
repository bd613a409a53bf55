/** PostgreSQL as people run it: few rights, standbys, locks, limits and passwords that change. */
import { Client, Pool } from 'pg';
import postgresJs from 'postgres';
import { postgresStore, type PostgresOptions } from '@nest-cluster/postgres';
import { until } from '../../support/until.js';
import { documented } from './documented.js';
import { byPostgres, SHORT_LEASE } from './engines.js';
import { Scope, useEverything, works } from './nodes.js';
import { describePostgres, execute, PostgresServer, startPgBouncer, urlOf } from './postgres-server.js';
import { ServiceAddress } from './service-address.js';

describePostgres('PostgreSQL in operation', () => {
  const scope = Scope.ofEachTest();
  let server: PostgresServer;
  let url: string;

  const admin = async (...statements: readonly string[]) => {
    let rows: Awaited<ReturnType<typeof execute>> = [];
    for (const sql of statements) rows = await execute(server.port, sql);
    return rows;
  };
  const start = (access: PostgresOptions, index = 0) =>
    scope.node({ ...byPostgres(access, SHORT_LEASE), cluster: `shop-${index}` });
  const poolAt = (connectionString: string): Pool => {
    const pool = new Pool({ connectionString });
    scope.defer(() => pool.end());
    return pool;
  };

  beforeEach(async () => {
    server = scope.own(await PostgresServer.start());
    url = urlOf(server.port, 'shop:shop');
    await admin(
      `create role shop login password 'shop'; revoke all on schema public from public`,
      ...documented('create table'),
    );
  });

  it('needs only the documented rights', async () => {
    await useEverything(await start({ url }));
    expect(scope.lines.filter((line) => line.includes('permission'))).toEqual([]);
  });

  it.each(['a standby', 'a lock'])(
    'ends the statements that wait for %s, with each client',
    async (cause) => {
      await admin(
        'create role tables; grant usage on schema nest_cluster to tables; grant all on all tables in schema nest_cluster to tables; grant tables to shop',
      );
      const withRole = poolAt(url).on(
        'connect',
        (client) => void client.query('set role tables').catch(() => undefined),
      );
      const pooler = scope.own(await startPgBouncer(server.port));
      const accesses = [
        { url },
        { client: withRole },
        { client: postgresJs(url) },
        { url: urlOf(pooler.port) },
      ];
      const nodes = await Promise.all(accesses.map(start));
      await Promise.all(nodes.map(works));
      const locker = new Client(urlOf(server.port));
      await locker.connect();
      scope.defer(() => locker.end());
      const waitFor = (names: string) =>
        admin(`alter system set synchronous_standby_names = '${names}'`, 'select pg_reload_conf()');
      const monitor = poolAt(urlOf(server.port)).on('error', () => undefined);
      const waiting = async (): Promise<readonly unknown[]> =>
        (
          await monitor.query(
            `select pid from pg_stat_activity where wait_event = 'SyncRep' or wait_event_type = 'Lock'`,
          )
        ).rows.map(({ pid }) => pid);

      if (cause === 'a lock')
        await locker.query('begin; lock nest_cluster.nest_cluster_leases, nest_cluster.nest_cluster_entries');
      else await waitFor('away');
      await until('no node leads', () => nodes.every((node) => !node.isLeader));
      const first = await waiting();
      expect(first.length).toBeGreaterThanOrEqual(nodes.length);
      await until('they have ended', async () => (await waiting()).every((pid) => !first.includes(pid)));

      await locker.query('rollback');
      await waitFor('');
      await Promise.all(nodes.map(works));
    },
  );

  it('leaves a standby when the address leads to the primary, or another host is the primary', async () => {
    const standby = scope.own(await server.standby());
    const address = scope.own(await ServiceAddress.start(standby.port));
    const moving = urlOf(address.port);
    const client = new Client(moving);
    await client.connect();
    const hosts = postgresJs(urlOf(server.port).replace('@', `@127.0.0.1:${standby.port},`));
    const accesses = [
      { url: moving },
      { client: poolAt(moving) },
      { client: postgresJs(moving) },
      { client },
      { client: hosts },
    ];
    const nodes = await Promise.all(accesses.map(start));
    await until(
      'all have met it',
      () => scope.lines.filter((line) => /lease.*read-only standby/.test(line)).length >= 4,
    );
    address.target = server.port;
    await Promise.all(nodes.map(works));
  });

  it('survives a restart with an idle connection in the pool, and takes the new password', async () => {
    let current = 'shop';
    const login = {
      host: '127.0.0.1',
      port: server.port,
      user: 'shop',
      database: 'postgres',
      password: () => current,
    };
    const pool = new Pool({ ...login, idleTimeoutMillis: 0 });
    const nodes = await Promise.all([{ client: pool }, { client: postgresJs(login) }].map(start));
    await Promise.all(nodes.map(works));
    await pool.query('select');
    await admin(`alter role shop password 'next'`);
    await server.stop();
    await server.start();
    await scope.logged(/password authentication failed.*a function/);
    current = 'next';
    await Promise.all(nodes.map(works));
  });

  it('keeps the TLS of each client, also after a restart', async () => {
    const ssl = await server.offerTls();
    const clients = [new Pool({ connectionString: url, ssl }), postgresJs(url, { ssl })];
    const nodes = await Promise.all(clients.map((client, index) => start({ client }, index)));
    await Promise.all(nodes.map(works));
    await server.kill();
    await server.start();
    await Promise.all(nodes.map(works));
    const sessions = () =>
      admin(`select distinct ssl from pg_stat_ssl join pg_stat_activity using (pid) where usename = 'shop'`);
    expect(await sessions()).toEqual([{ ssl: true }]);
    await Promise.all(nodes.map((node) => node.stop()));
    await until('all are closed', async () => (await sessions()).length === 0);
  });

  it('names a limit of connections, and keeps remote_apply', async () => {
    await admin(
      `alter role shop connection limit 0; alter role shop set synchronous_commit = remote_apply;
      grant usage on schema public to shop; create table levels (level text); grant insert on levels to shop;
      create function note() returns trigger language plpgsql as
        $$ begin insert into levels values (current_setting('synchronous_commit')); return null; end $$`,
      ...['leases', 'entries'].map(
        (table) => `create constraint trigger at_commit after insert or update on nest_cluster_${table}
        initially deferred for each row execute function note()`,
      ),
    );
    const node = await start({ url });
    await scope.logged(/too many connections.*raise max_connections/);
    await admin('alter role shop connection limit 8');
    await works(node);
    expect(await admin('select distinct level from levels')).toEqual([{ level: 'remote_apply' }]);
  });

  it('takes no more than two connections of a wrapper whose statements wait', async () => {
    const pool = poolAt(url);
    const client = { query: (sql: string, values: string[]) => pool.query(sql, values) };
    const engine = await postgresStore({ client }).connectStore('shop');
    // Until the schema is chosen, all calls wait for one statement.
    await engine.list(() => undefined, new AbortController().signal);
    const locker = new Client(urlOf(server.port));
    await locker.connect();
    scope.defer(() => locker.end());
    await locker.query('begin; lock nest_cluster.nest_cluster_entries');
    await Promise.allSettled(
      Array.from({ length: 20 }, () => engine.list(() => undefined, new AbortController().signal)),
    );
    expect([pool.totalCount, pool.waitingCount]).toEqual([2, 0]);
  });
});
