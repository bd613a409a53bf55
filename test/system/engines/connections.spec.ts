/** Each client behind an address that falls silent, and then closes all connections, as a proxy without a server does. */
import { Client, Pool } from 'pg';
import postgresJs from 'postgres';
import type { ClusterOptions } from '@nest-cluster/core';
import { until } from '../../support/until.js';
import { byPostgres, byRedis, describeEngines, SHORT_LEASE } from './engines.js';
import { Scope, works } from './nodes.js';
import { urlOf } from './postgres-server.js';
import { CLIENTS } from './redis-rig.js';
import { ServiceAddress } from './service-address.js';

type Access = (port: number) => ClusterOptions | Promise<ClusterOptions>;

const scope = Scope.ofEachTest();

const OTHER_CLIENTS: Readonly<Record<string, readonly Access[]>> = {
  Redis: [(port) => byRedis({ client: CLIENTS.redis(port) }, SHORT_LEASE)],
  PostgreSQL: [
    (port) => byPostgres({ client: new Pool({ connectionString: urlOf(port), max: 1 }) }, SHORT_LEASE),
    (port) => byPostgres({ client: postgresJs(urlOf(port), { max: 1 }) }, SHORT_LEASE),
    async (port) => {
      const client = new Client(urlOf(port));
      await client.connect();
      return byPostgres({ client }, SHORT_LEASE);
    },
  ],
};

describeEngines(({ name, start, optionsAt }) => {
  it('recovers with each client, and leaves no connection open', async () => {
    const { port } = scope.own(await start());
    const run = async (access: Access, index: number): Promise<void> => {
      const address = scope.own(await ServiceAddress.start(port));
      const { connections } = address;
      const node = await scope.node({ ...(await access(address.port)), cluster: `client-${index}` });
      const triesAgain = async (count: number): Promise<void> => {
        const enough = connections.all + count;
        await until(`client ${index} connects again`, () => connections.all >= enough && !node.isLeader);
      };
      await works(node);

      address.abandon('silence');
      await triesAgain(3);
      address.target = port;
      await works(node);

      address.leadTo(undefined);
      await triesAgain(10);
      address.target = 'silence';
      await triesAgain(3);
      await node.stop();
      await until(`client ${index} has closed all connections`, () => connections.open === 0);
    };
    const byAddress: Access = (at) => optionsAt([at], SHORT_LEASE);
    await Promise.all([byAddress, ...(OTHER_CLIENTS[name] ?? [])].map(run));
  });

  it('leaves no connection open if the server was silent from the start', async () => {
    const address = scope.own(await ServiceAddress.start('silence'));
    const node = await scope.node({ store: optionsAt([address.port]).store });
    await until('it connects', () => address.connections.open > 0);
    await node.stop();
    await until('all are closed', () => address.connections.open === 0);
  });
});
