// A node with a leader-only `@Cron()` and a leader-only listener, which only count their calls.
import 'reflect-metadata';
import { setTimeout as pause } from 'node:timers/promises';
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { Cron, ScheduleModule, SchedulerRegistry } from '@nestjs/schedule';
import {
  Cluster,
  ClusterLeadership,
  ClusterModule,
  ClusterStore,
  LeaderOnly,
  OnStoreWritten,
} from '@nest-cluster/core';
import { CronTime } from 'cron';
import { callLoad, serve } from '../load.mjs';

const [EACH_SECOND, YEARLY] = ['* * * * * *', '0 0 1 1 *'];
const KEYS = 100;
let calls = 0;

class Work {
  tick() {
    calls++;
  }
  listen() {
    calls++;
  }
}
for (const [name, trigger] of [
  ['tick', Cron(YEARLY, { name: 'tick' })],
  ['listen', OnStoreWritten('watched:*')],
]) {
  const method = Object.getOwnPropertyDescriptor(Work.prototype, name);
  Object.defineProperty(
    Work.prototype,
    name,
    Reflect.decorate([trigger, LeaderOnly()], Work.prototype, name, method),
  );
}

class BenchModule {}
Module({ imports: [ClusterModule.forRoot(), ScheduleModule.forRoot()], providers: [Work] })(BenchModule);
const app = await NestFactory.createApplicationContext(BenchModule, { logger: ['error'] });
const store = app.get(ClusterStore);

serve({
  state: () => ({ up: app.get(Cluster).size.current, ...store.status }),
  leads: () => app.get(ClusterLeadership).isLeader(),
  calls: () => calls,
  setTicking: (isOn) =>
    app
      .get(SchedulerRegistry)
      .getCronJob('tick')
      .setTime(new CronTime(isOn ? EACH_SECOND : YEARLY)),
  write: ({ prefix, count, lanes, pauseMs }) =>
    callLoad((at) => Promise.all([store.set(`${prefix}:${at % KEYS}`, at), pauseMs && pause(pauseMs)]), {
      count,
      lanes,
    }),
});
process.once('disconnect', () => process.exit(0));
process.send({});
