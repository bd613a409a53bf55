/** Gives the end-to-end test of the guide to transactions a real database. */
import { describePostgres, PostgresServer, urlOf } from '../../system/engines/postgres-server.js';

describePostgres('the printed end-to-end test', () => {
  let server: PostgresServer;

  beforeAll(async () => {
    server = await PostgresServer.start();
    process.env['TEST_DATABASE_URL'] = urlOf(server.port);
  });
  afterAll(() => server.close());

  jest.requireActual('../../docs/orders/orders.e2e-spec.ts');
});
