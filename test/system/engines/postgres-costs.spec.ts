/** The statements and commits that calls take on PostgreSQL (G4), and what a crash leaves of a lock whose commit is the only durable one (G2). */
import { Client } from 'pg';
import { ClusterCrons, ClusterLocks, OnClusterSchedule } from '@nest-cluster/core';
import { postgresEngine } from '@nest-cluster/postgres';
import type { TestNode } from '@nest-cluster/testing';
import { until } from '../../support/until.js';
import { Scope, workTogether } from './nodes.js';
import { describePostgres, execute, PostgresServer, urlOf } from './postgres-server.js';

interface Statement {
  readonly text: string;
  readonly values?: readonly string[];
}

/** Each durable commit takes 50 ms. The server waits only if it syncs. */
const SLOW_COMMITS = ['--fsync=on', '--commit_delay=50000', '--commit_siblings=0'];

const scope = Scope.ofEachTest();
afterEach(() => jest.restoreAllMocks());

async function startNodes(
  count: number,
): Promise<{ server: PostgresServer; nodes: [TestNode, TestNode, ...TestNode[]] }> {
  const server = scope.own(await PostgresServer.start());
  const nodes = await scope.replicas(
    Array.from({ length: count }, () => postgresEngine({ url: urlOf(server.port) })),
  );
  await workTogether(nodes);
  return { server, nodes: nodes as [TestNode, TestNode] };
}

async function listStatements(call: () => Promise<unknown>): Promise<Statement[]> {
  const spy = jest.spyOn(Client.prototype, 'query');
  await call();
  const statements = (spy.mock.calls as unknown as [Statement][]).map(([statement]) => statement);
  spy.mockRestore();
  return statements;
}

/** Heartbeats and polls come at any time, and a busy machine makes commits seem slow. So the call is repeated until it has been alone. */
async function expectStatements(call: () => Promise<unknown>, expected: readonly string[]): Promise<void> {
  await until(`the call takes ${expected.join(', ')}`, async () => {
    expect((await listStatements(call)).map(describeStatement)).toEqual(expected);
    return true;
  });
}

function describeStatement({ text, values = [] }: Statement): string {
  if (text.includes('for key share')) return 'wait for the disk';
  if (!text.includes('on conflict (cluster, key)')) return text.slice(0, 200);
  return values[6] === '' ? 'write without the disk' : 'durable write';
}

function findTable({ text }: Statement): string | undefined {
  return /\.nest_cluster_([a-z]+)/.exec(text)?.[1];
}

describePostgres('the cost of calls on PostgreSQL', () => {
  it('is one statement for a write, and one for an update without a conflict', async () => {
    const { nodes } = await startNodes(2);
    const [{ store }, other] = nodes;
    await expectStatements(() => store.set('key', 1), ['durable write']);
    await other.store.set('count', 0);
    await expectStatements(() => store.update<number>('count', (count = 0) => count + 1), ['durable write']);
    expect((await other.store.read('count')).value).toBe(store.peek('count'));
  });

  it('is two statements and one durable commit for a lock, and two such commits for a long one', async () => {
    const locks = (await startNodes(2)).nodes[0].get(ClusterLocks);
    await expectStatements(
      () => locks.run('a', () => undefined),
      ['durable write', 'write without the disk'],
    );
    await expectStatements(
      () => locks.run('a', () => undefined, { ttlMs: 60_000 }),
      ['durable write', 'durable write'],
    );
    expect(await locks.listAll()).toEqual([]);
  });

  it('is four statements for a clear of 100 keys, and three for 100 cancelled schedules', async () => {
    const { port } = scope.own(await PostgresServer.start());
    class Mails {
      @OnClusterSchedule('mail')
      send(): void {}
    }
    const nodes = await scope.replicas([postgresEngine({ url: urlOf(port) })], { schedules: 'indexed' }, [
      Mails,
    ]);
    await workTogether(nodes);
    const [node] = nodes as [TestNode];
    const crons = node.get(ClusterCrons);
    const names = Array.from({ length: 100 }, (_, at) => `name-${at}`);
    await until('the entries, the sessions, the counts and their mark are all', async () => {
      await Promise.all(names.map((name) => node.store.set(name, 1)));
      const statements = await listStatements(() => node.store.clear());
      expect(statements.map(findTable)).toEqual(['entries', 'records', 'records', 'entries']);
      return node.store.size === 0;
    });
    await until('the head of the store, a page and its deletion are all', async () => {
      await crons.scheduleMany(
        'mail',
        names.map((name) => ({ name, delay: '1h' })),
      );
      const statements = await listStatements(async () => expect(await crons.cancelAll('mail')).toBe(100));
      expect(statements).toHaveLength(3);
      return true;
    });
  });

  it('is three round trips for a lone schedule', async () => {
    const { port } = scope.own(await PostgresServer.start());
    let started = (): void => undefined;
    class Mails {
      @OnClusterSchedule('mail')
      send(): void {
        started();
      }
    }
    const engineOf = () => postgresEngine({ url: urlOf(port) });
    const options = { schedules: 'indexed' } as const;
    const nodes = (
      await Promise.all([
        scope.replicas([engineOf()], options),
        scope.replicas([engineOf()], options, [Mails]),
      ])
    ).flat();
    await workTogether(nodes);
    let serial = 0;
    await until('the call, the wake-up and the claim are all', async () => {
      const statements = await listStatements(async () => {
        const hasStarted = new Promise<void>((resolve) => (started = resolve));
        await nodes[0]?.get(ClusterCrons).schedule('mail', { name: `mail-${serial++}`, at: Date.now() });
        await hasStarted;
      });
      const tables = statements.map(({ text }) => /nest_cluster_(schedules|contacts)/.exec(text)?.[1]);
      expect(tables).toEqual(['schedules', 'contacts', 'schedules']);
      return true;
    });
  });

  it('is at most 7.5 statements a second for three idle nodes', async () => {
    const { port } = scope.own(await PostgresServer.start());
    const engines = [1, 2, 3].map(() => postgresEngine({ url: urlOf(port) }));
    await workTogether(await scope.replicas(engines, { sessionMs: 10_000 }));
    const countIn = async (ms: number): Promise<number> =>
      (await listStatements(() => new Promise((resolve) => setTimeout(resolve, ms)))).length;
    await countIn(15_000);
    expect((await countIn(30_000)) / 30).toBeLessThanOrEqual(7.5);
  }, 120_000);
});

describePostgres('a lock in a crash of PostgreSQL', () => {
  describe.each([
    ['fast', ['durable write', 'write without the disk']],
    ['slow', ['write without the disk', 'wait for the disk', 'write without the disk']],
  ])('with %s commits', (speed, statements) => {
    async function startHolder(): Promise<{
      server: PostgresServer;
      locks: ClusterLocks;
      other: ClusterLocks;
    }> {
      const server = scope.own(await PostgresServer.start(...(speed === 'slow' ? SLOW_COMMITS : [])));
      const nodes = await scope.replicas([1, 2].map(() => postgresEngine({ url: urlOf(server.port) })));
      await workTogether(nodes);
      const [locks, other] = nodes.map((node) => node.get(ClusterLocks)) as [ClusterLocks, ClusterLocks];
      await expectStatements(() => locks.run('warm-up', () => undefined), statements);
      return { server, locks, other };
    }

    it('keeps a grant from just before it', async () => {
      const { server, locks, other } = await startHolder();
      const held = await locks.acquire('a');
      await server.kill();
      await server.start();
      const [row] = await execute(
        server.port,
        `select bytes from nest_cluster_entries where cluster = 'shop locks' and key = 'lock:a'`,
      );
      expect(String(row?.['bytes'])).toContain('"owner":{');
      expect(await other.acquire('a', { waitMs: 0 }).catch(() => null)).toBeNull();
      await held?.release();
    });

    it('passes on a lock whose release it has lost, with a greater token', async () => {
      const { server, locks, other } = await startHolder();
      const token = await locks.run('a', (lock) => lock.token);
      await server.kill();
      await server.start();
      expect(await other.run('a', (lock) => lock.token, { waitMs: 30_000 })).toBeGreaterThan(token);
    }, 120_000);
  });
});
