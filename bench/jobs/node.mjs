// One replica with the scheduler in BENCH_SYSTEM. Its handlers only note when they were due, and when they ran.
// With BENCH_HANGS, they never end. With BENCH_WAIT_MS, they wait so long on average. With BENCH_NO_WORKER, it only makes timers.
import { setTimeout as pause } from 'node:timers/promises';
import { callLoad, heapMb, serve } from '../load.mjs';

const { BENCH_SYSTEM: system, BENCH_SERVER: url, BENCH_TICKS: hasTicks, BENCH_HANGS: hangs } = process.env;
const waitMs = Number(process.env.BENCH_WAIT_MS ?? 0);
const runs = [];
const peakMb = () => process.resourceUsage().maxRSS / 1_024;
const timerOf = (dueAt, at) => ({ name: `timer-${dueAt}-${at}`, dueAt });
const { open } = await import(`./systems/${system}.mjs`);
const scheduler = await open({
  url,
  hasTicks: Boolean(hasTicks),
  hangs: Boolean(hangs),
  isWorker: !process.env.BENCH_NO_WORKER,
  concurrency: Number(process.env.BENCH_CONCURRENCY) || undefined,
  noteRun({ name, dueAt }) {
    runs.push({ name, dueAt, ranAt: Date.now() });
    // Equal runs would end together, which favours systems that write in batches.
    if (waitMs > 0) return pause(waitMs * (0.25 + 1.5 * Math.random()));
    return hangs && new Promise(() => undefined);
  },
});

async function addBatches({ count, dueAt, batch, tenant }, client) {
  for (let first = 0; first < count; first += batch)
    await scheduler.addBatch(
      Array.from({ length: batch }, (_, at) => ({
        ...timerOf(dueAt, first + at),
        ...(tenant && { tenant }),
      })),
      client,
    );
}

async function connect() {
  const { Client } = await import('pg');
  const client = new Client(url);
  await client.connect();
  return client;
}

serve({
  isReady: (size) => scheduler.isReady?.(size) ?? true,
  isLeader: () => scheduler.isLeader?.() ?? false,
  /** Each timer is one call, as when each comes from a request. */
  addTimers: ({ count, dueAt, lanes = 64 }) =>
    callLoad((at) => scheduler.addTimer(timerOf(dueAt, at)), { count, lanes }),
  addBatches,
  async fillCampaign(count) {
    const since = performance.now();
    await scheduler.fillCampaign(count);
    return performance.now() - since;
  },
  async cancelCampaign() {
    const since = performance.now();
    return { cancelled: await scheduler.cancelCampaign(), cancelMs: performance.now() - since };
  },
  addForTenant: async (tenant) =>
    void (await scheduler.addTimer({ name: tenant, dueAt: Date.now(), tenant })),
  /** Resolves with the most memory that the process has had, in megabytes. */
  async commitBatches(load) {
    const client = await connect();
    await client.query('begin');
    await addBatches(load, client);
    await client.query('commit');
    await client.end();
    return peakMb();
  },
  async addLoneTimers({ count, everyMs }) {
    for (let at = 0; at < count; at++)
      await Promise.all([scheduler.addTimer(timerOf(Date.now(), `${process.pid}-${at}`)), pause(everyMs)]);
  },
  /** Resolves with the time at which the commit of each timer was sent. A transaction stays open for about `openMs` after its call. */
  async commitLoneTimers({ count, everyMs, openMs }) {
    const client = await connect();
    const commits = {};
    for (let at = 0; at < count; at++) {
      await client.query('begin');
      const timer = timerOf(Date.now(), at);
      await scheduler.addInTransaction(timer, client);
      if (openMs) await pause(openMs * 2 * Math.random());
      commits[timer.name] = Date.now();
      await client.query('commit');
      await pause(everyMs);
    }
    await client.end();
    return commits;
  },
  async placeOrders(ms) {
    const client = await connect();
    await client.query('create table if not exists orders (id serial primary key)');
    const placeOrder = async () => {
      await client.query('begin');
      const { rows } = await client.query('insert into orders default values returning id');
      await scheduler.addInTransaction(timerOf(Date.now() + 3_600_000, rows[0].id), client);
      await client.query('commit');
    };
    return callLoad(placeOrder, { lanes: 1, ms }).finally(() => client.end());
  },
  startTicks: async () => void (await scheduler.startTicks?.()),
  pause: async () => void (await scheduler.pause()),
  resume: async () => void (await scheduler.resume()),
  countRuns: () => runs.length,
  takeRuns: () => runs.splice(0),
  hasTimers: () => scheduler.hasTimers(),
  heapMb,
  peakMb,
  close: () => scheduler.close(),
  dropHistory: async () => void (await scheduler.dropHistory?.()),
});
process.once('disconnect', () => process.exit(0));
process.send({});
