// A node that keeps asking for a hot lock and for permits, and tells when it held them. The release 0.2.0 runs this file too.
import 'reflect-metadata';
import { setTimeout as sleep } from 'node:timers/promises';
import { NestFactory } from '@nestjs/core';
import { ClusterLocks, ClusterModule } from '@nest-cluster/core';

const module = { module: class App {}, imports: [ClusterModule.forRoot({ cluster: 'shop' })] };
const app = await NestFactory.createApplicationContext(module, { logger: ['error'] });
process.once('disconnect', () => process.exit(0));
/** The monotonic clock of the machine, which all processes share. */
const now = () => Number(process.hrtime.bigint()) / 1e6;
const holds = [];
const errors = [];
let isStopping = false;

async function repeat(key, options) {
  const work = async (lock) => {
    const from = now();
    await sleep(20);
    const until = now();
    if (lock.isHeld) holds.push({ key, slot: lock.slot, token: lock.token, from, until });
  };
  for (;;) {
    if (isStopping) return;
    await app
      .get(ClusterLocks)
      .run(key, work, options)
      .catch(({ code }) => code === 'CLUSTER_LOCK_TAKEN' || errors.push(code));
    await sleep(100);
  }
}

const lanes = [0, 200, 30_000, 30_000].flatMap((waitMs) => [
  repeat('hot', { waitMs }),
  repeat('export', { waitMs, permits: 3 }),
]);
const acts = {
  count: () => Math.min(...['hot', 'export'].map((name) => holds.filter(({ key }) => key === name).length)),
  async stop() {
    isStopping = true;
    await Promise.all(lanes);
    await app.close();
    return { holds, errors };
  },
};
process.on('message', async ({ id, act }) => process.send({ id, result: await acts[act]() }));
