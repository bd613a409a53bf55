// A node for the stories of an operator on the dashboard, controlled like store-node.mjs. PORT keeps its address over a restart.
import 'reflect-metadata';
import { setTimeout as pause } from 'node:timers/promises';
import { NestFactory } from '@nestjs/core';
import { Cron, ScheduleModule, SchedulerRegistry } from '@nestjs/schedule';
import {
  Cluster,
  ClusterCron,
  ClusterCrons,
  ClusterLeadership,
  ClusterLocks,
  ClusterModule,
  ClusterStore,
  LeaderOnly,
  OnClusterSchedule,
} from '@nest-cluster/core';
import { ClusterManagementModule } from '@nest-cluster/management';

const BATCH = 1_000;

class Jobs {
  async invoices() {
    while (store.peek('invoices-wait')) await pause(20);
    throw new Error('the printer is on fire');
  }
  sweep() {}
  charge({ data }) {
    if (data?.fails) throw new Error('the card was refused');
  }
}
for (const [key, ...decorators] of [
  ['invoices', ClusterCron('0 2 29 2 *', { name: 'invoices' })],
  ['sweep', Cron('0 0 * * * *', { name: 'sweep' }), LeaderOnly()],
  ['charge', OnClusterSchedule('charge', { attempts: 1 }), OnClusterSchedule('bill')],
]) {
  const descriptor = Object.getOwnPropertyDescriptor(Jobs.prototype, key);
  Object.defineProperty(Jobs.prototype, key, Reflect.decorate(decorators, Jobs.prototype, key, descriptor));
}

const imports = [ClusterModule.forRoot(), ScheduleModule.forRoot(), ClusterManagementModule.forRoot()];
const app = await NestFactory.create({ module: class App {}, imports, providers: [Jobs] }, { logger: false });
const [crons, locks, store] = [ClusterCrons, ClusterLocks, ClusterStore].map((type) => app.get(type));
app.enableShutdownHooks();
await app.listen(Number(process.env.PORT), '127.0.0.1');
process.once('disconnect', () => process.exit(0));
let held;

const acts = {
  state: () => ({ state: app.get(Cluster).state, ready: store.ready }),
  isLeader: () => app.get(ClusterLeadership).isLeader(),
  crons: (call, ...args) => crons[call](...args),
  store: (call, ...args) => store[call](...args),
  timer: (call) => app.get(SchedulerRegistry).getCronJob('sweep')[call](),
  acquire: async (key, options) => Boolean((held = await locks.acquire(key, options))),
  release: () => held.release(),
  async fill(handler, start, count) {
    for (let from = 0; from < count; from += BATCH) {
      const length = Math.min(BATCH, count - from);
      await crons.scheduleMany(
        handler,
        Array.from({ length }, (_, at) => ({ name: `${start}${from + at}`, delay: '1d' })),
      );
    }
  },
};
process.on('message', async ({ id, act, args }) => {
  try {
    process.send({ id, result: (await acts[act](...args)) ?? null });
  } catch (error) {
    process.send({ id, error: { code: error.code, message: error.message } });
  }
});
