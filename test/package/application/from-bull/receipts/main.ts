/** Runs one version of `Receipts`. With `HANGS`, it requests the receipts first. It keeps telling its parent how many are unfinished. */
import { setTimeout } from 'node:timers/promises';
import { ClusterCrons, ClusterModule, ClusterStore } from '@nest-cluster/core';
import type { Type } from '@nestjs/common';
import { BullModule, getQueueToken } from '@nestjs/bullmq';
import { NestFactory } from '@nestjs/core';
import type { Queue } from 'bullmq';
import { Smtp } from './services.js';

const [version = '', url = ''] = process.argv.slice(2);
const isBull = version.startsWith('before');
const { Receipts } = (await import(`./versions/${version}.js`)) as {
  Receipts: Type<{ request(order: string, to: string): Promise<void> }>;
};
const queues = isBull
  ? BullModule.registerQueue({ name: 'receipt', prefix: version, connection: { url } })
  : ClusterModule.forRoot({ engine: url, cluster: version, schedules: 'indexed' });
const app = await NestFactory.createApplicationContext(
  { module: class Root {}, imports: [queues], providers: [Receipts, Smtp] },
  { logger: ['fatal'], abortOnError: false },
);

async function countUnfinished(): Promise<number> {
  if (isBull)
    return app.get<Queue>(getQueueToken('receipt')).getJobCountByTypes('waiting', 'active', 'delayed');
  await app.get(ClusterStore).whenReady();
  const schedules = await app.get(ClusterCrons).listSchedules({ handler: 'receipt' });
  return schedules.filter(({ state }) => state !== 'failed').length;
}

if (process.env['HANGS']) {
  const receipts = app.get(Receipts);
  for (const to of ['works', 'bounces', 'hangs']) await receipts.request(to, to);
  await receipts.request('hangs', 'duplicate');
}
while (process.connected) {
  process.send?.({ unfinished: await countUnfinished() });
  await setTimeout(200);
}
process.exit();
