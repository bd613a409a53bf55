// A node that counts, holds locks and runs scheduled jobs, controlled by its parent like store-node.mjs. JOBS is a list of jobs in JSON.
import 'reflect-metadata';
import { setTimeout as pause } from 'node:timers/promises';
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import {
  Cluster,
  ClusterCron,
  ClusterLeadership,
  ClusterLocks,
  ClusterModule,
  ClusterStore,
} from '@nest-cluster/core';
import { LockListings } from '@nest-cluster/core/internal';

class Jobs {}
for (const { name, method = name, expression, workMs = 0, ...options } of JSON.parse(
  process.env.JOBS ?? '[]',
)) {
  Jobs.prototype[method] = async ({ scheduledAt: at, missed, attempt, signal }) => {
    const report = (phase) => process.send({ tick: { job: name, at, missed, attempt, phase } });
    report('began');
    try {
      await pause(workMs, undefined, { signal });
      report('done');
    } catch (error) {
      report('interrupted');
      throw error;
    }
  };
  const descriptor = Object.getOwnPropertyDescriptor(Jobs.prototype, method);
  ClusterCron(expression, { name, ...options })(Jobs.prototype, method, descriptor);
}
class App {}
Module({ imports: [ClusterModule.forRoot()], providers: [Jobs] })(App);

const app = await NestFactory.createApplicationContext(App, { logger: ['error', 'warn', 'log'] });
app.enableShutdownHooks();
process.once('disconnect', () => process.exit(0));
const [cluster, leadership, locks, store] = [Cluster, ClusterLeadership, ClusterLocks, ClusterStore].map(
  (type) => app.get(type),
);

const now = () => Number(process.hrtime.bigint()) / 1e6;
let isCounting = false;
const taken = new Map();

const acts = {
  state: () => ({ state: cluster.state, ready: store.ready, isLeader: leadership.isLeader() }),
  read: (key) => store.read(key),
  /** Counts in several lanes, and reports each result at once, so a later kill of this process cannot hide it. */
  count(key, lanes) {
    isCounting = true;
    for (let lane = 0; lane < lanes; lane++)
      void (async () => {
        while (isCounting) {
          const counted = await store.update(key, (value = 0) => value + 1).catch(() => pause(10));
          if (counted !== undefined) process.send({ counted });
        }
      })();
  },
  /** Ends `count` and `lock`. */
  endCount: () => void (isCounting = false),
  /** Takes and releases a lock repeatedly. Reports when this process certainly held it, by the monotonic clock of the machine. */
  lock(key, ttlMs) {
    isCounting = true;
    void (async () => {
      while (isCounting) {
        const lock = await locks.acquire(key, { ttlMs }).catch(() => pause(10));
        if (!lock) continue;
        const from = now();
        let until = from;
        for (let at = from; at < from + 20 && lock.isHeld; at = now()) {
          until = at;
          await pause(1);
        }
        process.send({ held: { token: lock.token, from, until } });
        await lock.release();
      }
    })();
  },
  take: async (key) => void taken.set(key, await locks.acquire(key)),
  give: (key) => taken.get(key).release(),
  /** Calls that wait for the lock at the same time. Returns the tokens in the order of the calls. */
  queue: (key, calls) =>
    Promise.all(Array.from({ length: calls }, () => locks.run(key, ({ token }) => token))),
  /** Number of calls that wait at this node as the leader. */
  waiting: (key) => app.get(LockListings).waiting().get(key) ?? 0,
  enter: (election) => void leadership.election(election),
  leads: (election) => leadership.election(election).isLeader(),
  /** Leader work that blocks the main thread. Returns whether its signal has aborted by then. */
  block: (election, ms) =>
    leadership.election(election).runAsLeader((signal) => {
      for (const end = now() + ms; now() < end;);
      return signal.aborted;
    }),
};

process.on('message', async ({ id, act, args }) => {
  try {
    process.send({ id, result: (await acts[act](...args)) ?? null });
  } catch (error) {
    process.send({ id, error: { code: error.code, message: error.message } });
  }
});
