// Lists the schedules of a new node under the mock timers of node:test, which begin before or after core loads.
import 'reflect-metadata';
import { mock } from 'node:test';
import { Test } from '@nestjs/testing';

const enableTimers = () => mock.timers.enable({ apis: ['setTimeout'] });
if (process.argv[2] === 'before') enableTimers();
const { ClusterCrons, ClusterModule } = await import('@nest-cluster/core');
if (process.argv[2] === 'after') enableTimers();

const app = await Test.createTestingModule({ imports: [ClusterModule.forRoot()] }).compile();
app.useLogger(false);
await app.init();
const listed = app.get(ClusterCrons).listSchedules();
const answer = await Promise.race([listed, new Promise((resolve) => setImmediate(resolve, 'it waits'))]);
process.stdout.write(JSON.stringify(answer), () => process.exit());
