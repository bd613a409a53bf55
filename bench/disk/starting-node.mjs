// Reports what a node needs from the creation of its application until it has the store.
import 'reflect-metadata';
import { NestFactory } from '@nestjs/core';
import { ClusterModule, ClusterStore } from '@nest-cluster/core';
import { serve } from '../load.mjs';

async function start() {
  const [begin, cpu] = [performance.now(), process.cpuUsage()];
  const root = { module: class App {}, imports: [ClusterModule.forRoot()] };
  const store = (await NestFactory.createApplicationContext(root, { logger: ['error'] })).get(ClusterStore);
  await store.whenReady();
  const { user, system } = process.cpuUsage(cpu);
  return {
    ms: performance.now() - begin,
    cpuMs: (user + system) / 1_000,
    mb: process.resourceUsage().maxRSS / 1_000,
    size: store.ready ? store.size : 0,
  };
}

serve({ start });
process.once('disconnect', () => process.exit(0));
process.send({});
