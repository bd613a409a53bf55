// A node that writes, counts, locks and runs a job. It appends what was acknowledged to the file JOURNAL, which outlives a kill.
import 'reflect-metadata';
import { openSync, writeSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import {
  Cluster,
  ClusterCron,
  ClusterCrons,
  ClusterLeadership,
  ClusterLocks,
  ClusterModule,
  ClusterStore,
  OnClusterSchedule,
} from '@nest-cluster/core';
import { disk } from '@nest-cluster/disk';

const journal = openSync(process.env.JOURNAL, 'a');
const note = (kind, value) => writeSync(journal, `${kind} ${value}\n`);

class Jobs {
  tick({ scheduledAt }) {
    note('tick', Number(scheduledAt) / 1_000);
  }
  remind() {}
}
for (const [key, decorator] of [
  ['tick', ClusterCron('* * * * * *', { name: 'tick', missed: 'each', attempts: 100 })],
  ['remind', OnClusterSchedule('remind')],
]) {
  const descriptor = Object.getOwnPropertyDescriptor(Jobs.prototype, key);
  Object.defineProperty(Jobs.prototype, key, Reflect.decorate([decorator], Jobs.prototype, key, descriptor));
}
const { DIRECTORY_IN_CODE: directory } = process.env;
class App {}
Module({
  imports: [ClusterModule.forRoot(directory ? { store: { disk: disk({ directory }) } } : {})],
  providers: [Jobs],
})(App);

let controlThread;
process.on('worker', (worker) => worker.once('message', ({ from }) => from && (controlThread = worker)));
process.once('disconnect', () => process.exit(0));
const app = await NestFactory.createApplicationContext(App);
app.enableShutdownHooks();
const [cluster, store, locks, leadership] = [Cluster, ClusterStore, ClusterLocks, ClusterLeadership].map(
  (type) => app.get(type),
);

async function repeat(act) {
  for (;;)
    await act().then(
      () => pause(5),
      () => pause(50),
    );
}

const acts = {
  state: () => ({
    ready: store.ready && cluster.hasJoined && cluster.internals.isLed,
    state: cluster.state,
    disk: store.status.disk,
    warnings: cluster.warnings.map(({ code }) => code),
  }),
  store: (call, ...args) => store[call](...args),
  crons: (call, ...args) => app.get(ClusterCrons)[call](...args),
  cluster: (call) => cluster[call](),
  holdLock: () =>
    new Promise((held) => void locks.run('held', () => (held(), pause(3_000))).catch(() => undefined)),
  endControlThread: () => controlThread.terminate(),
  missing: (keys) => keys.filter((key) => store.peek(key) !== key),
  load(prefix) {
    let count = 0;
    for (let lane = 0; lane < 8; lane++)
      void repeat(async () => {
        const key = `${prefix}-${count++}`;
        await store.set(key, key);
        note('key', key);
      });
    void repeat(async () => note('count', await store.update('count', (value = 0) => value + 1)));
    void repeat(async () => {
      const lock = await locks.acquire('lock', { ttlMs: 2_000 });
      if (lock === null) return;
      note('lock', lock.token);
      await lock.release();
    });
    void repeat(async () => leadership.isLeader() && note('term', leadership.token));
  },
};

process.on('message', async ({ id, act, args }) => {
  try {
    process.send({ id, result: await acts[act](...args) });
  } catch (error) {
    process.send({ id, error: { code: error.code, message: error.message } });
  }
});
