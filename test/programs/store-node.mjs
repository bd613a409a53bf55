// A node whose store is controlled by the parent process. Each message { id, act, arguments } results in {
// id, result } or { id, error }. `heard` returns all events that its handlers received.
import 'reflect-metadata';
import { createHash } from 'node:crypto';
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import {
  addCounters,
  Cluster,
  ClusterEvents,
  ClusterModule,
  ClusterStore,
  mergeFields,
  unionSets,
} from '@nest-cluster/core';

const resolvers = { addCounters, mergeFields, unionSets };
let resolved = [];
const resolver = process.env.RESOLVER && watched(resolvers[process.env.RESOLVER]());

class StoreModule {}
Module({ imports: [ClusterModule.forRoot({ store: resolver ? { resolver } : {} })] })(StoreModule);

const app = await NestFactory.createApplicationContext(StoreModule, {
  logger: process.env.QUIET ? ['error'] : ['error', 'warn', 'log'],
});
app.enableShutdownHooks();
process.once('disconnect', () => void app.close().finally(() => process.exit(0)));
const cluster = app.get(Cluster);
const store = app.get(ClusterStore);
const heard = [];
const subscription = { changes: 0, missed: 0 };
app.get(ClusterEvents).subscribe('*', (event) => {
  if (!/^(storeWritten|storeDeleted|nodeChanged)$/.test(event.type)) heard.push({ ...event, at: Date.now() });
});

/** Records the calls of the resolver. */
function watched(inner) {
  return {
    resolve(key, writes) {
      const result = inner.resolve(key, writes);
      resolved.push({ key, writes: writes.length });
      return result;
    },
  };
}

/** Longest pause of the event loop since the last call, in milliseconds. */
let pause = 0;
let last = performance.now();
setInterval(() => {
  const now = performance.now();
  pause = Math.max(pause, now - last - 1);
  last = now;
}, 1).unref();

/**
 * Continuously writes unique keys with `set`, one after the other in each lane. Reports acknowledged writes
 * at once, so a later kill of this process cannot hide them.
 */
let writing;
function write({ prefix, lanes, pauseMs = 1, ack = 'quorum' }) {
  const failures = {};
  const run = { isOn: true };
  let count = 0;
  const lane = async () => {
    while (run.isOn) {
      const number = count++;
      try {
        await store.set(`${prefix}${number}`, number, { ack });
        process.send({ acked: `${prefix}${number}` });
      } catch (error) {
        failures[error.code] = (failures[error.code] ?? 0) + 1;
      }
      await new Promise((resolve) => setTimeout(resolve, pauseMs));
    }
  };
  writing = { run, done: Promise.all(Array.from({ length: lanes }, lane)), failures };
}

const acts = {
  state: () => ({
    self: cluster.self.name,
    incarnation: cluster.self.incarnation,
    state: cluster.state,
    ...store.status,
  }),
  /** Processor time of this process so far, in milliseconds. */
  cpuMs() {
    const { user, system } = process.cpuUsage();
    return (user + system) / 1_000;
  },
  nodes: () => cluster.nodes,
  warnings: () => cluster.warnings,
  heard: () => heard,
  subscribe: (key) =>
    void store.subscribe(key, (event) => {
      if (event.type === 'storeMissed') subscription.missed += event.missed;
      else subscription.changes++;
    }),
  subscription: () => subscription,
  resolved: () => resolved,
  get: (key) => store.get(key),
  keys: () => [...store.keys()].sort(),
  set: (key, value, options) => store.set(key, value, options),
  delete: (key, options) => store.delete(key, options),
  clear: (options) => store.clear(options),
  recovery: (mode) => store.setRecovery(mode),
  partitions: () => store.partitions(),
  diff: (id) => store.diff(id),
  resolve: (id, choice) => store.resolve(id, choice),
  dial: (address) => cluster.dial(address),
  /** Writes this number of entries of this size, with a turn of the event loop after each thousand. */
  async fill(prefix, count, bytes) {
    const value = 'x'.repeat(bytes);
    for (let at = 0; at < count; at += 1000) {
      const batch = [];
      for (let key = at; key < Math.min(at + 1000, count); key++)
        batch.push(store.set(`${prefix}${key}`, value, { ack: 'local' }));
      await Promise.all(batch);
      await new Promise((resolve) => setImmediate(resolve));
    }
  },
  /** Hash of the complete store as 64 hexadecimal digits. */
  content() {
    const hash = createHash('sha256');
    for (const [key, value] of [...store.entries()].sort(([a], [b]) => (a < b ? -1 : 1)))
      hash.update(JSON.stringify([key, value]));
    return { size: store.size, hash: hash.digest('hex') };
  },
  write,
  async stop() {
    writing.run.isOn = false;
    await writing.done;
    return writing.failures;
  },
  block(ms) {
    const end = Date.now() + ms;
    while (Date.now() < end);
  },
  pause() {
    const longest = pause;
    pause = 0;
    return longest;
  },
  memory() {
    globalThis.gc?.();
    const { heapUsed, external, rss } = process.memoryUsage();
    return { heapUsed, external, rss };
  },
  close: () => app.close(),
};

process.on('message', async ({ id, act, args }) => {
  try {
    process.send({ id, result: (await acts[act](...args)) ?? null });
  } catch (error) {
    process.send({ id, error: { code: error.code, message: error.message } });
  }
});
process.send({ port: 1, address: cluster.self.address });
