// A node with cache, throttler, management and a job. It runs what its parent asks for.
import 'reflect-metadata';
import { setTimeout as sleep } from 'node:timers/promises';
import { NestFactory } from '@nestjs/core';
import { ClusterKeyv } from '@nest-cluster/cache';
import { Cluster, ClusterCron, ClusterLocks, ClusterModule, ClusterStore } from '@nest-cluster/core';
import { ClusterManagementModule } from '@nest-cluster/management';
import { ClusterThrottlerStorage } from '@nest-cluster/throttler';

let ticks = 0;
class Job {
  run() {
    ticks++;
  }
}
ClusterCron('* * * * * *', { name: 'tick' })(
  Job.prototype,
  'run',
  Object.getOwnPropertyDescriptor(Job.prototype, 'run'),
);

const imports = [ClusterModule.forRoot(), ClusterManagementModule.forRoot({ token: 'bench' })];
const app = await NestFactory.create(
  { module: class App {}, imports, providers: [Job] },
  { logger: ['error'] },
);
await app.listen(0, '127.0.0.1');
const [cluster, store] = [app.get(Cluster), app.get(ClusterStore)];
const cache = new ClusterKeyv(store, { entriesMax: Infinity });
const throttler = new ClusterThrottlerStorage(store, cluster);

// Processor time, so other programs on the machine do not count. It includes the threads of the garbage collector.
const cpuMs = () => (process.cpuUsage().user + process.cpuUsage().system) / 1_000;
let [last, turnMs] = [{ cpu: cpuMs(), at: performance.now() }, 0];
setInterval(() => {
  const now = { cpu: cpuMs(), at: performance.now() };
  turnMs = Math.max(turnMs, Math.min(now.cpu - last.cpu, now.at - last.at));
  last = now;
}, 2);

const WRITES = {
  keys: (id) => store.set(`cache:${id}`, 'x', { ack: 'local' }),
  strings: (id) => store.set(id, id.padEnd(100_000)),
  'small objects': (id) =>
    store.set(id, { id, tags: [{ a: 1 }, { b: 2 }, { c: [] }], at: 1.5 }, { ttl: 3_600_000 }),
  'cache entries': (id) => cache.set(id, id.padEnd(100_000)),
  'conditional entries': (id) => store.set(id, id.padEnd(100), { if: 'absent' }),
  'throttled clients': (id) => throttler.increment(id, 3_600_000, 100, 3_600_000, 'default'),
};

const BULK = {
  'all pages of GET /cluster/keys': async () => {
    for (let cursor = ''; cursor !== null;) {
      const url = `${await app.getUrl()}/cluster/keys?limit=1000${cursor && `&cursor=${cursor}`}`;
      ({ cursor } = await (await fetch(url, { headers: { authorization: 'Bearer bench' } })).json());
    }
  },
  'cache.iterator()': async () => {
    for await (const entry of cache.iterator()) void entry;
  },
  'cache.clear()': () => cache.clear(),
  'store.clear()': () => store.clear(),
  'evicting all entries': () => new ClusterKeyv(store, { entriesMax: 1 }).set('last', 1),
};

function measureMemory() {
  globalThis.gc();
  return process.memoryUsage().heapUsed + process.memoryUsage().arrayBuffers;
}
let beforeFill;

const ACTS = {
  /** Also tells what each entry of the last fill has cost. */
  async listTen() {
    const writeMicros = ((cpuMs() - beforeFill.cpuMs) * 1_000) / store.size;
    const entryBytes = (measureMemory() - beforeFill.bytes) / store.size;
    for (let at = 0; at < 10; at++) await store.set(`order:${at}`, at);
    const times = Array.from({ length: 21 }, () => {
      const since = performance.now();
      if ([...store.keys('order:*')].length !== 10) throw new Error('orders are missing');
      return (performance.now() - since) * 1_000;
    });
    return { micros: times.sort((one, other) => one - other)[10], entryBytes, writeMicros };
  },
  state: () => ({
    ...store.status,
    up: cluster.size.current,
    ticks,
    turnMs,
    warnings: cluster.warnings.map(({ code }) => code),
  }),
  calls: () => Object.keys(BULK),
  resetTurn: () => (turnMs = 0),
  lock: () => app.get(ClusterLocks).run('invoice', () => true),
  async fill({ kind, count, lanes }) {
    beforeFill = { bytes: measureMemory(), cpuMs: cpuMs() };
    let next = 0;
    const lane = async () => {
      while (next < count) await WRITES[kind](`${process.pid}:${next++}`);
    };
    const results = await Promise.allSettled(Array.from({ length: lanes }, lane));
    return results.map(({ reason }) => reason?.code ?? reason?.message ?? 'no refusal');
  },
  /** After two reads, a value may keep a decoded copy. */
  async heapAfterReads() {
    for (const key of store.keys()) await Promise.all([store.get(key), store.get(key)]);
    globalThis.gc();
    return process.memoryUsage().heapUsed;
  },
  async bulk(call) {
    globalThis.gc();
    await sleep(200);
    turnMs = 0;
    const before = cpuMs();
    await BULK[call]();
    await sleep(5);
    return { ms: cpuMs() - before, turnMs };
  },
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
