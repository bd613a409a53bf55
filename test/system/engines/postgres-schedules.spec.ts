/** Indexed schedules in a real PostgreSQL. */
import { Client, Pool } from 'pg';
import { ClusterCrons } from '@nest-cluster/core';
import { postgresEngine } from '@nest-cluster/postgres';
import { scheduleIndexConformance } from '@nest-cluster/testing';
import { until } from '../../support/until.js';
import { Scope, works } from './nodes.js';
import { describePostgres, execute, PostgresServer, urlOf } from './postgres-server.js';

const scope = Scope.ofEachTest();

describePostgres('indexed schedules in PostgreSQL', () => {
  let server: PostgresServer;
  const engineOf = () => postgresEngine({ url: urlOf(server.port) });

  beforeAll(async () => void (server = await PostgresServer.start()));
  afterAll(() => server.close());

  scheduleIndexConformance('PostgreSQL', () => ({ engine: engineOf() }));

  it('follow a transaction, hold up only its schedules, and reject what is none (Q10)', async () => {
    const [node] = await scope.replicas([engineOf()], {
      schedules: 'indexed',
      store: { writeTimeoutMs: 2_000 },
    });
    await works(node!);
    const crons = node!.get(ClusterCrons);
    const make = (name: string, transaction?: object) =>
      crons.schedule('h', { name, at: Date.now() + 60_000 }, { transaction });
    const names = async () => (await crons.listSchedules()).map(({ name }) => name);
    const begin = async (statement = 'begin', url = urlOf(server.port)): Promise<Client> => {
      const client = new Client(url);
      scope.defer(() => client.end());
      await client.connect();
      await client.query(statement);
      return client;
    };
    const transaction = await begin();
    await make('made', transaction);
    await make('cancelled');
    expect(await crons.cancel('h', 'cancelled', { transaction })).toBe('cancelled');
    const calls = await Promise.allSettled(['a', 'made', 'cancelled', 'b'].map((name) => make(name)));
    expect(calls).toMatchObject([
      { status: 'fulfilled' },
      { reason: { code: 'CLUSTER_BUSY' } },
      { reason: { code: 'CLUSTER_BUSY' } },
      { status: 'fulfilled' },
    ]);
    await node!.store.set('free', 1);
    expect(await names()).toEqual(['a', 'b', 'cancelled']);
    await transaction.query('commit');
    expect(await names()).toEqual(['a', 'b', 'made']);

    await expect(make('late', transaction)).rejects.toThrow(/transaction is not open/);
    const pool = new Pool({ connectionString: urlOf(server.port) });
    scope.defer(() => pool.end());
    await expect(make('pooled', pool)).rejects.toThrow(/transaction is not open/);
    await execute(server.port, 'create database other');
    const foreign = await begin('begin', urlOf(server.port).replace(/postgres$/, 'other'));
    await expect(make('foreign', foreign)).rejects.toThrow(/another database/);
    const outdated = await begin('begin isolation level repeatable read; select 1');
    expect(await crons.cancel('h', 'none', { transaction: outdated })).toBe('absent');
    await make('newer');
    await expect(crons.cancel('h', 'newer', { transaction: outdated })).rejects.toMatchObject({
      code: '40001',
    });
    expect(await names()).toEqual(['a', 'b', 'made', 'newer']);

    // An entry that the copy of this node lacks, as after a fail-over that has undone its move.
    await make('unmoved');
    await execute(
      server.port,
      `with moved as (delete from nest_cluster_schedules where id = 'h/unmoved' returning *)
      insert into nest_cluster_entries (cluster, key, revision, bytes)
      select cluster, 'nest-cluster:reserved:schedule:h/unmoved', 1, bytes from moved`,
    );
    const finding = await begin();
    expect(await crons.cancel('h', 'unmoved', { transaction: finding })).toBe('cancelled');
    await finding.query('commit');

    const [replacing, cancelling] = [await begin(), await begin()];
    await crons.cancel('h', 'a', { transaction: replacing });
    await make('a', replacing);
    const cancelled = crons.cancel('h', 'a', { transaction: cancelling });
    const waiters = "select from pg_locks where locktype = 'transactionid' and not granted";
    await until('it waits for the row', async () => (await execute(server.port, waiters)).length > 0);
    await replacing.query('commit');
    expect(await cancelled).toBe('cancelled');
  }, 60_000);
});
