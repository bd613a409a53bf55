/** The records of web sessions in a real PostgreSQL server (Z1, Z2, Z9). */
import type { EngineRecords } from '@nest-cluster/core';
import { postgresEngine } from '@nest-cluster/postgres';
import { engineRecordsConformance } from '@nest-cluster/testing';
import { describePostgres, execute, PostgresServer, urlOf } from './postgres-server.js';

describePostgres('records in PostgreSQL', () => {
  let server: PostgresServer;

  beforeAll(async () => void (server = await PostgresServer.start()), 120_000);
  afterAll(() => server.close());

  it('prints the statements for a role that may not create the table', async () => {
    // Before version 15, each role may create tables there.
    await execute(server.port, 'revoke create on schema public from public');
    await execute(server.port, `create role shop login password 'secret'`);
    const connection = await postgresEngine({ url: urlOf(server.port, 'shop:secret') }).connect('shop');
    const check = () => (connection.records as EngineRecords).check(AbortSignal.timeout(30_000));
    try {
      const [, statements = ''] = String(await check()).split('Run as administrator: ');
      expect(statements).toContain('nest_cluster_records');
      await execute(server.port, statements);
      expect(await check()).toBeUndefined();
    } finally {
      await connection.close();
    }
  });

  engineRecordsConformance('PostgreSQL', () => ({ engine: postgresEngine({ url: urlOf(server.port) }) }));
});
