// A node that floods itself with calls, enters elections, or runs a job that rarely yields, as its parent asks.
import 'reflect-metadata';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { NestFactory } from '@nestjs/core';
import {
  ClusterCron,
  ClusterCrons,
  ClusterLeadership,
  ClusterLocks,
  ClusterModule,
  ClusterRateLimiter,
  ClusterStore,
  OnClusterSchedule,
} from '@nest-cluster/core';

const SLICES = 12;
const job = { slices: 0, aborts: 0 };
class Work {
  async compute({ signal }) {
    for (job.slices = 0; job.slices < SLICES; job.slices++) {
      if (signal.aborted) return void job.aborts++;
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1_000);
      await nextTurn();
    }
  }
  remind() {}
}
const decorate = (decorator, name) =>
  decorator(Work.prototype, name, Object.getOwnPropertyDescriptor(Work.prototype, name));
decorate(ClusterCron('0 0 29 2 *', { name: 'compute' }), 'compute');
decorate(OnClusterSchedule('remind'), 'remind');

const root = { module: class App {}, imports: [ClusterModule.forRoot()], providers: [Work] };
const app = await NestFactory.createApplicationContext(root, { logger: ['error'] });
const [store, locks, limiter, crons, leadership] = [
  ClusterStore,
  ClusterLocks,
  ClusterRateLimiter,
  ClusterCrons,
  ClusterLeadership,
].map((type) => app.get(type));

let [turnAt, turnMs] = [performance.now(), 0];
setInterval(() => {
  turnMs = Math.max(turnMs, performance.now() - turnAt);
  turnAt = performance.now();
}, 10);

const page = { html: 'x'.repeat(100_000) };
const FLOODS = {
  '4,000 conditional writes of 100 kB': {
    count: 4_000,
    call: (at) => store.set(`flood:${at}`, page, { if: 'absent' }),
  },
  '4,000 plain writes to a conditional key': {
    count: 4_000,
    prepare: () => store.update('flood:page', () => page),
    call: () => store.set('flood:page', page),
  },
  '4,000 writes with keepTtl': {
    count: 4_000,
    call: (at) => store.set(`flood:${at}`, page, { keepTtl: true }),
  },
  '4,000 plain writes of 100 kB': { count: 4_000, call: (at) => store.set(`flood:${at}`, page) },
  '1,000 updates of 110 kB': {
    count: 1_000,
    prepare: () =>
      store.update('flood:seats', () => Array.from({ length: 8_000 }, (_, id) => ({ id, by: '' }))),
    call: (at) => store.update('flood:seats', (seats) => Object.assign(seats[at], { by: 'ada' }) && seats),
  },
  '5,000 appends to a list': {
    count: 5_000,
    call: async (at) => (await store.update('flood:list', (list = []) => [...list, at])).length,
  },
  '50,000 calls for one lock': {
    count: 50_000,
    perTurn: 500,
    call: () => locks.run('stock', () => {}, { waitMs: 3_000 }),
  },
  '50,000 calls for five permits': {
    count: 50_000,
    perTurn: 500,
    call: () => locks.run('exports', () => {}, { permits: 5, waitMs: 3_000 }),
  },
  '50,000 calls for a rate limit': {
    count: 50_000,
    perTurn: 500,
    call: () => limiter.take('api', { limit: 1_000, intervalMs: 1_000, burst: 1_000, waitMs: 3_000 }),
  },
  '20,000 schedules of 10 kB': {
    count: 20_000,
    perTurn: 500,
    call: (at) => crons.schedule('remind', { name: `${at}`, delay: '1d', data: page.html.slice(0, 10_000) }),
  },
};

const ACTS = {
  floods: () => Object.keys(FLOODS),
  state: () => ({
    isLeader: leadership.isLeader(),
    token: leadership.token,
    size: store.ready ? store.size : 0,
    job,
  }),
  /** A new cluster grants its first lock only after a wait. */
  start: () =>
    locks
      .run('started', () => store.set(`earlier:${process.pid}`, true))
      .then(
        () => true,
        () => false,
      ),
  countEarlier: () => [...store.keys('earlier:*')].length,
  async flood(name) {
    const { count, perTurn = count, prepare, call } = FLOODS[name];
    await prepare?.();
    const { signal } = leadership;
    const calls = [];
    turnMs = 0;
    while (calls.length < count) {
      for (let at = 0; at < perTurn; at++) {
        calls.push(call(calls.length));
        calls.at(-1).catch(() => undefined);
      }
      await nextTurn();
    }
    const ends = {};
    for (const { reason } of await Promise.allSettled(calls)) {
      const end = reason === undefined ? 'done' : (reason.code ?? reason.message).replace('CLUSTER_', '');
      ends[end] = (ends[end] ?? 0) + 1;
    }
    return { ends, turnMs, wasAborted: signal.aborted };
  },
  compute: () => crons.run('compute'),
  enter(count) {
    for (let at = 0; at < count; at++) leadership.election(`tenant-${at}`);
  },
  tokens: () =>
    leadership
      .elections()
      .flatMap(({ name, isLeader, leader }) => (isLeader ? [`${name} ${leader.token}`] : [])),
  cpuMicros: () => process.cpuUsage().user + process.cpuUsage().system,
};

process.on('disconnect', () => process.exit());
process.on('message', async ({ id, act, argument }) => {
  try {
    process.send({ id, result: await ACTS[act](argument) });
  } catch (error) {
    process.send({ id, error: String(error) });
  }
});
process.send({});
