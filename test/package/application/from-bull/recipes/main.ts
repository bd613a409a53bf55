/** Imports three pages, and adds urgent work to a backlog of 500. Prints the result, and how many runs began before the urgent one. */
import { setTimeout } from 'node:timers/promises';
import { ClusterCrons, ClusterModule, ClusterStore } from '@nest-cluster/core';
import { NestFactory } from '@nestjs/core';
import { Shops, Tasks } from './services.js';
import { Imports } from './versions/steps.js';
import { workers } from './versions/workers.js';

const app = await NestFactory.createApplicationContext(
  {
    module: class Root {},
    imports: [ClusterModule.forRoot({ engine: process.argv[2], schedules: 'indexed' })],
    providers: [Imports, Shops, Tasks, ...workers],
  },
  { logger: false, abortOnError: false },
);
const crons = app.get(ClusterCrons);
await crons.schedule('import', { name: 'acme', delay: 0, data: { page: 1 } });
while (await crons.getSchedule('import', 'acme')) await setTimeout(50);
const result = await app.get(ClusterStore).get('import:acme');

const { begun } = app.get(Tasks);
const backlog = Array.from({ length: 500 }, (_, id) => ({
  name: `${id}`,
  delay: 0,
  data: { kind: 'digest' },
}));
await crons.scheduleMany('mail', backlog);
while (begun.length < 10) await setTimeout(50);
await crons.schedule('mail', { name: 'urgent', at: Date.now() - 3_600_000, data: { kind: 'reset' } });
const begunBefore = begun.length;
while (!begun.includes('reset')) await setTimeout(50);
const ahead = begun.indexOf('reset') - begunBefore;
console.log(JSON.stringify({ pages: app.get(Shops).pages, result, ahead }));
await app.close();
