// A node with a socket.io server and one client, controlled by its parent like store-node.mjs.
import 'reflect-metadata';
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { WebSocketGateway, WebSocketServer } from '@nestjs/websockets';
import { ClusterBus, ClusterModule } from '@nest-cluster/core';
import { ClusterIoAdapter } from '@nest-cluster/socket-io';
import { io } from 'socket.io-client';

class Gateway {}
WebSocketServer()(Gateway.prototype, 'server');
WebSocketGateway()(Gateway);

class App {}
Module({ imports: [ClusterModule.forRoot()], providers: [Gateway] })(App);

const app = await NestFactory.create(App, { logger: ['error'] });
process.once('disconnect', () => process.exit(0));
app.useWebSocketAdapter(new ClusterIoAdapter(app));
await app.listen(0, '127.0.0.1');
const { server } = app.get(Gateway);
server.on('name', (done) => done(process.env.CLUSTER_NODE_NAME));

const client = io(await app.getUrl(), { transports: ['websocket'] });
client.on('name', (done) => done(process.env.CLUSTER_NODE_NAME));
await new Promise((resolve) => client.once('connect', resolve));

/** Longer than the test. */
const PATIENT = server.timeout(600_000);

const acts = {
  servers: () => app.get(ClusterBus).handlersOf('socket.io').length,
  fetch: async () => (await PATIENT.fetchSockets()).length,
  askClients: () => PATIENT.emitWithAck('name'),
  askServers: () => server.serverSideEmitWithAck('name'),
};

process.on('message', async ({ id, act, args }) => {
  try {
    process.send({ id, result: (await acts[act](...args)) ?? null });
  } catch (error) {
    process.send({ id, error: { code: error.code, message: error.message } });
  }
});
