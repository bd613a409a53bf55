// The calls on a node of the cluster.
import 'reflect-metadata';
import { Injectable } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { CACHE_MANAGER, CacheModule } from '@nestjs/cache-manager';
import { ClusterKeyv } from '@nest-cluster/cache';
import * as core from '@nest-cluster/core';
import { ClusterSessions } from '@nest-cluster/session';
import { ClusterThrottlerStorage } from '@nest-cluster/throttler';
import { BULK, EXPIRY_MS, FEW, forEach, HOUR_MS, PARTS, serveCalls, sessionCalls } from './serve-calls.mjs';

const RATE = { limit: 1e6, intervalMs: 1_000, burst: 1e6 };

class Work {
  async echo(value) {
    return value;
  }
  remind() {}
}
for (const [name, decorator] of [
  ['echo', core.LeaderOnly({ forward: true })],
  ['remind', core.OnClusterSchedule('later')],
]) {
  const plain = Object.getOwnPropertyDescriptor(Work.prototype, name);
  Object.defineProperty(Work.prototype, name, Reflect.decorate([decorator], Work.prototype, name, plain));
}
Injectable()(Work);

const caches = CacheModule.registerAsync({
  inject: [core.ClusterStore],
  useFactory: (store) => ({ stores: [new ClusterKeyv(store)] }),
});
const root = { module: class App {}, imports: [core.ClusterModule.forRoot(), caches], providers: [Work] };
const app = await NestFactory.createApplicationContext(root, { logger: ['error'] });
const [cluster, leadership, store, locks, limiter, bus, crons] = [
  core.Cluster,
  core.ClusterLeadership,
  core.ClusterStore,
  core.ClusterLocks,
  core.ClusterRateLimiter,
  core.ClusterBus,
  core.ClusterCrons,
].map((type) => app.get(type));
const [work, cache] = [app.get(Work), app.get(CACHE_MANAGER)];
const throttler = new ClusterThrottlerStorage(store, cluster);
bus.handle('echo', ({ body }) => body);
bus.handle('parts', async function* ({ body }) {
  for (let part = 0; part < PARTS; part++) yield body;
});

let other;
const revisions = new Map();
const set = (key, value) => store.set(key, value);
const update = (key, value) => store.update(key, () => value);
const remember = (key, value) => cache.set(key, value, HOUR_MS);
const scheduleOf = (name, data) => ({ name, at: Date.now() + HOUR_MS, data });
const cancelAll = () => crons.cancelAll('later');
const scheduleAll = (names, data) =>
  crons.scheduleMany(
    'later',
    names.map((name) => scheduleOf(name, data)),
  );
const scheduleOnly = (names, data) => cancelAll().then(() => scheduleAll(names, data));

const calls = {
  set,
  setOnAll: (key, value) => store.set(key, value, { ack: 'all' }),
  setIf: async (key, value) =>
    revisions.set(key, await store.set(key, value, { if: revisions.get(key) ?? 'absent' })),
  read: { before: forEach(update), run: (key) => store.read(key) },
  update,
  delete: { usesUp: true, before: forEach(set), run: (key) => store.delete(key) },
  clear: {
    before: (_, value) => store.clear().then(() => forEach(set)(BULK, value)),
    run: () => store.clear(),
  },
  lock: (key) => locks.run(key, () => undefined),
  permit: (key) => locks.run(key, () => undefined, { permits: 3 }),
  listLocks: () => locks.listAll(),
  take: (key) => limiter.take(key, RATE),
  pauseRate: (key) => limiter.pause(key, HOUR_MS).then(() => limiter.reset(key)),
  request: (_, value) => bus.request(other, 'echo', value),
  ask: (_, value) => bus.ask('echo', value),
  stream: (_, value) => Array.fromAsync(bus.stream(other, 'parts', value, { timeoutMs: 60_000 })),
  forward: (_, value) => work.echo(value),
  schedule: {
    usesUp: true,
    before: cancelAll,
    run: (name, data) => crons.schedule('later', scheduleOf(name, data)),
  },
  scheduleMany: { before: cancelAll, run: (_, data) => scheduleAll(BULK, data) },
  getSchedule: { before: scheduleOnly, run: (name) => crons.getSchedule('later', name) },
  listSchedules: {
    before: (_, data) => scheduleOnly(FEW, data),
    run: () => crons.listSchedules({ limit: FEW.length }),
  },
  pauseSchedule: {
    before: scheduleOnly,
    run: (name) => crons.pause('later', name).then(() => crons.resume('later', name)),
  },
  cancel: { usesUp: true, before: scheduleOnly, run: (name) => crons.cancel('later', name) },
  cancelAll: { before: (_, data) => scheduleOnly(BULK, data), run: cancelAll },
  ...sessionCalls(new ClusterSessions(store)),
  cache: remember,
  uncache: { usesUp: true, before: forEach(remember), run: (key) => cache.del(key) },
  expire: { usesUp: true, run: (key, value) => cache.set(key, value, EXPIRY_MS) },
  throttle: (key) => throttler.increment(key, 60_000, 1e6, 60_000, 'default'),
};

const acts = {
  isReady: () =>
    store.ready &&
    cluster.size.current === 3 &&
    leadership.leader !== null &&
    bus.handlersOf('parts').length === 3,
  isLeader: () => leadership.isLeader(),
  meet: (others) => void (other = others[1].name),
};
serveCalls(calls, acts, { name: cluster.self.name });
