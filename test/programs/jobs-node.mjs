// A node with jobs, a handler of schedules and the dashboard, controlled like store-node.mjs. Runs are appended to the file JOURNAL.
import 'reflect-metadata';
import { openSync, writeSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { Cron, ScheduleModule } from '@nestjs/schedule';
import {
  Cluster,
  ClusterCron,
  ClusterCrons,
  ClusterLeadership,
  ClusterModule,
  ClusterStore,
  LeaderOnly,
  OnClusterSchedule,
} from '@nest-cluster/core';
import { ClusterManagementModule } from '@nest-cluster/management';

const journal = process.env.JOURNAL && openSync(process.env.JOURNAL, 'a');

let areSeatsLocked = true;

class Jobs {
  async invoices() {
    await pause(40);
    throw new Error('the mail server refused <ada@example.com>');
  }
  sync() {
    return pause(25);
  }
  sweep() {}
  async seat({ name, data }) {
    const at = Date.now();
    if (data.fails && areSeatsLocked) throw new Error('the seat is locked');
    await pause(5);
    if (journal) writeSync(journal, `${name} ${at}\n`);
  }
}
for (const [key, ...decorators] of [
  ['invoices', ClusterCron('0 2 29 2 *', { name: 'invoices', timeZone: 'Europe/Warsaw' })],
  ['sync', ClusterCron('* * * * * *', { name: 'sync' })],
  ['sweep', Cron('* * * * * *'), LeaderOnly()],
  ['seat', OnClusterSchedule('seat', { concurrency: 100, attempts: 5, backoffMs: 10 })],
]) {
  const descriptor = Object.getOwnPropertyDescriptor(Jobs.prototype, key);
  Object.defineProperty(Jobs.prototype, key, Reflect.decorate(decorators, Jobs.prototype, key, descriptor));
}
class App {}
Module({
  imports: [ClusterModule.forRoot(), ScheduleModule.forRoot(), ClusterManagementModule.forRoot()],
  providers: [Jobs],
})(App);

const app = await NestFactory.create(App, { logger: false });
app.enableShutdownHooks();
await app.listen(0, '127.0.0.1');
process.once('disconnect', () => process.exit(0));
const crons = app.get(ClusterCrons);

/** The longest gap between two timers: elapsed, and the processor time of all threads, which a busy machine does not stretch. */
const longest = { ms: 0, cpuMs: 0 };
let last;
setInterval(() => {
  const { user, system } = process.cpuUsage();
  const now = { ms: performance.now(), cpuMs: (user + system) / 1_000 };
  if (last)
    for (const kind of ['ms', 'cpuMs'])
      longest[kind] = Math.max(longest[kind], Math.round(now[kind] - last[kind]));
  last = now;
}, 5);

const acts = {
  state: () => ({ state: app.get(Cluster).state, ready: app.get(ClusterStore).ready }),
  isLeader: () => app.get(ClusterLeadership).isLeader(),
  url: () => app.getUrl(),
  longest: () => longest,
  lockSeats: () => void (areSeatsLocked = true),
  unlockSeats: () => void (areSeatsLocked = false),
  crons: (call, ...args) => crons[call](...args),
  async seats(count, at) {
    let next = 0;
    const client = async () => {
      for (let seat = next++; seat < count; seat = next++)
        await crons.schedule('seat', { name: String(seat).padStart(4, '0'), at, data: { seat } });
    };
    await Promise.all(Array.from({ length: 200 }, client));
  },
};

process.on('message', async ({ id, act, args }) => {
  try {
    process.send({ id, result: (await acts[act](...args)) ?? null });
  } catch (error) {
    process.send({ id, error: { code: error.code, message: error.message } });
  }
});
