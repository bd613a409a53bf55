// A node with web sessions and a rate limit, which a `ProcessDriver` calls.
import 'reflect-metadata';
import { randomBytes } from 'node:crypto';
import { promisify } from 'node:util';
import { NestFactory } from '@nestjs/core';
import { Cluster, ClusterModule, ClusterRateLimiter, ClusterStore } from '@nest-cluster/core';
import { ClusterSessions } from '@nest-cluster/session';

const module = { module: class App {}, imports: [ClusterModule.forRoot()] };
const app = await NestFactory.createApplicationContext(module, { logger: ['error'] });
const [cluster, limiter, store] = [Cluster, ClusterRateLimiter, ClusterStore].map((type) => app.get(type));
const sessions = new ClusterSessions(store);
const [load, set, destroy, length] = ['load', 'set', 'destroy', 'length'].map((name) =>
  promisify(sessions[name]).bind(sessions),
);
const logIn = (id) =>
  set(id, { cookie: { originalMaxAge: 3_600_000 }, visits: 0, token: randomBytes(700).toString('base64') });

const acts = {
  readState: () => [store.ready, cluster.state, cluster.size.current],
  countEntries: () => [...store.keys('nest-cluster:session:*')].length,
  logIn,
  async logInMany(first, count) {
    let next = first;
    const lane = async () => {
      while (next < first + count) await logIn(`user-${next++}`);
    };
    await Promise.all(Array.from({ length: 256 }, lane));
  },
  /** Resolves with the number of earlier visits, or with null without a session. */
  async visit(id) {
    const session = await load(id);
    if (!session) return null;
    const visits = session.visits++;
    await set(id, session);
    return visits;
  },
  destroy,
  length,
  /** Resolves with the date at which the call may begin. */
  take: (options) => limiter.take('api', options).then(Date.now),
  close: () => app.close(),
};

process.on('message', async ({ id, act, args }) => {
  try {
    process.send({ id, result: await acts[act](...args) });
  } catch ({ code, message }) {
    process.send({ id, error: { code, message } });
  }
});
process.once('disconnect', () => process.exit(0));
process.send({ isReady: true });
