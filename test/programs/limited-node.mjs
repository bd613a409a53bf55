// A node whose handler has permits and a rate limit, controlled like store-node.mjs. With BROKEN, each of its runs throws.
// A run that completes appends its name, its node and its attempt to the file JOURNAL.
import 'reflect-metadata';
import { openSync, writeSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { NestFactory } from '@nestjs/core';
import * as core from '@nest-cluster/core';

const { JOURNAL, BROKEN, CLUSTER_NODE_NAME: self } = process.env;
const BATCH = 100;
const journal = openSync(JOURNAL, 'a');
class Mails {
  async send({ name, attempt }) {
    if (BROKEN === self) throw new Error('the disk is full');
    await pause(20);
    writeSync(journal, `${name} ${self} ${attempt}\n`);
  }
}
const decorators = [
  core.OnClusterSchedule('mail', { runOn: 'any' }),
  core.WithLock('smtp', { permits: 8 }),
  core.WithRateLimit('smtp', { limit: 50, intervalMs: 1_000, burst: 10 }),
];
const send = Object.getOwnPropertyDescriptor(Mails.prototype, 'send');
Object.defineProperty(Mails.prototype, 'send', Reflect.decorate(decorators, Mails.prototype, 'send', send));
const root = {
  module: class App {},
  imports: [core.ClusterModule.forRoot()],
  providers: [Mails],
};
const app = await NestFactory.createApplicationContext(root, { logger: false });
app.enableShutdownHooks();
process.once('disconnect', () => process.exit(0));
const [cluster, crons, limiter] = [core.Cluster, core.ClusterCrons, core.ClusterRateLimiter].map((type) =>
  app.get(type),
);

const acts = {
  state: () => ({ state: cluster.state, ready: true }),
  warnings: () => cluster.warnings.map(({ message }) => message).join(),
  list: (limit) => crons.listSchedules({ limit }),
  pause: (ms) => limiter.pause('smtp', ms),
  reset: () => limiter.reset('smtp'),
  countRefused: () => limiter.counters().refused,
  async make(count) {
    const make = (number) => crons.schedule('mail', { name: `user${number}`, delay: 0 });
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
