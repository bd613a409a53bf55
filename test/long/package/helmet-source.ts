/** An application with helmet and compression on both adapters. The page keeps its own policy, and events arrive at once. */
export const HELMET = `import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { FastifyAdapter, type NestFastifyApplication } from '@nestjs/platform-fastify';
import fastifyCompress from '@fastify/compress';
import fastifyHelmet from '@fastify/helmet';
import compression from 'compression';
import helmet from 'helmet';
import { ClusterStore } from '@nest-cluster/core';
import { ClusterManagementModule } from '@nest-cluster/management';
import { Node, report } from './kit.js';

const token = 'token-of-the-test';
@Module({ imports: [Node, ClusterManagementModule.forRoot({ token })] })
class App {}
const express = await NestFactory.create(App, { logger: ['error'] });
express.use(helmet(), compression({ threshold: 0 }));
const fastify = await NestFactory.create<NestFastifyApplication>(App, new FastifyAdapter(), { logger: ['error'] });
await fastify.register(fastifyHelmet);
await fastify.register(fastifyCompress, { threshold: 0 });
const results: unknown[] = [];
for (const app of [express, fastify]) {
  await app.listen(0, '127.0.0.1');
  const url = (await app.getUrl()) + '/cluster';
  const page = await fetch(url + '/ui?token=' + token);
  const policy = page.headers.get('content-security-policy') ?? '';
  const events = await fetch(url + '/events', { headers: { authorization: 'Bearer ' + token } });
  const reader = events.body!.getReader();
  await app.get(ClusterStore).whenReady();
  await app.get(ClusterStore).set('live', 1, { ack: 'local' });
  let text = '';
  while (!text.includes('"live"')) text += new TextDecoder().decode((await reader.read()).value);
  await reader.cancel();
  results.push([page.status, policy.includes("script-src 'sha256-")]);
  if (app === express) await app.close();
}
await report(fastify, () => results);
`;
