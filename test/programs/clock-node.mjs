// A node whose wall clock is wrong by CLOCK_ERROR_MS if it is the one named c, controlled by its parent like store-node.mjs.
import 'reflect-metadata';
import { NestFactory } from '@nestjs/core';
import { Cluster, ClusterModule, ClusterStore } from '@nest-cluster/core';

const readClock = Date.now;
let errorMs = process.env.CLUSTER_NODE_NAME === 'c' ? Number(process.env.CLOCK_ERROR_MS) : 0;
Date.now = () => readClock() + errorMs;

// A worker thread would have a right clock.
const root = { module: class App {}, imports: [ClusterModule.forRoot({ thread: 'main' })] };
const app = await NestFactory.createApplicationContext(root, { logger: ['error'] });
process.once('disconnect', () => process.exit(0));
const [cluster, store] = [app.get(Cluster), app.get(ClusterStore)];

/** The monotonic clock of the machine. */
const now = () => Number(process.hrtime.bigint()) / 1e6;

const acts = {
  state: () => ({ state: cluster.nodes.length === 3 ? cluster.state : 'red', ready: store.ready }),
  setClock: (ms) => void (errorMs = ms),
  claim: (key, ttl) => store.set(key, true, { if: 'absent', ttl }),
  async count(key, ttl) {
    const calledAt = now();
    const count = await store.update(key, (value = 0) => value + 1, { ttl });
    return { calledAt, count, answeredAt: now() };
  },
  set: (key, ttl) => store.set(key, true, { ttl }),
  keys: (pattern) => [...store.keys(pattern)],
};

process.on('message', async ({ id, act, args }) => {
  try {
    process.send({ id, result: (await acts[act](...args)) ?? null });
  } catch (error) {
    process.send({ id, error: { code: error.code, message: error.message } });
  }
});
