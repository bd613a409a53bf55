// A node with ioredis 5, which the tools have. Its arguments are the ports of sentinels, and it answers each message after a write.
import 'reflect-metadata';
import { createRequire } from 'node:module';
import { NestFactory } from '@nestjs/core';
import { ClusterModule, ClusterStore } from '@nest-cluster/core';

const load = createRequire(new URL('../../tools/', import.meta.url));
const Redis = load('ioredis');
const sentinels = process.argv.slice(2).map((port) => ({ host: '127.0.0.1', port: Number(port) }));
const engine = new Redis({ sentinels, name: 'main', lazyConnect: true, updateSentinels: false });
const app = await NestFactory.createApplicationContext(ClusterModule.forRoot({ cluster: 'shop', engine }), {
  logger: false,
});
process.on('message', async () => {
  await app.get(ClusterStore).set('key', 1);
  process.send(load('ioredis/package.json').version);
});
process.on('disconnect', () => process.exit());
