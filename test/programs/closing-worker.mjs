/** A worker of `node:cluster` closes its application again and again under load. The primary prints what its clients got. */
import 'reflect-metadata';
import cluster from 'node:cluster';
import { once } from 'node:events';
import { createServer, get } from 'node:http';
import { setTimeout } from 'node:timers/promises';
import { NestFactory } from '@nestjs/core';
import { ExpressAdapter } from '@nestjs/platform-express';
import { FastifyAdapter } from '@nestjs/platform-fastify';
import { ClusterModule } from '@nest-cluster/core';
import { isolatedCluster } from '@nest-cluster/testing';

const [platform, port, closes] = process.argv.slice(2);
const HOST = '127.0.0.1';
const CLIENTS = 8;

/** Each request has a connection of its own. */
function request() {
  return new Promise((resolve) => {
    get({ host: HOST, port, agent: false, signal: AbortSignal.timeout(30_000) }, (response) =>
      response.resume().on('close', () => resolve(response.statusCode)),
    ).on('error', (error) => resolve(error.code));
  });
}

async function load() {
  const staying = cluster.fork({ STAYS: 'true' });
  await once(staying, 'listening');
  const closing = cluster.fork();
  const outcomes = new Set();
  let isLoading = true;
  const clients = Array.from({ length: CLIENTS }, async () => {
    while (isLoading) outcomes.add(await request());
  });
  const [exitCode] = await once(closing, 'exit');
  isLoading = false;
  await Promise.all(clients);
  staying.kill();
  console.log(JSON.stringify({ exitCode, outcomes: [...outcomes] }));
}

async function closeUnderLoad() {
  class Pool {
    isOpen = true;
    onModuleDestroy() {
      this.isOpen = false;
    }
  }
  // Nest calls this hook after those of `ClusterModule`.
  class Flusher {
    beforeApplicationShutdown() {
      return setTimeout(20);
    }
  }
  const imports = [
    { module: class Logs {}, global: true, providers: [Flusher] },
    ClusterModule.forRoot(isolatedCluster()),
  ];
  const module = { module: class App {}, imports, providers: [Pool] };
  const adapter = platform === 'Fastify' ? new FastifyAdapter() : new ExpressAdapter();
  const app = await NestFactory.create(module, adapter, { logger: false });
  const pool = app.get(Pool);
  adapter.get('/', (_, response) => response.status(pool.isOpen ? 200 : 500).send());
  const server = await app.listen(port, HOST);
  await once(server, 'request');
  await app.close();
}

if (cluster.isPrimary) await load();
else if (process.env.STAYS) createServer((_, response) => response.end()).listen(port, HOST);
else {
  for (let count = 0; count < Number(closes); count++) await closeUnderLoad();
  cluster.worker.disconnect();
}
