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

const { BENCH_PLATFORM: platform, CLUSTER_ENGINE: engine } = process.env;
const { [`${platform}Adapter`]: Adapter } = await import(`@nestjs/platform-${platform.toLowerCase()}`);
const imports = engine ? [(await import('@nest-cluster/core')).ClusterModule.forRoot()] : [];
const root = { module: class App {}, imports, controllers: [Routes] };
const app = await NestFactory.create(root, new Adapter(), { logger: ['error'] });
await app.listen(0, '127.0.0.1');

serve({ peakMb: () => process.resourceUsage().maxRSS / 1_024 });
process.once('disconnect', () => process.exit(0));
process.send({ port: app.getHttpServer().address().port });
