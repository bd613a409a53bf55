// The calls on a node of the cluster.
import 'reflect-metadata';
import { Readable } from 'node:stream';
import { Injectable } from '@nestjs/common';
import { firstValueFrom } from 'rxjs';
import { NestFactory } from '@nestjs/core';
import { CACHE_MANAGER, CacheModule } from '@nestjs/cache-manager';
import { ClusterCacheLoader, ClusterKeyv } from '@nest-cluster/cache';
import * as core from '@nest-cluster/core';
import { ClusterLockStore } from '@nest-cluster/locks';
import { ClusterSessions } from '@nest-cluster/session';
import { ClusterThrottlerStorage } from '@nest-cluster/throttler';
import { awaitCondition, FEW, HOUR_MS } from './rounds.mjs';
import { PARTS, serveCalls } from './serve-calls.mjs';

const RATE = { limit: 1e6, intervalMs: 1_000, burst: 1e6 };

class Work {
  async echo(value) {
    return value;
  }
  remind() {}
  report() {}
  own() {}
}
for (const [name, decorator] of [
  ['echo', core.LeaderOnly({ forward: true })],
  ['remind', core.OnClusterSchedule('later')],
  ['report', core.OnClusterSchedule('kept', { keepRunsMs: HOUR_MS })],
  ['own', core.OnElectionAcquired('open:*')],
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

const lockStore = new ClusterLockStore(store);
const loader = new ClusterCacheLoader(cache, store);
let other;
let client;
const update = (key, value) => store.update(key, () => value);
const scheduleOf = (name, data, ms = HOUR_MS) => ({ name, at: Date.now() + ms, data });
const isLed = (name) => Boolean(leadership.peekElection(name)?.leader);

/** An earlier build lacks them. */
const OPEN_ELECTIONS = leadership.openElection && {
  open: (key) => leadership.openElection(`open:${key}`),
  close: (key) => leadership.closeElection(`open:${key}`),
  move: (key) => leadership.moveElection(`open:${key}`),
  awaitOwners: (keys) => awaitCondition(() => keys.every((key) => isLed(`open:${key}`))),
};

const calls = {
  set: (key, value) => store.set(key, value),
  setOnAll: (key, value) => store.set(key, value, { ack: 'all' }),
  setIf: (key, value, revision = 'absent') => store.set(key, value, { if: revision }),
  // In a mesh, only a conditional entry has a revision.
  setToRead: update,
  read: (key) => store.read(key),
  update,
  remove: (key) => store.delete(key),
  removeIf: (key, revision) => store.delete(key, { if: revision }),
  clear: () => store.clear(),
  exportAll: () => store.export().toArray(),
  importAll: (chunks) => store.import(() => Readable.from(chunks)),
  lock: (key) => locks.run(key, () => undefined),
  acquire: (key) => locks.acquire(key),
  release: (_, lock) => lock.release(),
  forceRelease: (key, { token }) => locks.forceRelease(key, token),
  async renew(key) {
    await lockStore.acquire(key, 'owner', 10_000);
    await lockStore.renew(key, 'owner', 10_000);
    await lockStore.release(key, 'owner');
  },
  permit: (key) => locks.run(key, () => undefined, { permits: 3 }),
  listLocks: () => locks.listAll(),
  lead(key) {
    const election = leadership.election(key);
    return awaitCondition(() => election.isLeader());
  },
  leave: (key) => leadership.leaveElection(key),
  ...OPEN_ELECTIONS,
  take: (key) => limiter.take(key, RATE),
  tryTake: (key) => limiter.tryTake(key, RATE),
  pauseRate: (key) => limiter.pause(key, HOUR_MS).then(() => limiter.reset(key)),
  request: (_, value) => bus.request(other, 'echo', value),
  ask: (_, value) => bus.ask('echo', value),
  stream: (_, value) => Array.fromAsync(bus.stream(other, 'parts', value, { timeoutMs: 60_000 })),
  forward: (_, value) => work.echo(value),
  sendPattern: (_, value) => firstValueFrom(client.send('echo', value)),
  schedule: (name, data) => crons.schedule('later', scheduleOf(name, data)),
  scheduleMany: (names, data) =>
    crons.scheduleMany(
      'later',
      names.map((name) => scheduleOf(name, data)),
    ),
  getSchedule: (name) => crons.getSchedule('later', name),
  listSchedules: () => crons.listSchedules({ limit: FEW.length }),
  pauseSchedule: (name) => crons.pause('later', name).then(() => crons.resume('later', name)),
  pauseHandler: () => crons.pauseHandler('later').then(() => crons.resumeHandler('later')),
  cancel: (name) => crons.cancel('later', name),
  cancelAll: () => crons.cancelAll('later'),
  runNow: (name) => crons.run('later', name),
  async keepRuns(names) {
    await crons.scheduleMany(
      'kept',
      names.map((name) => scheduleOf(name, undefined, 0)),
    );
    await awaitCondition(async () => (await crons.listSchedules({ handler: 'kept', limit: 1 })).length === 0);
  },
  listRuns: () => crons.listRuns({ limit: FEW.length }),
  deleteRuns: (name) => crons.deleteRuns('kept', name),
  sessions: new ClusterSessions(store),
  cache: (key, value, ms) => cache.set(key, value, ms),
  uncache: (key) => cache.del(key),
  clearCache: () => cache.clear(),
  load: (key, load, ms) => loader.wrap(key, load, ms),
  throttle: (key) => throttler.increment(key, 60_000, 1e6, 60_000, 'default'),
};

const acts = {
  isReady: () =>
    store.ready &&
    cluster.size.current === 3 &&
    leadership.leader !== null &&
    bus.handlersOf('parts').length === 3,
  isLeader: () => leadership.isLeader(),
  /** The start has been measured by now. It leaves out Nest's microservices, which the plain processes do not load. */
  async meet(others) {
    other = others[1].name;
    const { ClusterClient, ClusterServer } = await import('@nest-cluster/microservices');
    client = new ClusterClient(bus, { target: other });
    const server = new ClusterServer(bus);
    server.addHandler('echo', async (data) => data);
    await new Promise((resolve) => server.listen(resolve));
  },
};
serveCalls(calls, acts, { name: cluster.self.name });
