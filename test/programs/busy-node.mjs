// A replica that uses all features at once, controlled by its parent like store-node.mjs. Calls arrive at fixed rates, whether
// or not the earlier ones have ended, as the requests of an application do.
import 'reflect-metadata';
import { randomBytes } from 'node:crypto';
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { setTimeout as pause } from 'node:timers/promises';
import { promisify } from 'node:util';
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { ClusterKeyv } from '@nest-cluster/cache';
import * as core from '@nest-cluster/core';
import { ClusterSessions } from '@nest-cluster/session';
import { ClusterThrottlerStorage } from '@nest-cluster/throttler';

const self = process.env.CLUSTER_NODE_NAME;
/** The monotonic clock of the machine, which all processes share. */
const now = () => Number(process.hrtime.bigint()) / 1e6;
/** What the day writes expires after this time, so memory must level off. */
const TTL_MS = 10_000;
const SLOW_MS = 1_000;
const PAGE = randomBytes(37_500).toString('base64');
const LARGE = randomBytes(150_000).toString('base64');

const emptyRound = () => ({
  calls: {},
  faults: [],
  holds: [],
  ticks: [],
  delays: [],
  scheduled: [],
  reminded: [],
});
let round = emptyRound();
const fault = (text) => round.faults.push(`${self}: ${text}`);

class Jobs {
  tick({ scheduledAt }) {
    round.ticks.push(Number(new Date(scheduledAt)));
    round.delays.push(Date.now() - round.ticks.at(-1));
  }

  remind({ data }) {
    round.reminded.push(data);
  }

  digest({ data }) {
    round.reminded.push(data);
  }

  missed({ from, missed }) {
    fault(`missed ${missed} messages of ${from}`);
  }
}
for (const [method, decorator] of Object.entries({
  tick: core.ClusterCron('*/2 * * * * *', { name: 'tick' }),
  remind: core.OnClusterSchedule('remind'),
  digest: core.OnClusterSchedule('digest', { runOn: 'any', concurrency: 2 }),
  missed: core.OnMessagesMissed('news'),
}))
  decorator(Jobs.prototype, method, Object.getOwnPropertyDescriptor(Jobs.prototype, method));
class App {}
Module({ imports: [core.ClusterModule.forRoot()], providers: [Jobs] })(App);

const app = await NestFactory.createApplicationContext(App, { logger: ['warn', 'error'] });
app.enableShutdownHooks();
process.once('disconnect', () => process.exit(0));
const [cluster, bus, crons, leadership, limiter, locks, store] = [
  core.Cluster,
  core.ClusterBus,
  core.ClusterCrons,
  core.ClusterLeadership,
  core.ClusterRateLimiter,
  core.ClusterLocks,
  core.ClusterStore,
].map((type) => app.get(type));
const cache = new ClusterKeyv(store, { bytesMax: 4_000_000 });
const throttler = new ClusterThrottlerStorage(store, cluster, { exact: false });
const exactThrottler = new ClusterThrottlerStorage(store, cluster);
const sessions = new ClusterSessions(store);
const session = (method, ...args) => promisify(sessions[method]).call(sessions, ...args);

let [sent, lastKey] = [0, 0];
const received = {};
const newKey = (prefix) => `${prefix}:${self}:${lastKey++}`;
const others = () => cluster.nodes.map(({ name }) => name).filter((name) => name !== self);
const anyOther = () => others()[Math.floor(Math.random() * others().length)];
bus.handle('who', () => self);
bus.handle('news', ({ body: { by, number } }) => {
  if (number !== (received[by] ?? 0) + 1) fault(`got message ${number} of ${by} after ${received[by]}`);
  received[by] = number;
});

/** Runs the work under the lock, and notes when this node held it. */
function hold(key, options, work) {
  const watched = async (lock) => {
    const from = now();
    await work();
    const to = now();
    if (lock.isHeld) round.holds.push({ key: `${key}/${lock.slot}`, from, to });
    else fault(`lost the lock ${key}`);
  };
  return locks.run(key, watched, options);
}

/** Each node holds its own report for the whole day, so no try may succeed. */
function tryReport(options) {
  return locks.run(`report:${anyOther()}`, ({ key }) => fault(`took ${key} from its holder`), options);
}

async function givingUp(call) {
  const signal = AbortSignal.timeout(100);
  await call(signal).catch((error) => {
    throw error === signal.reason ? { code: 'gave up' } : error;
  });
}

async function deposit() {
  await store.set('balance', ((await store.get('balance')) ?? 0) + 1);
  await pause(50);
}

async function visit() {
  const id = newKey('visitor');
  const cookie = { originalMaxAge: TTL_MS };
  await session('set', id, { cookie, user: id });
  if ((await session('get', id))?.user !== id) fault(`lost the session ${id}`);
  if (Math.random() > 0.1) return;
  await session('destroy', id);
  if ((await session('get', id)) !== null) fault(`kept the session ${id} after its logout`);
}

async function readPage() {
  const key = `page:${Math.floor(Math.random() ** 2 * 300)}`;
  if ((await cache.get(key)) !== undefined) return;
  await cache.set(key, PAGE.slice(0, 5_000), TTL_MS);
  throw { code: 'missed' };
}

async function remindLater(handler) {
  const name = newKey('reminder');
  await crons.schedule(handler, { name, at: Date.now() + 1_000, data: name });
  round.scheduled.push(name);
}

const QUOTA = { limit: 5, intervalMs: 1_000, waitMs: 1_000 };
const lockOrder = () => locks.run(newKey('order'), ({ isHeld }) => isHeld || fault('lost a new lock'));
const throttle = (storage, client) => storage.increment(client, 5_000, 50, 1_000, 'default');

/** Calls in a second, and the call. Three nodes ask for more deposits, exports and turns than there can be. */
const STEADY = {
  'try a held lock': [6, () => tryReport({ waitMs: 0 })],
  'wait for a held lock': [3, () => tryReport({ waitMs: 200 })],
  'give up a held lock': [2, () => givingUp((signal) => tryReport({ signal }))],
  'hot lock': [8, () => hold('wallet', { waitMs: 1_000 }, deposit)],
  'new lock': [4, lockOrder],
  permit: [3, () => hold('export', { permits: 3, waitMs: 1_000 }, () => pause(500))],
  'rate limit': [3, () => limiter.take('quotes', QUOTA)],
  'give up a turn': [1, () => givingUp((signal) => limiter.take('quotes', { ...QUOTA, signal }))],
  'hot set': [20, () => store.set('price', lastKey)],
  'hot update': [5, () => store.update('count', (count = 0) => count + 1)],
  'large value': [0.25, () => store.set(`document:${self}`, LARGE + lastKey, { ttl: TTL_MS })],
  'cache hit': [10, readPage],
  throttler: [10, () => throttle(throttler, Math.random() < 0.7 ? 'crawler' : newKey('client'))],
  'exact throttler': [1, () => throttle(exactThrottler, 'login')],
  message: [10, async () => bus.publish('news', { by: self, number: ++sent })],
  request: [1, () => bus.request(anyOther(), 'who')],
  schedule: [1, () => remindLater('remind')],
  'spread schedule': [1, () => remindLater('digest')],
  session: [2, visit],
};

/** Calls at once, and the call. The import exceeds `store.writesMax`. */
const RUSH = {
  'new lock': [300, lockOrder],
  'cache warming': [64, () => cache.set(newKey('warm'), PAGE, TTL_MS)],
  import: [600, () => store.set(newKey('row'), lastKey, { ttl: TTL_MS })],
};

let open = 0;
async function count(kind, call) {
  const since = now();
  open++;
  const outcome = await call().then(
    () => 'done',
    (error) => error.code ?? String(error),
  );
  open--;
  const tally = ((round.calls[kind] ??= {})[outcome] ??= { count: 0, slow: 0, longestMs: 0 });
  tally.count++;
  if (now() - since > SLOW_MS) tally.slow++;
  tally.longestMs = Math.max(tally.longestMs, Math.round(now() - since));
}

const loop = monitorEventLoopDelay();
loop.enable();

let report;
let timers = [];
const acts = {
  state: async () => ({
    isReady: cluster.state === 'green' && store.ready && cluster.leader !== null,
    term: leadership.leader?.token,
    open,
    sent,
    received,
    balance: await store.get('balance'),
    count: await store.get('count'),
  }),
  crons: (method) => crons[method]('tick'),
  meshBytes: async () => (await cluster.counters()).transport.bytesOut + store.counters().transport.bytesOut,
  async takeReport() {
    report = await locks.acquire(`report:${self}`);
    report.signal.addEventListener('abort', () => report && fault(`${report.signal.reason}`));
  },
  async releaseReport() {
    const held = report;
    report = undefined;
    await held.release();
  },
  open() {
    timers = Object.entries(STEADY).map(([kind, [rate, call]]) =>
      setInterval(() => void count(kind, call), 1_000 / rate),
    );
  },
  rush() {
    for (const [kind, [calls, call]] of Object.entries(RUSH))
      for (let index = 0; index < calls; index++) void count(kind, call);
  },
  close: () => timers.forEach(clearInterval),
  endRound() {
    const ended = round;
    round = emptyRound();
    const stallMs = Math.round(loop.max / 1e6);
    // V8 frees dead buffers in the background, and `external` may count them until the next collection.
    for (let pass = 0; pass < 2; pass++) globalThis.gc();
    loop.reset();
    const [{ heapUsed, external }, { user, system }] = [process.memoryUsage(), process.cpuUsage()];
    const warnings = cluster.warnings.map(({ code, message }) => ({ code, message }));
    return { ...ended, warnings, stallMs, memory: heapUsed + external, processorMs: (user + system) / 1_000 };
  },
};

process.on('message', async ({ id, act, args }) => {
  try {
    process.send({ id, result: (await acts[act](...args)) ?? null });
  } catch ({ code, message }) {
    process.send({ id, error: { code, message } });
  }
});
