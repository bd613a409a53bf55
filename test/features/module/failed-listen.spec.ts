/** N16: a server that cannot listen is a failed start. */
import { once } from 'node:events';
import { createServer, type AddressInfo, type Server } from 'node:net';
import type { INestApplicationContext } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { Transport } from '@nestjs/microservices';
import { Cluster, ClusterModule } from '@nest-cluster/core';
import { isolatedCluster, VirtualTime } from '@nest-cluster/testing';

const HOST = '127.0.0.1';
const QUIET = { logger: false, abortOnError: false } as const;

class AppModule {}
let time: VirtualTime;
let taken: Server;
let port: number;
let opened: INestApplicationContext;

const createModule = () => ({
  module: AppModule,
  imports: [ClusterModule.forRoot(isolatedCluster({ runtime: time.runtime }))],
});

beforeEach(async () => {
  time = new VirtualTime();
  taken = createServer().listen(0, HOST);
  await once(taken, 'listening');
  ({ port } = taken.address() as AddressInfo);
});
afterEach(async () => {
  taken.close();
  await time.finish(opened.close());
});

async function failToListen() {
  const app = (opened = await NestFactory.create(createModule(), QUIET));
  await time.finish(app.init());
  await expect(app.listen(port, HOST)).rejects.toMatchObject({ code: 'EADDRINUSE' });
  return app;
}

it('N16: the node leaves if its port is taken, and the application cannot listen without it', async () => {
  const app = await failToListen();
  await time.advance(15_000);
  expect(app.get(Cluster).isStarted).toBe(false);
  await expect(app.listen(0, HOST)).rejects.toMatchObject({ code: 'CLUSTER_STOPPED' });
});

it('N16: the node stays if the application listens on another port', async () => {
  const app = await failToListen();
  await app.listen(0, HOST);
  await time.advance(15_000);
  expect(app.get(Cluster).self.leader).toBe(true);
});

it('N16: the node of a microservice leaves if its port is taken', async () => {
  const options = { ...QUIET, transport: Transport.TCP, options: { host: HOST, port } };
  const app = (opened = await NestFactory.createMicroservice(createModule(), options));
  await expect(time.finish(app.listen())).rejects.toMatchObject({ code: 'EADDRINUSE' });
  await time.advance(15_000);
  expect(app.get(Cluster).isStarted).toBe(false);
});

it('N16: the node stays if the HTTP server itself is told to listen on another port', async () => {
  const app = await failToListen();
  await once((app.getHttpServer() as Server).listen(0, HOST), 'listening');
  await time.advance(15_000);
  expect(app.get(Cluster).isStarted).toBe(true);
});
