// A node with an endless job in the election `reports`, controlled like store-node.mjs. With HANGS, its bootstrap hook waits for the act
// `endHook`. It uses only what the release 0.2.0 offers.
import 'reflect-metadata';
import { once } from 'node:events';
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { ClusterCron, ClusterCrons, ClusterLeadership, ClusterModule, LeaderOnly } from '@nest-cluster/core';

const attempts = [];
const hook = new EventTarget();
let leadership;
let crons;

class Reports {
  async write({ attempt, signal }) {
    attempts.push(attempt);
    await once(signal, 'abort');
    signal.throwIfAborted();
  }
}
const decorators = [ClusterCron('0 0 29 2 *', { name: 'report' }), LeaderOnly('reports')];
const descriptor = Object.getOwnPropertyDescriptor(Reports.prototype, 'write');
Object.defineProperty(
  Reports.prototype,
  'write',
  Reflect.decorate(decorators, Reports.prototype, 'write', descriptor),
);

const start = {
  provide: 'start',
  inject: [ClusterLeadership, ClusterCrons],
  useFactory: (...injected) => ({
    async onApplicationBootstrap() {
      [leadership, crons] = injected;
      if (process.env.HANGS) await once(hook, 'end');
    },
  }),
};
class App {}
Module({ imports: [ClusterModule.forRoot()], providers: [Reports, start] })(App);

const acts = {
  leaders: () => [leadership?.leader?.name ?? null, leadership?.election('reports').leader?.name ?? null],
  endHook: () => hook.dispatchEvent(new Event('end')),
  run: () => crons.run('report'),
  attempts: () => attempts,
};
process.once('disconnect', () => process.exit(0));
process.on('message', async ({ id, act }) => {
  try {
    process.send({ id, result: (await acts[act]()) ?? null });
  } catch (error) {
    process.send({ id, error: { code: error.code, message: error.message } });
  }
});

(await NestFactory.createApplicationContext(App, { logger: false })).enableShutdownHooks();
