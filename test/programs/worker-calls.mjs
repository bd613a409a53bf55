/** A worker of `node:cluster` prints what becomes of two calls at its edges. */
import 'reflect-metadata';
import cluster from 'node:cluster';
import { once } from 'node:events';
import { connect } from 'node:net';
import { setTimeout } from 'node:timers/promises';
import { Controller } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { ClientProxyFactory, MessagePattern } from '@nestjs/microservices';
import { FastifyAdapter } from '@nestjs/platform-fastify';
import { firstValueFrom } from 'rxjs';
import { ClusterModule } from '@nest-cluster/core';
import { isolatedCluster } from '@nest-cluster/testing';

const options = { host: '127.0.0.1', port: Number(process.argv[2]) };

class Orders {
  isOpen = true;
  async place() {
    await setTimeout(500);
    return this.isOpen ? 'placed' : 'destroyed';
  }
  onModuleDestroy() {
    this.isOpen = false;
  }
}
MessagePattern('place')(
  Orders.prototype,
  'place',
  Object.getOwnPropertyDescriptor(Orders.prototype, 'place'),
);
Controller()(Orders);

class App {
  configure(consumer) {
    consumer.apply(readFirstChunk).forRoutes('*');
  }
}

async function readFirstChunk(request, _, next) {
  const chunks = request[Symbol.asyncIterator]();
  await chunks.next();
  await chunks.return();
  next();
}

if (cluster.isPrimary) cluster.fork();
else {
  const module = { module: App, imports: [ClusterModule.forRoot(isolatedCluster())], controllers: [Orders] };
  const adapter = new FastifyAdapter();
  const app = await NestFactory.create(module, adapter, { logger: false, bodyParser: false });
  adapter.getInstance().addContentTypeParser('text/csv', (_request, _body, done) => done(null));
  adapter.post('/', (_, response) => response.send());
  app.connectMicroservice({ options });
  await app.startAllMicroservices();
  const server = await app.listen(0, options.host);
  const client = ClientProxyFactory.create({ options });
  await client.connect();

  const headers = { 'content-type': 'text/csv' };
  const { status } = await fetch(await app.getUrl(), { method: 'POST', headers, body: 'a,b' });
  // The message arrives while a connection that has just been accepted holds up the shutdown.
  connect(server.address().port, options.host).on('error', () => undefined);
  await once(server, 'connection');
  const closed = app.close();
  await setTimeout(50);
  const answer = await firstValueFrom(client.send('place', {})).catch((error) => error.message);
  await closed;
  console.log(JSON.stringify({ status, answer }));
  process.exit();
}
