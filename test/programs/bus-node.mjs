// A node whose bus is controlled by the parent process. Each message { id, act, args } results in { id,
// result } or { id, error }. Each run of `lead` is reported at once, so a later kill of this process cannot
// hide it.
import 'reflect-metadata';
import { existsSync } from 'node:fs';
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import {
  Cluster,
  ClusterBus,
  ClusterEvents,
  ClusterLeadership,
  ClusterModule,
  ClusterStore,
  LEADER,
  OnClusterMessage,
} from '@nest-cluster/core';

const pause = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

/**
 * By sender: number of messages, sequence number of the last one, and number of messages that were duplicated
 * or out of order.
 */
const heard = {};
const missed = {};
const aborted = [];

class Handlers {
  tick({ from, body }) {
    const seen = (heard[from] ??= { count: 0, last: -1, disordered: 0 });
    seen.count++;
    if (body.number <= seen.last) seen.disordered++;
    seen.last = body.number;
  }

  hang({ signal }) {
    return new Promise(() => signal.addEventListener('abort', () => aborted.push(signal.reason.code)));
  }

  fail() {
    throw Object.assign(new Error('no such price'), { code: 'PRICE_UNKNOWN' });
  }

  odd() {
    return { made: () => 1 };
  }

  size({ body }) {
    return body.length;
  }

  async lead({ body, token }) {
    process.send({ ran: body, token });
    await pause(1);
    return token;
  }
}
for (const [name, options] of [
  ['tick'],
  ['hang', { concurrency: 100 }],
  ['fail'],
  ['odd'],
  ['size'],
  ['lead', { concurrency: 100 }],
]) {
  const method = Object.getOwnPropertyDescriptor(Handlers.prototype, name);
  Object.defineProperty(
    Handlers.prototype,
    name,
    OnClusterMessage(name, options)(Handlers.prototype, name, method) ?? method,
  );
}

class BusModule {}
Module({ imports: [ClusterModule.forRoot()], providers: [Handlers] })(BusModule);

const app = await NestFactory.createApplicationContext(BusModule, { logger: ['error', 'warn', 'log'] });
app.enableShutdownHooks();
process.once('disconnect', () => void app.close().finally(() => process.exit(0)));
const bus = app.get(ClusterBus);
const cluster = app.get(Cluster);
const store = app.get(ClusterStore);
const leadership = app.get(ClusterLeadership);
const downs = [];
app.get(ClusterEvents).subscribe('nodeDown', ({ node, reason }) => downs.push(`${node.name} ${reason}`));
app.get(ClusterEvents).subscribe('messagesMissed', (event) => {
  missed[event.from] = (missed[event.from] ?? 0) + event.missed;
});

/** The result of a promise: 'answered', or the code of its error. */
const endOf = (promise) =>
  promise.then(
    () => 'answered',
    ({ code, cause }) => (cause?.code ? `${code} ${cause.code}` : code),
  );

let leading;
const acts = {
  state: () => ({ self: cluster.self.name, state: cluster.state, ready: store.ready }),
  heard: () => ({ heard, missed, aborted, downs }),
  leader: () => leadership.leader?.name,
  /**
   * Publishes a number of messages, limited by a rate in bytes per second and by the speed of one reader.
   * Returns the maximum memory use and the duration.
   */
  async publish({ count, bytesPerSecond, bodyBytes, reader }) {
    const pad = 'x'.repeat(bodyBytes);
    const began = performance.now();
    const before = process.memoryUsage().rss;
    let [number, rss] = [0, before];
    while (number < count) {
      const passed = (performance.now() - began) / 1_000;
      const due = Math.min(passed * (bytesPerSecond / bodyBytes), number + 500, count);
      while (number < due) bus.publish('tick', { number: number++, pad }, { self: false });
      rss = Math.max(rss, process.memoryUsage().rss);
      await bus.request(reader, 'size', '', { timeoutMs: 60_000 });
    }
    const { dropped } = bus.counters().topics.get('tick');
    return { ms: performance.now() - began, grownBytes: rss - before, dropped };
  },
  /** Sends a number of concurrent requests. Resolves when all have ended, with results and times. */
  async requests(node, topic, count, timeoutMs) {
    const asked = Array.from({ length: count }, () => endOf(bus.request(node, topic, null, { timeoutMs })));
    return { ends: await Promise.all(asked), at: Date.now() };
  },
  async abort(node) {
    const controller = new AbortController();
    const asked = endOf(bus.request(node, 'hang', null, { signal: controller.signal }));
    await pause(50);
    controller.abort(Object.assign(new Error('changed my mind'), { code: 'MIND_CHANGED' }));
    return asked;
  },
  /** Sends a request to the leader every few milliseconds until `stopLeading`. */
  askLeader(prefix) {
    const ends = {};
    leading = { isOn: true, ends, asked: [] };
    void (async ({ asked }) => {
      for (let number = 0; leading.isOn; number++) {
        const id = `${prefix}${number}`;
        asked.push(
          endOf(bus.request(LEADER, 'lead', id, { timeoutMs: 10_000 })).then((end) => (ends[id] = end)),
        );
        await pause(3);
      }
    })(leading);
  },
  async stopAsking() {
    leading.isOn = false;
    await Promise.all(leading.asked);
    return leading.ends;
  },
  /** Blocks the main thread until the file is gone, without using the CPU. */
  block(file) {
    const still = new Int32Array(new SharedArrayBuffer(4));
    while (existsSync(file)) Atomics.wait(still, 0, 0, 20);
  },
  /**
   * Durations of consecutive writes with a quorum acknowledgement, in milliseconds, during the given time.
   */
  async writes(ms) {
    const times = [];
    const end = performance.now() + ms;
    for (let since = performance.now(); since < end; since = performance.now()) {
      await store.set(`key-${times.length % 100}`, times.length);
      times.push(performance.now() - since);
      await pause(1);
    }
    return times;
  },
  /** Durations of consecutive requests with a body of this size, in milliseconds, during the given time. */
  async bodies(node, bytes, ms) {
    const body = 'x'.repeat(bytes);
    const times = [];
    const end = performance.now() + ms;
    for (let since = performance.now(); since < end; since = performance.now()) {
      await bus.request(node, 'size', body);
      times.push(performance.now() - since);
      await pause(20);
    }
    return times;
  },
};

process.on('message', async ({ id, act, args }) => {
  try {
    process.send({ id, result: (await acts[act](...args)) ?? null });
  } catch (error) {
    process.send({ id, error: { code: error.code, message: error.message } });
  }
});
