// A hybrid application with a microservice on the cluster, controlled by its parent like store-node.mjs.
import 'reflect-metadata';
import { Controller, Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { EventPattern, MessagePattern } from '@nestjs/microservices';
import { ClusterBus, ClusterModule } from '@nest-cluster/core';
import { ClusterClient, ClusterServer } from '@nest-cluster/microservices';
import { firstValueFrom } from 'rxjs';

const heard = [];

class Orders {
  who() {
    return process.env.CLUSTER_NODE_NAME;
  }

  ordered(id) {
    heard.push(id);
  }
}
const handles = (method, decorator) =>
  decorator(Orders.prototype, method, Object.getOwnPropertyDescriptor(Orders.prototype, method));
handles('who', MessagePattern({ cmd: 'who' }));
handles('ordered', EventPattern('ordered'));
Controller()(Orders);

class App {}
Module({
  imports: [ClusterModule.forRoot()],
  controllers: [Orders],
  providers: [ClusterServer, ClusterClient],
})(App);

const app = await NestFactory.create(App, { logger: ['error'] });
process.once('disconnect', () => process.exit(0));
app.connectMicroservice({ strategy: app.get(ClusterServer) });
await app.startAllMicroservices();
await app.listen(0, '127.0.0.1');
const client = app.get(ClusterClient);

/** Sends consecutive requests until it is stopped. Counts responses by node, and errors by code. */
let sending;
async function send(run) {
  while (run.isOn) {
    const outcome = await firstValueFrom(client.send({ cmd: 'who' }, {})).catch(({ code }) => code);
    run.outcomes[outcome] = (run.outcomes[outcome] ?? 0) + 1;
  }
}

const acts = {
  handlers: () => app.get(ClusterBus).handlersOf('pattern:{"cmd":"who"}').length,
  emit: (id) => void client.emit('ordered', id),
  heard: () => heard,
  send(lanes) {
    const run = { isOn: true, outcomes: {} };
    sending = { run, done: Promise.all(Array.from({ length: lanes }, () => send(run))) };
  },
  outcomes: () => sending.run.outcomes,
  async stop() {
    sending.run.isOn = false;
    await sending.done;
    return sending.run.outcomes;
  },
  close: () => app.close(),
};

process.on('message', async ({ id, act, args }) => {
  try {
    process.send({ id, result: (await acts[act](...args)) ?? null });
  } catch (error) {
    process.send({ id, error: { code: error.code, message: error.message } });
  }
});
