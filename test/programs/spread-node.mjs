// A node whose handler has runOn: 'any', controlled like store-node.mjs.
// Each run appends its name, its node and its attempt to the file JOURNAL. With PER_KEY, the letters of a name are its key.
import 'reflect-metadata';
import { createReadStream, createWriteStream, openSync, writeSync } from 'node:fs';
import { pipeline } from 'node:stream/promises';
import { setTimeout as pause } from 'node:timers/promises';
import { NestFactory } from '@nestjs/core';
import { Cluster, ClusterCrons, ClusterModule, ClusterStore, OnClusterSchedule } from '@nest-cluster/core';

const { JOURNAL, CONCURRENCY, PER_KEY, CLUSTER_NODE_NAME: self } = process.env;
const BATCH = 500;
const journal = openSync(JOURNAL, 'a');
let runMs = 500;
class Digests {
  send({ name, attempt }) {
    writeSync(journal, `${name} ${self} ${attempt}\n`);
    return pause(runMs);
  }
}
const keys = PER_KEY && {
  concurrencyKey: ({ name }) => name.replace(/\d/g, ''),
  concurrencyPerKey: Number(PER_KEY),
};
const decorate = OnClusterSchedule('digest', { runOn: 'any', concurrency: Number(CONCURRENCY), ...keys });
decorate(Digests.prototype, 'send', Object.getOwnPropertyDescriptor(Digests.prototype, 'send'));
const root = { module: class App {}, imports: [ClusterModule.forRoot()], providers: [Digests] };
const app = await NestFactory.createApplicationContext(root, { logger: false });
app.enableShutdownHooks();
process.once('disconnect', () => process.exit(0));
const crons = app.get(ClusterCrons);

const acts = {
  state: () => ({ state: app.get(Cluster).state, ready: true }),
  isIndexed: () => crons.records.index.isActive,
  isDone: async () => (await crons.listSchedules({ limit: 1 })).length === 0,
  countDue: () => crons.handlers()[0].due,
  hurry: () => (runMs = 1),
  makeOne: (name) => crons.schedule('digest', { name, at: Date.now() }),
  exportTo: (file) => pipeline(app.get(ClusterStore).export(), createWriteStream(file)),
  importFrom: (file) => app.get(ClusterStore).import(() => createReadStream(file)),
  async make(count) {
    const make = (number) => crons.schedule('digest', { name: `user${number}`, at: Date.now() });
    for (let first = 0; first < count; first += BATCH)
      await Promise.all(Array.from({ length: BATCH }, (_, at) => make(first + at)));
  },
};
process.on('message', ({ id, act, args }) =>
  Promise.resolve(acts[act](...args)).then(
    (result = null) => process.send({ id, result }),
    ({ code, message }) => process.send({ id, error: { code, message } }),
  ),
);
