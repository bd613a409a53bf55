// An application that has loaded its modules, and starts when it is asked to.
import 'reflect-metadata';
import { setTimeout as pause } from 'node:timers/promises';
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import {
  ClusterEvents,
  ClusterLeadership,
  ClusterLocks,
  ClusterModule,
  ClusterStore,
  LeaderOnly,
} from '@nest-cluster/core';
import { serve } from '../load.mjs';

const AWAITS = 200_000;

class Job {
  async work() {
    await new Promise((resolve) => (endWork = resolve));
  }
}
const descriptor = Object.getOwnPropertyDescriptor(Job.prototype, 'work');
Object.defineProperty(Job.prototype, 'work', LeaderOnly()(Job.prototype, 'work', descriptor));

let app;
let endWork;
let downs = 0;

serve({
  /** Whether its store is in sync with all others within that time. */
  async form(withinMs) {
    const end = Date.now() + withinMs;
    class BenchModule {}
    Module({ imports: [ClusterModule.forRoot()], providers: [Job] })(BenchModule);
    app = await NestFactory.createApplicationContext(BenchModule, { logger: ['error'] });
    app.get(ClusterEvents).subscribe('nodeDown', () => void downs++);
    const store = app.get(ClusterStore);
    const isFormed = () => store.ready && store.status.replicas.inSync === process.env.CLUSTER_SIZE - 1;
    while (!isFormed() && Date.now() < end) await pause(200);
    return isFormed();
  },
  downs: () => downs,
  async lead() {
    while (!app.get(ClusterLeadership).isLeader()) await pause(100);
    void app.get(Job).work();
  },
  lock: () =>
    new Promise(
      (held) =>
        void app.get(ClusterLocks).run('bench', () => new Promise((end) => held(void (endWork = end)))),
    ),
  endWork() {
    endWork();
    endWork = undefined;
  },
  async collect() {
    globalThis.gc();
    await pause(100);
  },
  async awaitNanos() {
    const before = process.cpuUsage();
    for (let at = 0; at < AWAITS; at++) await (async () => at)();
    const { user, system } = process.cpuUsage(before);
    return ((user + system) * 1_000) / AWAITS;
  },
});
process.send({});
