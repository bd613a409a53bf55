// An application with one route that waits for a turn of the event loop. It has the module only if it has an engine.
import 'reflect-metadata';
import { setImmediate as turn } from 'node:timers/promises';
import { Controller, Get } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { serve } from '../load.mjs';

class Routes {
  plain() {
    return turn({ ok: true });
  }
}
Get('plain')(Routes.prototype, 'plain', Object.getOwnPropertyDescriptor(Routes.prototype, 'plain'));
Controller()(Routes);

const { BENCH_PLATFORM: platform, BENCH_IDLE_MB: idleMb, CLUSTER_ENGINE: engine } = process.env;
const { [`${platform}Adapter`]: Adapter } = await import(`@nestjs/platform-${platform.toLowerCase()}`);
const imports = engine ? [(await import('@nest-cluster/core')).ClusterModule.forRoot()] : [];
const root = { module: class App {}, imports, controllers: [Routes] };
const app = await NestFactory.create(root, new Adapter(), { logger: ['error'] });
await app.listen(0, '127.0.0.1');

// V8 lets garbage grow in proportion to the live heap, whoever holds that.
const idle = [];
const heapMb = () => (globalThis.gc(), process.memoryUsage().heapUsed / 2 ** 20);
if (idleMb)
  for (const goal = heapMb() + Number(idleMb); heapMb() < goal;)
    idle.push(Array.from({ length: 10_000 }, (_, at) => ({ at, name: `object ${at}` })));

serve({ peakMb: () => process.resourceUsage().maxRSS / 1_024, countIdle: () => idle.length });
process.once('disconnect', () => process.exit(0));
process.send({ port: app.getHttpServer().address().port });
