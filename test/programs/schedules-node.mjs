// A node with one handler of schedules, controlled like store-node.mjs. It uses only what the release 0.2.0 offers.
import 'reflect-metadata';
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { Cluster, ClusterCrons, ClusterModule, OnClusterSchedule } from '@nest-cluster/core';

const runs = [];
class Mails {
  send({ name }) {
    runs.push(name);
  }
}
OnClusterSchedule('mail')(Mails.prototype, 'send', Object.getOwnPropertyDescriptor(Mails.prototype, 'send'));
class App {}
Module({ imports: [ClusterModule.forRoot()], providers: [Mails] })(App);

const app = await NestFactory.createApplicationContext(App, { logger: false });
app.enableShutdownHooks();
process.once('disconnect', () => process.exit(0));
const acts = {
  state: () => ({ state: app.get(Cluster).state, ready: true }),
  runs: () => runs,
  crons: (call, ...args) => app.get(ClusterCrons)[call](...args),
};
process.on('message', async ({ id, act, args }) => {
  try {
    process.send({ id, result: (await acts[act](...args)) ?? null });
  } catch (error) {
    process.send({ id, error: { code: error.code, message: error.message } });
  }
});
