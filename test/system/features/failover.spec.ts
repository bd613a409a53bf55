/** A standby of PostgreSQL takes over, and has missed a logout (Z1). */
import { promisify } from 'node:util';
import { NestFactory } from '@nestjs/core';
import { ClusterModule, ClusterStore } from '@nest-cluster/core';
import { ClusterSessions } from '@nest-cluster/session';
import { Scope } from '../engines/nodes.js';
import { describePostgres, PostgresServer, urlOf } from '../engines/postgres-server.js';
import { ServiceAddress } from '../engines/service-address.js';
import { until } from '../../support/until.js';

const scope = Scope.ofEachTest();

async function openSessions(engine: string) {
  const app = await NestFactory.createApplicationContext(ClusterModule.forRoot({ cluster: 'shop', engine }));
  const store = scope.own(app).get(ClusterStore);
  await store.whenReady();
  const sessions = new ClusterSessions(store);
  return {
    save: (id: string) =>
      promisify(sessions.set.bind(sessions))(id, { cookie: { originalMaxAge: 3_600_000 } } as never),
    find: promisify(sessions.get.bind(sessions)),
    destroy: promisify(sessions.destroy.bind(sessions)),
  };
}

describePostgres('a failover of PostgreSQL', () => {
  it('undoes no logout of a node that still runs, and ends no other session', async () => {
    const primary = scope.own(await PostgresServer.start());
    const address = scope.own(await ServiceAddress.start(primary.port));
    const first = await openSessions(urlOf(address.port));
    await Promise.all([first.save('ada'), first.save('bob')]);
    const standby = scope.own(await primary.standby());
    await standby.cut();
    await first.destroy('ada');
    await standby.promote();
    const second = await openSessions(urlOf(standby.port));
    expect(await second.find('ada')).toBeTruthy();

    address.leadTo(standby.port);
    await primary.kill();
    await until('the logout is repeated', async () => !(await second.find('ada')));
    expect(await Promise.all([first.find('ada'), second.find('bob')])).toEqual([null, expect.any(Object)]);
  }, 120_000);
});
