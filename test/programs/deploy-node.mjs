// A node under a light load of plain writes, conditional writes, a lock and a job. It reports each acknowledgement to its parent.
import 'reflect-metadata';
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
  OnDecisionsLost,
} from '@nest-cluster/core';

const PACE_MS = 150;
const now = () => Number(process.hrtime.bigint()) / 1e6;

class Work {
  tick({ scheduledAt, attempt }) {
    process.send({ tick: `${scheduledAt} ${attempt}` });
  }

  manual() {}

  lost({ cause }) {
    process.send({ loss: cause });
  }
}
const decorate = (name, decorator) =>
  decorator(Work.prototype, name, Object.getOwnPropertyDescriptor(Work.prototype, name));
decorate('tick', ClusterCron('* * * * * *', { name: 'tick' }));
decorate('manual', ClusterCron('0 0 29 2 *', { name: 'manual' }));
decorate('lost', OnDecisionsLost());
class App {}
Module({ imports: [ClusterModule.forRoot()], providers: [Work] })(App);

const app = await NestFactory.createApplicationContext(App, { logger: ['error', 'warn', 'log'] });
app.enableShutdownHooks();
process.once('disconnect', () => process.exit(0));
const [cluster, leadership, locks, store] = [Cluster, ClusterLeadership, ClusterLocks, ClusterStore].map(
  (type) => app.get(type),
);
const crons = app.get(ClusterCrons);
const { name } = cluster.self;

async function repeat(work) {
  for (let count = 0; ; count++) {
    await work(count).catch(() => undefined);
    await pause(PACE_MS);
  }
}

async function write(key, options) {
  await store.set(key, name, options);
  process.send({ acked: key });
}

void repeat((count) => write(`plain:${name}:${count}`));
void repeat((count) => write(`own:${name}:${count}`, { if: 'absent' }));
// All nodes compete for these keys.
void repeat(() => write(`shared:${Math.floor(now() / 500)}`, { if: 'absent' }));
void repeat(async () => {
  const lock = await locks.acquire('work', { ttlMs: 3_000 });
  const from = now();
  await pause(50);
  const until = now();
  if (lock.isHeld) process.send({ held: { token: lock.token, from, until } });
  await lock.release();
});

const acts = {
  state: () => ({
    isReady: store.ready && cluster.hasJoined && cluster.state !== 'red' && !cluster.self.abstaining,
    isLeader: leadership.isLeader(),
    ranAt: crons.list().find((job) => job.name === 'manual')?.succeededAt ?? 0,
    missing: cluster.voters.missing,
    warnings: cluster.warnings.map(({ code }) => code),
  }),
  run: () => crons.run('manual'),
  stepDown: () => leadership.stepDown(),
  claim: (key, ttl) => store.set(key, name, { if: 'absent', ttl }),
  recover: (ended) => cluster.recover({ ended }),
  async lacks(keys) {
    const values = await Promise.all(keys.map((key) => store.get(key)));
    return keys.filter((_, at) => values[at] === undefined);
  },
};

process.on('message', async ({ id, act, args }) => {
  try {
    process.send({ id, result: (await acts[act](...args)) ?? null });
  } catch (error) {
    process.send({ id, error: { code: error.code, message: error.message } });
  }
});
