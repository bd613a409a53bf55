// A node whose schedules have large data, controlled like store-node.mjs.
// Each run appends its name, its node, and the length of its text to the file JOURNAL. With KEYS, the data has a tenant, which is the key.
// With CLUSTER_MANAGEMENT_TOKEN it serves the REST API.
import 'reflect-metadata';
import { randomBytes } from 'node:crypto';
import { openSync, writeSync } from 'node:fs';
import { NestFactory } from '@nestjs/core';
import { Cluster, ClusterCrons, ClusterModule, OnClusterSchedule } from '@nest-cluster/core';

const { JOURNAL, KEYS, CLUSTER_MANAGEMENT_TOKEN: token, CLUSTER_NODE_NAME: self } = process.env;
const journal = openSync(JOURNAL, 'a');
class Mails {
  send({ name, data }) {
    writeSync(journal, `${name} ${self} ${data.text.length}\n`);
  }
}
const keys = KEYS && { concurrencyKey: ({ data }) => data.tenant, concurrencyPerKey: 5 };
const decorate = OnClusterSchedule('mail', { runOn: 'any', ...keys });
decorate(Mails.prototype, 'send', Object.getOwnPropertyDescriptor(Mails.prototype, 'send'));
const imports = [ClusterModule.forRoot()];
if (token) imports.push((await import('@nest-cluster/management')).ClusterManagementModule.forRoot());
const lines = [];
const note = (line) => lines.length < 100 && lines.push(String(line));
const root = { module: class App {}, imports, providers: [Mails] };
const app = await NestFactory[token ? 'create' : 'createApplicationContext'](root, {
  logger: { log: () => undefined, warn: note, error: note },
});
app.enableShutdownHooks();
if (token) await app.listen(0, '127.0.0.1');
process.once('disconnect', () => process.exit(0));
const crons = app.get(ClusterCrons);

const acts = {
  state: () => ({ state: app.get(Cluster).state, ready: true }),
  lines: () => lines,
  url: () => app.getUrl(),
  isIndexed: () => crons.records.index.isActive,
  listNames: async (limit) => (await crons.listSchedules({ limit })).map(({ name }) => name),
  pause: () => crons.pauseHandler('mail'),
  resume: () => crons.resumeHandler('mail'),
  make(prefix, count, length) {
    // The engine cannot compress this text much.
    const text = randomBytes(length).toString('base64').slice(0, length);
    const describe = (_, at) => ({
      name: prefix + at,
      delay: 0,
      data: { tenant: `tenant ${(at / 1_000) | 0}`, text },
    });
    return crons.scheduleMany('mail', Array.from({ length: count }, describe));
  },
};
process.on('message', ({ id, act, args }) =>
  Promise.resolve(acts[act](...args)).then(
    (result = null) => process.send({ id, result }),
    ({ code, message }) => process.send({ id, error: { code, message } }),
  ),
);
