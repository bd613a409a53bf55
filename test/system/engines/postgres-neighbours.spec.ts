/** The other users of a database: backup roles, further roles of nodes, another cluster, and data that fills the disk. */
import { promisify } from 'node:util';
import { ClusterCrons } from '@nest-cluster/core';
import { postgresEngine } from '@nest-cluster/postgres';
import { ClusterSessions } from '@nest-cluster/session';
import { until } from '../../support/until.js';
import { signalOf } from './engine-parts.js';
import { SHORT_LEASE } from './engines.js';
import { Scope, works } from './nodes.js';
import { describePostgres, dump, execute, PostgresServer, urlOf } from './postgres-server.js';

const LATER = 'nest_cluster_records, nest_cluster_schedules';

describePostgres('the neighbours of a cluster in PostgreSQL', () => {
  const scope = Scope.ofEachTest();
  let server: PostgresServer;

  const admin = (sql: string) => execute(server.port, sql);
  const backUp = () => dump(urlOf(server.port, 'backup:secret'));
  const followAdvice = () =>
    admin(scope.lines.splice(0).join().split('Run as administrator: ')[1] ?? 'no advice');
  async function start(options: { schema?: string } = {}, role = 'shop', query = '') {
    const connection = scope.own(
      await postgresEngine({ url: urlOf(server.port, `${role}:secret`) + query, ...options }).connect('shop'),
    );
    await connection.sessions.put('a', 'a', 60_000, signalOf(scope));
    return connection;
  }
  /** The tables as version 0.2 has left them. */
  async function installFirstTables(): Promise<void> {
    await start({ schema: 'public' });
    await admin(`drop table ${LATER}; grant select on all tables in schema public to backup`);
    scope.lines.length = 0;
  }

  beforeAll(async () => {
    server = await PostgresServer.start();
    await admin(
      `create role shop login password 'secret'; create role backup login password 'secret'; create role "An on"`,
    );
  });
  beforeEach(() =>
    admin(`drop owned by shop cascade; drop table if exists ${LATER};
      grant create on database postgres to shop; grant create on schema public to shop;
      alter default privileges for role shop in schema public grant select on tables to backup, "An on"`),
  );
  afterAll(() => server.close());

  it('let no cluster count as new after a lease was deleted, whose holder may not listen (G12)', async () => {
    const { lease, lookout } = await start();
    const [register, signal] = [lease.register(), signalOf(scope)];
    const { era } = await register.read(signal);
    expect(await lookout?.measureSolitude(signal)).toBeGreaterThan(0);
    const holder = { name: 'mesh', incarnation: 'a' };
    await register.write({ base: null, era, holder, token: 1, durationMs: 5_000 }, signal);
    await admin('delete from nest_cluster_leases');
    expect(await lookout?.measureSolitude(signal)).toBe(0);
  });

  it.each(['shop', 'postgres'])(
    'gives later tables the grants of the first ones when %s starts',
    async (role) => {
      await installFirstTables();
      await start({}, role);
      expect(await backUp()).toMatch(/COPY public.nest_cluster_records.*COPY public.nest_cluster_schedules/s);
      expect(await (await start()).records?.check(signalOf(scope))).toBeUndefined();
      await expect(admin('set role "An on"; table nest_cluster_records')).rejects.toThrow(
        'permission denied',
      );
      expect(scope.lines).toEqual([]);
    },
  );

  it('copies no grant that row-level security restricts', async () => {
    await installFirstTables();
    await admin(
      'grant select on nest_cluster_entries to "An on"; alter table nest_cluster_entries enable row level security',
    );
    await start();
    await expect(admin('set role "An on"; table nest_cluster_records')).rejects.toThrow('permission denied');
  });

  it('names the statement for tables that version 0.3 has locked away', async () => {
    await installFirstTables();
    await admin(
      'grant select on nest_cluster_entries to "An on"; grant insert on nest_cluster_entries to public',
    );
    await start();
    await admin(`revoke all on ${LATER} from backup, "An on", public`);
    await expect(backUp()).rejects.toThrow('permission denied');
    await start();
    await followAdvice();
    await backUp();
    await start();
    expect(scope.lines).toEqual([]);
  });

  it.each([{}, { schema: 'public' }])('tells how to dump a new installation with %j', async (options) => {
    if (options.schema) await admin('set role shop; create table orders ()');
    await start(options);
    expect(scope.lines).toEqual([expect.stringContaining('pg_dump fails for backup, who')]);
    await followAdvice();
    expect(await backUp()).toContain('nest_cluster_schedules');
  });

  it('logs a cluster of its name in another schema', async () => {
    await start({}, 'shop', '?schema=api');
    const { sessions } = await start({}, 'shop', '?schema=worker');
    await until('it has looked', async () => {
      await sessions.list(signalOf(scope));
      return scope.lines.some((line) => /another cluster.*nest_cluster_api.*nest_cluster_worker/.test(line));
    });
  });

  it.each(['records', 'schedules'])('warns while a full disk refuses new %s', async (table) => {
    const engine = postgresEngine({ url: urlOf(server.port, 'shop:secret'), ...SHORT_LEASE });
    const [node] = await scope.replicas([engine], { schedules: 'indexed' });
    await works(node!);
    const sessions = new ClusterSessions(node!.store);
    let count = 0;
    const create = async (name = `name-${count++}`) =>
      table === 'records'
        ? promisify(sessions.set.bind(sessions))(name, { cookie: {} })
        : node!.get(ClusterCrons).schedule('mail', { name, cron: '@yearly' });
    const listWarnings = () => node!.cluster.warnings.filter(({ code }) => code === 'CLUSTER_ENGINE_FAILED');
    await admin(`set role shop; create function refuse() returns trigger language plpgsql as $$ begin raise disk_full; end $$;
      create trigger is_full after insert on nest_cluster_${table} for each row execute function refuse()`);
    await until('it is refused', () =>
      create().then(
        () => false,
        () => true,
      ),
    );
    expect(listWarnings()).toMatchObject([
      { message: expect.stringMatching(/(sessions|schedules) in postgres.*disk space/) },
    ]);
    await admin('drop function refuse cascade');
    await create();
    await until('the warning ends', () => listWarnings().length === 0);
  });
});
