// A replica under load, in a network of its own. Its only way out is a socket file that leads to the engine. It appends
// what it has seen to the file `history`, so that a kill hides nothing.
import 'reflect-metadata';
import { once } from 'node:events';
import { appendFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { pipeline } from 'node:stream';
import { setTimeout as pause } from 'node:timers/promises';
import { Injectable, Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import {
  Cluster,
  ClusterBus,
  ClusterCron,
  ClusterLeadership,
  ClusterLocks,
  ClusterModule,
  ClusterStore,
} from '@nest-cluster/core';

const [folder, node] = process.argv.slice(2);
const now = () => Number(process.hrtime.bigint() / 1_000n);
const done = { set: 0, update: 0, lock: 0 };

function record(type, fields) {
  appendFileSync(`${folder}/history`, `${JSON.stringify({ type, node, to: now(), ...fields })}\n`);
  if (type in done) done[type]++;
}

/** The claim was true at some time between `from` and `to`, however long the process was frozen. */
function claim(type, holds, token) {
  const from = now();
  if (holds()) record(type, { from, token });
}

const forward = (near) => pipeline(near, connect(`${folder}/${node}`), near, () => undefined);
await once(
  createServer({ noDelay: true }, forward).listen(new URL(process.env.CLUSTER_ENGINE).port, '127.0.0.1'),
  'listening',
);

let isFreezingInRun = false;
class Jobs {
  atLeastOnce({ scheduledAt }) {
    record('tick', { value: Number(new Date(scheduledAt)) });
    if (isFreezingInRun) process.kill(process.pid, 'SIGSTOP');
    isFreezingInRun = false;
  }

  atMostOnce({ scheduledAt }) {
    record('once', { value: Number(new Date(scheduledAt)) });
  }
}
for (const name of ['atLeastOnce', 'atMostOnce']) {
  const method = Object.getOwnPropertyDescriptor(Jobs.prototype, name);
  ClusterCron('* * * * * *', { name, guarantee: name })(Jobs.prototype, name, method);
}
Injectable()(Jobs);
class App {}
Module({ imports: [ClusterModule.forRoot()], providers: [Jobs] })(App);

const app = await NestFactory.createApplicationContext(App);
app.enableShutdownHooks();
const [cluster, bus, leadership, locks, store] = [
  Cluster,
  ClusterBus,
  ClusterLeadership,
  ClusterLocks,
  ClusterStore,
].map((type) => app.get(type));
bus.handle('who', () => node);
cluster.events$.subscribe(({ type, reason }) => type === 'nodeDown' && record('down', { value: reason }));

async function repeat(ms, work) {
  for (let round = 0; ; round++) {
    // Calls fail during faults. The parent waits until each kind succeeds again.
    await work(round).catch(() => undefined);
    await pause(ms);
  }
}

let isFreezing = false;
void repeat(25, async () => claim('leader', () => leadership.isLeader(), leadership.token));
void repeat(100, (round) =>
  store.set(`${node}:${round}`, round).then(() => record('set', { value: `${node}:${round}` })),
);
void repeat(100, async () =>
  record('update', { value: await store.update('count', (count = 0) => count + 1) }),
);
void repeat(100, () =>
  locks.run('one', async (lock) => {
    claim('lock', () => lock.isHeld, lock.token);
    const value = ((await store.get('balance')) ?? 0) + 1;
    await store.set('balance', value);
    if (lock.isHeld) record('balance', { value });
    await pause(10);
    if (isFreezing) process.kill(process.pid, 'SIGSTOP');
    isFreezing = false;
    claim('lock', () => lock.isHeld, lock.token);
  }),
);

const acts = {
  state: () => ({ state: cluster.state, size: cluster.size.current, isLeader: leadership.isLeader(), done }),
  answers: async () => (await bus.ask('who', null)).answers.length,
  lacks: (keys) => keys.filter((key) => !store.has(key)),
  async holdLock() {
    const lock = await locks.acquire('one', { ttlMs: 120_000, waitMs: 30_000 });
    void repeat(25, async () => claim('lock', () => lock.isHeld, lock.token));
  },
  freezeWithLock: () => (isFreezing = true),
  freezeInRun: () => (isFreezingInRun = true),
};
process.once('disconnect', () => process.exit(0));
process.on('message', async ({ id, act, args }) => {
  try {
    process.send({ id, result: await acts[act](...args) });
  } catch ({ code, message }) {
    process.send({ id, error: { code, message } });
  }
});
