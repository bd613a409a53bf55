/** The code of `docs/start/from-bull.md` compiles and works with the real BullMQ. */
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { readBlocks } from '../../docs/pages.js';
import { startRedis } from '../../system/engines/redis-server.js';
import { buildApplication } from './build.js';

/** Runs one tick twice, as a crash would, and prints what has become of the queue's jobs. */
const MAIN = `
import { setTimeout } from 'node:timers/promises';
import { ClusterModule, type ClusterTick } from '@nest-cluster/core';
import { BullModule, getQueueToken } from '@nestjs/bullmq';
import { NestFactory } from '@nestjs/core';
import type { Queue } from 'bullmq';
import { NightlyInvoices } from './job.js';
import { InvoiceProcessor } from './processor.js';

const port = Number(process.argv[2]);
const app = await NestFactory.createApplicationContext({
  module: class Root {},
  imports: [
    ClusterModule.forRoot({ engine: 'redis://127.0.0.1:' + port }),
    BullModule.registerQueue({ name: 'invoices', connection: { host: '127.0.0.1', port } }),
  ],
  providers: [NightlyInvoices, InvoiceProcessor],
});
const queue = app.get<Queue>(getQueueToken('invoices'));
for (const attempt of [1, 2]) {
  await app.get(NightlyInvoices).enqueue({ scheduledAt: 1, attempt } as ClusterTick);
  while (await queue.getJobCountByTypes('waiting', 'active', 'delayed')) await setTimeout(50);
}
console.log(JSON.stringify(await queue.getJobCounts('completed', 'failed')));
await app.close();
`;

it('a repeated tick queues each invoice once, and the processor works under its lock', async () => {
  const [job = '', processor = ''] = readBlocks('start/from-bull', 'Beside BullMQ');
  const sources = mkdtempSync(join(tmpdir(), 'bullmq-pattern-'));
  const folders = [sources];
  const redis = await startRedis();
  try {
    for (const [name, code] of Object.entries({ job, processor, main: MAIN }))
      writeFileSync(join(sources, `${name}.ts`), code);
    const cwd = buildApplication(12, sources);
    folders.push(cwd);
    const { stdout } = await promisify(execFile)(process.execPath, ['dist/main.js', `${redis.port}`], {
      cwd,
      env: {},
      timeout: 120_000,
    });
    expect(stdout).toContain('{"completed":2,"failed":0}');
  } finally {
    await redis.close();
    for (const folder of folders) rmSync(folder, { recursive: true, force: true });
  }
}, 600_000);
