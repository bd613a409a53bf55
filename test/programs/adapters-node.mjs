// A node with gateways, a microservice and a throttler, controlled by its parent like store-node.mjs. It also runs on the last release.
import 'reflect-metadata';
import { Controller, Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { ClientProxyFactory, EventPattern, MessagePattern, RpcException } from '@nestjs/microservices';
import { WebSocketGateway, WebSocketServer } from '@nestjs/websockets';
import { Cluster, ClusterBus, ClusterModule, ClusterStore } from '@nest-cluster/core';
import { ClusterClient, ClusterServer } from '@nest-cluster/microservices';
import { ClusterIoAdapter } from '@nest-cluster/socket-io';
import { ClusterThrottlerStorage } from '@nest-cluster/throttler';
import { finalize, interval, lastValueFrom, range, take, toArray } from 'rxjs';

const heard = [];

class Orders {}
function handles(decorator, pattern, method, ...extras) {
  Orders.prototype[pattern] = method;
  decorator(pattern, ...extras)(Orders.prototype, pattern, { value: method });
}
handles(MessagePattern, 'range', (count) => range(count));
handles(MessagePattern, 'ticks', () => interval(5).pipe(finalize(() => heard.push('no more ticks'))));
handles(MessagePattern, 'fail', () => Promise.reject(new RpcException('torn')));
handles(EventPattern, 'note', (text) => heard.push(text));
handles(EventPattern, 'job.*', (text) => heard.push(text), { queue: 'workers' });
Controller()(Orders);

const gateways = new Map();
for (const path of process.env.PATHS.split(',')) {
  class Gateway {}
  WebSocketServer()(Gateway.prototype, 'server');
  WebSocketGateway({ path, connectionStateRecovery: {} })(Gateway);
  gateways.set(path, Gateway);
}

class App {}
Module({
  imports: [ClusterModule.forRoot()],
  controllers: [Orders],
  providers: [ClusterServer, ClusterClient, ...gateways.values()],
})(App);

const app = await NestFactory.create(App, { logger: ['error'] });
process.once('disconnect', () => process.exit(0));
app.useWebSocketAdapter(new ClusterIoAdapter(app));
app.connectMicroservice({ strategy: app.get(ClusterServer) });
await app.startAllMicroservices();
await app.listen(0, '127.0.0.1');
const [bus, client, store] = [ClusterBus, ClusterClient, ClusterStore].map((token) => app.get(token));
const throttler = new ClusterThrottlerStorage(store, app.get(Cluster));
const server = (path = '/public') => app.get(gateways.get(path)).server;
bus.handle('audit.*', ({ topic }) => heard.push(topic));

const acts = {
  isReady: () => store.ready && bus.handlersOf('audit.*').length === 3,
  url: () => app.getUrl(),
  heard: () => heard,
  broadcast: (text, path) => server(path).emit('test', text),
  ownClients: () => server().sockets.sockets.size,
  askClients: () => server().timeout(30_000).emitWithAck('ask'),
  throwInCallback: () =>
    new Promise((resolve) => {
      process.once('uncaughtException', ({ message }) => resolve(message));
      server()
        .timeout(30_000)
        .emit('ask', () => {
          throw new Error('a bug');
        });
    }),
  send: (target, pattern, count) =>
    lastValueFrom(client.with({ target }).send(pattern, count).pipe(take(count), toArray())),
  emit: (pattern, text) => lastValueFrom(client.emit(pattern, text)),
  emitTo: (eventTarget, text) =>
    lastValueFrom(
      ClientProxyFactory.create({ customClass: ClusterClient, options: { eventTarget } }).emit('note', text),
    ),
  publish: (topic) => bus.publish(topic),
  hit: async () => (await throttler.increment('ada', 600_000, 100, 0, 'default')).totalHits,
  counts: () => Array.from(store.entries('throttler:*'), String).sort().join(),
  close: () => app.close(),
};

process.on('message', async ({ id, act, args }) => {
  try {
    process.send({ id, result: (await acts[act](...args)) ?? null });
  } catch (error) {
    process.send({ id, error: { code: error.code, message: error.message } });
  }
});
