// A node that writes, counts, locks, sends messages and runs a job until it is shut down, controlled like store-node.mjs.
// It appends what it saw to the file JOURNAL, which outlives it. Releases run this file too, so it uses only their API.
import 'reflect-metadata';
import { openSync, writeSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import {
  Cluster,
  ClusterBus,
  ClusterCron,
  ClusterCrons,
  ClusterLeadership,
  ClusterLocks,
  ClusterModule,
  ClusterStore,
  LEADER,
} from '@nest-cluster/core';

const by = process.env.RUN;
const journal = openSync(process.env.JOURNAL, 'a');
const note = (type, fields) => writeSync(journal, `${JSON.stringify({ type, by, ...fields })}\n`);
/** The monotonic clock of the machine, which all processes share. */
const now = () => Number(process.hrtime.bigint()) / 1e6;

class Jobs {
  yearly() {
    throw new Error('no paper');
  }
  tick({ scheduledAt, attempt }) {
    note('tick', { value: scheduledAt, attempt });
  }
}
ClusterCron('* * * * * *', { name: 'tick', missed: 'each' })(
  Jobs.prototype,
  'tick',
  Object.getOwnPropertyDescriptor(Jobs.prototype, 'tick'),
);
ClusterCron('0 0 1 1 *', { name: 'yearly' })(
  Jobs.prototype,
  'yearly',
  Object.getOwnPropertyDescriptor(Jobs.prototype, 'yearly'),
);
class App {
  onModuleDestroy() {
    return process.env.DESTROY_MS && pause(Number(process.env.DESTROY_MS));
  }
}
Module({ imports: [ClusterModule.forRoot()], providers: [Jobs] })(App);

const log = (text) => note('log', { text });
const app = await NestFactory.createApplicationContext(App, { logger: { log, warn: log, error: log } });
app.enableShutdownHooks();
process.once('disconnect', () => process.exit(0));
const [cluster, bus, leadership, locks, store] = [
  Cluster,
  ClusterBus,
  ClusterLeadership,
  ClusterLocks,
  ClusterStore,
].map((type) => app.get(type));

setInterval(() => {
  const until = now();
  const { token } = leadership;
  // It led at some time between the two readings, so the recorded term is never too long.
  if (token !== 0) note('led', { token, from: now(), until });
}, 5);
bus.handle('count', ({ body }) => void note('received', body));
bus.handle('who', () => by);

const LOADS = [
  async (value) => {
    await store.set(`${by}:${value}`, value);
    note('written', { value });
  },
  async () => note('counted', { value: await store.update('counter', (value = 0) => value + 1) }),
  () =>
    locks.run('lock', async (lock) => {
      const from = now();
      await pause(10);
      const until = now();
      if (lock.isHeld) note('held', { token: lock.token, from, until });
    }),
  async (value) => {
    bus.publish('count', { peer: by, value });
    // A request to a node by its name fails when that node stops. ASKS_LEADER leaves the choice to the cluster.
    const name = process.env.ASKS_LEADER ? LEADER : cluster.nodes[value % cluster.nodes.length].name;
    note('answered', { peer: await bus.request(name, 'who') });
  },
];
let isLoading = false;
let loads = [];

const acts = {
  state: () => ({ state: cluster.state, ready: store.ready }),
  status: () => ({
    isLeader: leadership.isLeader(),
    protocols: cluster.nodes.filter(({ up }) => up).map(({ protocol }) => protocol),
    protocol: cluster.protocol,
    warnings: cluster.warnings,
  }),
  load() {
    isLoading = true;
    loads = LOADS.map(async (work) => {
      for (let round = 1; isLoading; round++) {
        await work(round).catch((error) => {
          const text = `${error.code}: ${error.message}`;
          log(text);
          note('failed', { text });
        });
        await pause(20);
      }
    });
  },
  async rest() {
    isLoading = false;
    await Promise.all(loads);
  },
  set: (key, value, ack) => store.set(key, value, { ack }),
  waiting: () => store.partitions().filter(({ state }) => state === 'waiting'),
  resolve: (id, choice) => store.resolve(id, choice),
  recovery: (mode) => store.setRecovery(mode),
  crons: (call, ...args) => app.get(ClusterCrons)[call](...args),
  stepDown: () => leadership.stepDown(),
  size: () => (store.ready ? store.size : 0),
  clear: () => store.clear(),
  create: (key, value) => store.update(key, () => value),
  store: (method, ...args) => store[method](...args),
  decrement: (key) => store.update(key, (count) => count - 1),
  read: async (key) => (await store.read(key)).value,
  values: (keys) => Promise.all(keys.map((key) => store.get(key))),
  tryLock: async (key) => Boolean(await locks.acquire(key, { waitMs: 0, ttlMs: 60_000 })),
};

process.on('message', async ({ id, act, args }) => {
  try {
    process.send({ id, result: (await acts[act](...args)) ?? null });
  } catch (error) {
    process.send({ id, error: { code: error.code, message: error.message } });
  }
});
