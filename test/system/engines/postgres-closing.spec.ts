/** A node closes a connection at any moment. An uncaught error would end its application, and fails these tests. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { Pool } from 'pg';
import postgresJs from 'postgres';
import { pgOpener, postgresJsOpener } from '@nest-cluster/postgres/internal';
import { until } from '../../support/until.js';
import { describePostgres, execute, PostgresServer } from './postgres-server.js';

describePostgres('a connection to PostgreSQL', () => {
  let server: PostgresServer;
  let tls: { ca: string };

  beforeAll(async () => {
    server = await PostgresServer.start();
    const rules = join(server.folder, 'data/pg_hba.conf');
    writeFileSync(rules, `host all trusted 127.0.0.1/32 trust\n${readFileSync(rules, 'utf8')}`);
    tls = await server.offerTls();
    await execute(server.port, `create role shop login password 'shop'; create role trusted login`);
  });
  afterAll(() => server.close());

  const allAreClosed = () =>
    until('the server has no session', async () => {
      const sessions = await execute(server.port, `select from pg_stat_activity where usename = 'shop'`);
      return sessions.length === 0;
    });

  describe.each([
    ['pg', false],
    ['pg', true],
    ['postgres', false],
    ['postgres', true],
  ])('by %s, TLS %s', (client, hasTls) => {
    const open = async (password = async () => 'shop', user = 'shop') => {
      const address = { host: '127.0.0.1', port: server.port, ssl: hasTls && tls };
      const login = { ...address, user, database: 'postgres', password };
      const opener =
        client === 'pg' ? pgOpener(new Pool(login) as never) : await postgresJsOpener(postgresJs(login));
      let lost!: (error: unknown) => void;
      const ended = new Promise((_, reject) => (lost = reject));
      const connection = opener!({ lost, notified: () => undefined }, 0);
      // As in a session, the loss of the connection ends the login.
      return { ...connection, connect: () => Promise.race([connection.connect(), ended]) };
    };

    it.each([
      ['not sent yet', 1],
      ['half sent', 16_000_000],
    ])('closes with a statement that is %s', async (_, length) => {
      const connection = await open();
      await connection.connect();
      const failed = jest.fn();
      connection.query(`select '${'x'.repeat(length)}'`, []).then(undefined, failed);
      await nextTurn();
      connection.destroy();
      await allAreClosed();
      expect(failed).toHaveBeenCalledTimes(1);
    });

    it('closes while the password is fetched', async () => {
      let answer: ((password: string) => void) | undefined;
      const connection = await open(() => new Promise((resolve) => (answer = resolve)));
      const connected = jest.fn();
      connection.connect().then(connected, () => undefined);
      await until('the password is asked for', () => answer !== undefined);
      connection.destroy();
      await allAreClosed();
      answer!('shop');
      await allAreClosed();
      expect(connected).not.toHaveBeenCalled();
    });

    it('fetches no password for a server that asks for none', async () => {
      const password = jest.fn(async () => 'shop');
      const connection = await open(password, 'trusted');
      await connection.connect();
      connection.destroy();
      expect(password).not.toHaveBeenCalled();
    });

    it('reports that the password cannot be fetched', async () => {
      const connection = await open(() => Promise.reject(new Error('the vault is sealed')));
      await expect(connection.connect()).rejects.toThrow('the vault is sealed');
      connection.destroy();
    });
  });
});
