// A web application that gives its cluster a secret in each kind of data, and logs each error in full. `--import` sets up the tracer.
import 'reflect-metadata';
import { subscribe } from 'node:diagnostics_channel';
import { createRequire } from 'node:module';
import { inspect, promisify } from 'node:util';
import { NestFactory } from '@nestjs/core';
import { PrometheusModule } from '@willsoto/nestjs-prometheus';
import { ClusterKeyv } from '@nest-cluster/cache';
import * as nc from '@nest-cluster/core';
import { ClusterManagementModule } from '@nest-cluster/management';
import { ClusterMetricsModule } from '@nest-cluster/prometheus';
import { ClusterSessions } from '@nest-cluster/session';

const { BACKEND, URL: url } = process.env;
const secrets = JSON.parse(process.env.SECRETS);
// The instrumentations of OpenTelemetry see only `require()`.
const require = createRequire(import.meta.url);
const requireTool = createRequire(new URL('../../tools/', import.meta.url));
for (const name of ['node:http', 'node:net', 'node:dns']) require(name);

// A tracer that cannot be suppressed.
for (const name of ['ioredis', 'node-redis'])
  subscribe(`tracing:${name}:command:start`, ({ command, args }) => {
    if (/^eval/i.test(command)) console.log(`script: ${args.slice(2).join(' ').replaceAll('\n', ' ')}`);
  });

const { port, username, password } = new URL(url || 'mesh:');
const at = { host: '127.0.0.1', port: Number(port) };
const clients = {
  pg: () => new (require('pg').Pool)({ connectionString: url }),
  ioredis: () => new (require('ioredis').Redis)(url),
  'ioredis 5': () => new (requireTool('ioredis').Redis)(url),
  'node-redis': () => require('redis').createClient({ url }),
  'Redis Cluster': () => new (requireTool('ioredis').Cluster)([at], { redisOptions: { username, password } }),
  Sentinel: () => new (requireTool('ioredis').Redis)({ sentinels: [at], name: 'main', username, password }),
};
const client = clients[BACKEND]?.().on('error', () => undefined);
if (BACKEND === 'node-redis') await client.connect();
const callOwn = async (name) =>
  void (await (BACKEND === 'pg' ? client.query(`select 1 as ${name}`) : client?.get(name)));

class Mails {
  async send({ attempt }) {
    await callOwn('call_of_handler');
    if (attempt === 1) throw new Error('busy');
  }
}
const decorator = nc.OnClusterSchedule('mail', { attempts: 5, backoffMs: 10 });
decorator(Mails.prototype, 'send', Object.getOwnPropertyDescriptor(Mails.prototype, 'send'));
// Discovery calls a service again and again, as that of a cloud does.
const discover = () =>
  require('node:dns')
    .promises.lookup('localhost')
    .then(() => process.env.HOSTS.split(','));
const options = {
  ...(url
    ? { engine: client ?? url }
    : { strategy: { name: 'service', discover }, discoveryIntervalMs: 500 }),
  ...(client && { schedules: 'indexed', keepRunsMs: '1h' }),
  waitForQuorum: 'leader',
};
const imports = [
  nc.ClusterModule.forRoot(options),
  ClusterManagementModule.forRoot({ token: secrets.token, readOnlyToken: secrets.readOnlyToken }),
  PrometheusModule.register(),
  ClusterMetricsModule.forRoot(),
];
const root = { module: class App {}, imports, providers: [Mails] };
const app = await NestFactory.create(root, { logger: ['verbose'], abortOnError: false });
const [store, crons, bus] = [app.get(nc.ClusterStore), app.get(nc.ClusterCrons), app.get(nc.ClusterBus)];
const [sessions, cache] = [new ClusterSessions(store), new ClusterKeyv(store, { ack: 'quorum' })];
const schedule = (name, more) =>
  crons.schedule('mail', { name, delay: 0, data: { link: secrets.data } }, more);
const askSessions = (method, ...args) => promisify(sessions[method]).call(sessions, ...args);
const cookie = { originalMaxAge: 60_000 };

/** Its errors have the statement, as those of TypeORM do. */
async function scheduleInTransaction() {
  // The pool does not handle the errors of a connection that it has lent.
  const connection = (await client.connect()).on('error', () => undefined);
  const transaction = (query, values) =>
    connection.query(query, values).catch((error) => Promise.reject(Object.assign(error, { query })));
  try {
    await connection.query('begin');
    await schedule('order', { transaction });
    await connection.query('commit');
  } finally {
    connection.release(true);
  }
}

const calls = [
  () => askSessions('set', secrets.sessionId, { cookie, accessToken: secrets.session }),
  () => askSessions('get', secrets.sessionId),
  () => askSessions('destroy', `${secrets.sessionId}-ended`),
  // A session of version 0.1 has its id in its key.
  () =>
    store.set(`session:${secrets.sessionId}-old`, JSON.stringify({ cookie, accessToken: secrets.session })),
  () => store.set('card', secrets.value),
  () => store.update('iban', () => secrets.value),
  () => cache.set(secrets.cacheKey, secrets.cached),
  () => cache.delete(`${secrets.cacheKey}-outdated`),
  () => schedule('reset'),
  () => bus.publish('mail', secrets.message),
  ...(BACKEND === 'pg' ? [scheduleInTransaction] : []),
];
const routes = {
  /** Answers with the number of errors. */
  work: async () => {
    const results = await Promise.allSettled(calls.map(async (call) => call()));
    const errors = results.flatMap(({ reason }) => reason ?? []);
    for (const error of errors)
      console.log(inspect(error, { depth: 10, showHidden: true, maxStringLength: null }));
    return errors.length;
  },
  own: () => callOwn('call_of_request').then(() => true),
  read: async () => [
    (await askSessions('get', secrets.sessionId)).accessToken,
    (await store.read('card')).value,
  ],
  runs: async () => (await crons.listRuns()).runs,
  last: () => true,
};
for (const [name, answer] of Object.entries(routes))
  app.getHttpAdapter().get(`/${name}`, async (_request, response) => response.json(await answer()));
await app.listen(0, '127.0.0.1');
process.once('disconnect', () => process.exit(0));
process.send(await app.getUrl());
