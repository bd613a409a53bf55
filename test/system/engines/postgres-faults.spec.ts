/** Faults of a real PostgreSQL server, and all ways to connect to it (L1, L3, L6). */
import { randomUUID } from 'node:crypto';
import { Socket } from 'node:net';
import { Logger } from '@nestjs/common';
import { Client, Pool } from 'pg';
import postgresJs from 'postgres';
import { registerLease, type LeaseRegister, type LeaseServer } from '@nest-cluster/core';
import { postgres, postgresLease, type PostgresClient } from '@nest-cluster/postgres';
import { leaseServer } from '@nest-cluster/postgres/internal';
import { until } from '../../support/until.js';
import { Candidate } from './postgres-candidate.js';
import { execute, describePostgres, PostgresServer, startPgBouncer, urlOf } from './postgres-server.js';

const LEASE_MS = 1_500;
const signal = () => AbortSignal.timeout(10_000);

describePostgres('PostgreSQL', () => {
  let server: PostgresServer;
  /** Ends what a test has started. */
  let closing: (() => unknown)[] = [];

  beforeAll(async () => {
    Logger.overrideLogger(false);
    server = await PostgresServer.start();
  });

  afterEach(async () => {
    for (const close of closing.reverse()) await close();
    closing = [];
  });

  afterAll(() => server.close());

  const connect = async (
    access: PostgresClient | string = urlOf(server.port),
    cluster: string = randomUUID(),
    schema = 'public',
  ): Promise<LeaseServer> => {
    const leases = await leaseServer({ access, schema, leaseMs: LEASE_MS }, cluster);
    closing.push(() => leases.close?.());
    return leases;
  };
  /** Candidates of one election. */
  const candidates = (names: readonly string[], port: number, cluster: string, leaseMs = LEASE_MS) =>
    Promise.all(
      names.map(async (name) => {
        const settings = { access: urlOf(port), schema: 'public', leaseMs };
        const provider = registerLease('postgres-lease', () => leaseServer(settings, cluster));
        closing.push(() => provider.stop());
        return await Candidate.start(name, provider);
      }),
    );
  const oneLeads = (all: readonly Candidate[]) =>
    until('a node leads', () => all.find(({ isLeader }) => isLeader));
  const replace = async (register: LeaseRegister) => {
    const { lease, era } = await register.read(signal());
    const holder = { name: 'a', incarnation: randomUUID() };
    return register.write({ base: lease, era, holder, token: 1, durationMs: LEASE_MS }, signal());
  };

  it('closes its connections although the server does not respond (N6)', async () => {
    const connects = jest.spyOn(Socket.prototype, 'connect');
    const leases = await connect();
    await leases.register().read(signal());
    const sockets = [...connects.mock.contexts] as Socket[];
    connects.mockRestore();
    const admin = new Client(urlOf(server.port));
    await admin.connect();
    closing.push(() => admin.end());
    const { rows } = await admin.query<{ pid: number }>(
      'select pid from pg_stat_activity where client_port = any($1)',
      [sockets.map(({ localPort }) => localPort)],
    );
    for (const { pid } of rows) {
      process.kill(pid, 'SIGSTOP');
      closing.push(() => process.kill(pid, 'SIGCONT'));
    }
    expect(rows).not.toEqual([]);
    await leases.close?.();
    await until('all are closed', () => sockets.every(({ destroyed }) => destroyed));
  });

  it('keeps the leader when the server restarts within a lease', async () => {
    const cluster = randomUUID();
    const [leader] = await candidates(['a'], server.port, cluster, 5_000);
    await until('it leads', () => leader?.isLeader);
    const register = (await connect(undefined, cluster)).register();
    const before = await register.read(signal());
    await server.kill();
    await server.start();
    await until('it renews the lease', async () => {
      const { lease, era } = await register.read(signal());
      return era !== before.era && lease?.era === era;
    });
    expect([leader?.isLeader, leader?.lost]).toEqual([true, []]);
  });

  it('has no leader while the server hangs, and one afterwards', async () => {
    const all = await candidates(['a', 'b'], server.port, randomUUID());
    await oneLeads(all);
    server.signal('SIGSTOP');
    try {
      await until('no node leads', () => !all.some(({ isLeader }) => isLeader));
    } finally {
      server.signal('SIGCONT');
    }
    await oneLeads(all);
  });

  it('closes although the server hangs', async () => {
    const leases = await connect();
    server.signal('SIGSTOP');
    try {
      const reading = leases
        .register()
        .read(signal())
        .catch(() => 'no answer');
      const closing = Promise.resolve(leases.close?.()).then(() => 'closed');
      expect(await Promise.race([reading, closing])).toBe('closed');
    } finally {
      server.signal('SIGCONT');
    }
  });

  it('announces each renewal, because the other nodes count a lease from when they read it (L6)', async () => {
    const register = (await connect()).register();
    const watching = new AbortController();
    closing.push(() => watching.abort());
    await replace(register);
    let notices = 0;
    void register.watch?.(() => notices++, watching.signal);
    await until('the node listens', () => notices === 1);
    const { lease: base, era } = await register.read(signal());
    await register.write(
      { base, era, holder: base?.holder ?? null, token: 1, durationMs: LEASE_MS },
      signal(),
    );
    await until('the renewal is announced', () => notices === 2);
  });

  it('hands over without notifications behind PgBouncer in transaction mode (L6)', async () => {
    const pooler = await startPgBouncer(server.port);
    closing.push(() => pooler.close());
    expect((await connect(urlOf(pooler.port))).register().watch).toBeUndefined();
    const all = await candidates(['a', 'b'], pooler.port, randomUUID());
    const first = await oneLeads(all);
    first.provider.stepDown();
    expect(await oneLeads(all)).not.toBe(first);
  });

  it('stores the lease on disk, although the server does not wait for other commits (L1)', async () => {
    const cluster = randomUUID();
    const register = (await connect(undefined, cluster)).register();
    const written = await replace(register);
    await execute(server.port, `update nest_cluster_leases set record = 'lost' where cluster = '${cluster}'`);
    await server.kill();
    await server.start();
    expect((await register.read(signal())).lease).toEqual(written);
  });

  it('refuses the lease to a node that has not noticed that the table was dropped (L1)', async () => {
    const register = (await connect()).register();
    const { lease: base, era } = await register.read(signal());
    await execute(server.port, 'drop table nest_cluster_leases');
    const holder = { name: 'a', incarnation: randomUUID() };
    const change = { base, era, holder, token: 1, durationMs: LEASE_MS };
    await expect(register.write(change, signal())).resolves.toBe('conflict');
    await expect(replace(register)).resolves.toMatchObject({ token: 1 });
  });

  it('reports that two nodes may lead once the server has a standby, to any role, and is right', async () => {
    const cluster = randomUUID();
    const [former] = await candidates(['a'], server.port, cluster);
    await until('it leads', () => former?.isLeader);
    expect([former?.provider.guarantee, former?.provider.limits]).toEqual(['engine', []]);
    const standby = await server.standby();
    closing.push(() => standby.close());
    await execute(
      server.port,
      `create role reader login password 'reader'; grant select on nest_cluster_leases to reader`,
    );
    closing.push(() => execute(server.port, 'drop owned by reader; drop role reader'));
    const reader = new Pool({ connectionString: urlOf(server.port, 'reader:reader') });
    closing.push(() => reader.end());
    const receivers = () => execute(server.port, 'select from pg_stat_replication');
    await until('the standby is connected', async () => (await receivers()).length === 1);
    const leases = await connect(reader, cluster);
    await leases.register().read(signal());
    await until('it is reported', () => leases.limits?.length);
    expect(leases.limits).toEqual([expect.stringMatching(/^If a standby .* two nodes may lead.$/)]);
    await standby.promote();
    const [next] = await candidates(['b'], standby.port, cluster);
    await until('both lead', () => former?.isLeader && next?.isLeader);
  });

  it('refuses a standby (L1)', async () => {
    const standby = await server.standby();
    closing.push(() => standby.close());
    const register = (await connect(urlOf(standby.port))).register();
    await expect(register.read(signal())).rejects.toThrow('standby');
    const change = { base: null, era: undefined, holder: null, token: 1, durationMs: LEASE_MS };
    await expect(register.write(change, signal())).rejects.toThrow('read-only');
  });

  it('reports a wrong password', async () => {
    const register = (await connect(urlOf(server.port, 'postgres:wrong'))).register();
    await expect(register.read(signal())).rejects.toThrow('password authentication failed');
  });

  it('reports the statements that an administrator must run, if the role may not create tables', async () => {
    await execute(server.port, `create schema shop; create role shop login password 'shop'`);
    const register = (await connect(urlOf(server.port, 'shop:shop'), 'shop', 'shop')).register();
    const error = await register.read(signal()).then(String, String);
    expect(error).toContain('permission denied for schema shop');
    await execute(server.port, error.split('Run as administrator: ')[1] ?? '');
    await expect(replace(register)).resolves.toMatchObject({ token: 1 });
  });

  it('uses the client of the application, and leaves it open', async () => {
    const pool = new Pool({ connectionString: urlOf(server.port), max: 1 });
    const client = new Client({ connectionString: urlOf(server.port) });
    const sql = postgresJs(urlOf(server.port), { transform: postgresJs.pascal });
    closing.push(() => Promise.all([pool.end(), client.end(), sql.end()]));
    await client.connect();
    const wrapper = {
      query: async (text: string, values: string[]) => (await pool.query(text, values)).rows,
    };
    const cluster = randomUUID();
    for (const [access, canWatch] of [
      [pool, true],
      [sql, true],
      [client, false],
      [wrapper, false],
    ] as const) {
      const leases = await connect(access, cluster);
      const register = leases.register();
      expect(register.watch !== undefined).toBe(canWatch);
      const watching = new AbortController();
      let changes = 0;
      const watched = register.watch?.(() => void changes++, watching.signal);
      await until('a change is reported', async () => {
        await expect(replace(register)).resolves.toMatchObject({ token: 1 });
        return changes > 0 || !canWatch;
      });
      watching.abort();
      await watched;
      await leases.close?.();
    }
    await Promise.all([pool.query('select'), client.query('select'), sql`select`]);
  });

  it('needs only the environment', async () => {
    const env = { ...process.env };
    closing.push(() => (process.env = env));
    process.env['CLUSTER_POSTGRES_URL'] = urlOf(server.port);
    process.env['CLUSTER_POSTGRES_LEASE_MS'] = '2000';
    const lease = postgresLease();
    closing.push(() => lease.stop());
    await Candidate.start('a', lease);
    await until('it leads', () => lease.leadsUntil() > 0);
    const strategy = postgres().create(process.env);
    closing.push(() => strategy.stop?.());
    await strategy.start?.({
      cluster: 'test',
      secrets: [],
      self: { name: 'a', incarnation: 'a'.repeat(32), host: '10.0.0.7', port: 4000 },
      loopbackOnly: false,
      found: () => undefined,
      wake: () => undefined,
      rejected: () => undefined,
    });
    await expect(strategy.discover(signal())).resolves.toEqual(['10.0.0.7:4000']);
  });
});
