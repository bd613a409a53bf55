// A web application that keeps a session, a store value and a schedule's data in its cluster. The tracer is set up by `--import`.
import 'reflect-metadata';
import { createRequire } from 'node:module';
import { NestFactory } from '@nestjs/core';
import * as nc from '@nest-cluster/core';
import { redisEngine } from '@nest-cluster/redis';
import { ClusterSessions } from '@nest-cluster/session';

const { DRIVER, URL: url, SECRETS } = process.env;
const { token, value, data } = JSON.parse(SECRETS);
// The instrumentations of OpenTelemetry see only `require()`.
const require = createRequire(import.meta.url);
require('node:http');
const driver = require(DRIVER);
const clients = {
  ioredis: () => new driver.Redis(url, { lazyConnect: true }),
  redis: () => driver.createClient({ url }),
};
const client = clients[DRIVER]?.();
await client?.connect();
// The filters must not depend on the prefix of the keys.
const engine = client ? redisEngine({ client, prefix: 'shop' }) : url;

class Mails {
  send({ attempt }) {
    if (attempt === 1) throw new Error('busy');
  }
}
const decorator = nc.OnClusterSchedule('mail', { backoffMs: 10 });
decorator(Mails.prototype, 'send', Object.getOwnPropertyDescriptor(Mails.prototype, 'send'));
const options = { engine, schedules: 'indexed', keepRunsMs: '1h', waitForQuorum: 'leader' };
const root = { module: class App {}, imports: [nc.ClusterModule.forRoot(options)], providers: [Mails] };
const app = await NestFactory.create(root, { logger: false, abortOnError: false });
const [store, crons] = [app.get(nc.ClusterStore), app.get(nc.ClusterCrons)];

const sessions = new ClusterSessions(store);
app.use(
  require('express-session')({ store: sessions, secret: 'cookies', resave: false, saveUninitialized: false }),
);
const routes = {
  login: async ({ session }) => {
    session.accessToken = token;
    await store.set('card', value);
    await store.update('iban', () => value);
    await crons.schedule('mail', { name: 'reset', delay: 0, data: { link: data } });
    await client?.get('price');
    return session.id;
  },
  token: ({ session }) => session.accessToken,
  runs: async () => (await crons.listRuns()).runs,
  last: () => true,
};
for (const [name, answer] of Object.entries(routes))
  app.getHttpAdapter().get(`/${name}`, async (request, response) => response.json(await answer(request)));
await app.listen(0, '127.0.0.1');
process.once('disconnect', () => process.exit(0));
process.send(await app.getUrl());
