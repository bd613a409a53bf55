// A node with web sessions and indexed schedules, which a `ProcessDriver` calls. It also runs on the last release. Runs are appended to
// the file JOURNAL.
import 'reflect-metadata';
import { appendFileSync } from 'node:fs';
import { promisify } from 'node:util';
import { NestFactory } from '@nestjs/core';
import { Cluster, ClusterCrons, ClusterModule, ClusterStore, OnClusterSchedule } from '@nest-cluster/core';
import { ClusterSessions } from '@nest-cluster/session';

class Mails {
  send({ name }) {
    appendFileSync(process.env.JOURNAL, `${name}\n`);
  }
}
OnClusterSchedule('mail')(Mails.prototype, 'send', Object.getOwnPropertyDescriptor(Mails.prototype, 'send'));
const imports = [ClusterModule.forRoot({ schedules: 'indexed' })];
const app = await NestFactory.createApplicationContext(
  { module: class App {}, imports, providers: [Mails] },
  { logger: ['error'] },
);
const [cluster, crons, store] = [Cluster, ClusterCrons, ClusterStore].map((type) => app.get(type));
const sessions = new ClusterSessions(store);
const call = (method, ...args) => promisify(sessions[method]).apply(sessions, args);

const acts = {
  countNodes: () => store.ready && cluster.state === 'green' && cluster.size.current,
  save: (id, visits) => call('set', id, { cookie: { originalMaxAge: 3_600_000 }, visits }),
  read: async (id) => (await call('get', id))?.visits ?? null,
  logOut: (id) => call('destroy', id),
  schedule: (name, inMs) => crons.schedule('mail', { name, at: Date.now() + inMs }),
  cancel: (name) => crons.cancel('mail', name),
  countSchedules: async () => (await crons.listSchedules()).length,
  close: () => app.close(),
};

process.on('message', ({ id, act, args }) =>
  Promise.resolve(acts[act](...args)).then(
    (result) => process.send({ id, result }),
    ({ code, message }) => process.send({ id, error: { code, message } }),
  ),
);
process.once('disconnect', () => process.exit(0));
process.send({ isReady: true });
