// The plain way to make each call on Redis. With BENCH_REPLICAS, a write waits for one of two replicas, which makes a majority of three.
import 'reflect-metadata';
import { randomUUID } from 'node:crypto';
import { NestFactory } from '@nestjs/core';
import { CACHE_MANAGER, CacheModule } from '@nestjs/cache-manager';
import { fromPeers } from '../peers/install.mjs';
import { replicaWaitOf } from '../peers/redis.mjs';
import {
  BULK,
  EXPIRY_MS,
  FEW,
  forEach,
  HOUR_MS,
  httpCalls,
  serveCalls,
  sessionCalls,
} from './serve-calls.mjs';

const { Redis } = fromPeers('ioredis');
const { Semaphore } = fromPeers('redis-semaphore');
const { BENCH_SERVER: url, BENCH_REPLICAS: hasReplicas } = process.env;

const client = new Redis(url, { enableAutoPipelining: true });
await new Redis(url).on('message', () => undefined).subscribe('changes');
const TELL = `redis.call('publish', 'changes', KEYS[1] .. ' ' .. (ARGV[1] or ''))`;
const SCRIPTS = {
  store: `redis.call('set', KEYS[1], ARGV[1]) ${TELL}`,
  storeIf: `if (redis.call('hget', KEYS[1], 'r') or '0') ~= ARGV[2] then return 0 end
    redis.call('hset', KEYS[1], 'r', ARGV[2] + 1, 'v', ARGV[1]) ${TELL} return 1`,
  remove: `redis.call('del', KEYS[1]) ${TELL}`,
  unlock: `if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end return 0`,
};
for (const [name, lua] of Object.entries(SCRIPTS)) client.defineCommand(name, { numberOfKeys: 1, lua });

const awaitReplica = hasReplicas ? replicaWaitOf(client) : undefined;
const safely = (sent) => (hasReplicas ? sent.then(awaitReplica) : sent);
/** For a command that is already on its way, so the `WAIT` shares its round trip. */
const piped = (sent) => (hasReplicas ? Promise.all([sent, awaitReplica()]) : sent);

const stores = [new (fromPeers('@keyv/redis').default)(url)];
const root = { module: class App {}, imports: [CacheModule.register({ stores })] };
const cache = (await NestFactory.createApplicationContext(root, { logger: ['error'] })).get(CACHE_MANAGER);
const limiter = new (fromPeers('rate-limiter-flexible').RateLimiterRedis)({
  storeClient: client,
  points: 1e6,
  duration: 1,
});
const throttler = new (fromPeers('@nest-lab/throttler-storage-redis').ThrottlerStorageRedisService)(client);
const queue = new (fromPeers('bullmq').Queue)('later', { connection: client });
const http = await httpCalls();

const revisions = new Map();
const set = (key, value) => piped(client.store(key, value));
const remove = (key) => piped(client.remove(key));
const remember = (key, value) => cache.set(key, value, HOUR_MS);
const jobOf = (jobId, data) => ({ name: 'later', data, opts: { jobId, delay: HOUR_MS } });
const cancelAll = () => safely(queue.drain(true));
const scheduleAll = (names, data) => safely(queue.addBulk(names.map((name) => jobOf(name, data))));
const scheduleOnly = (names, data) => cancelAll().then(() => scheduleAll(names, data));

const calls = {
  ...http.calls,
  set,
  setOnAll: (key, value) => Promise.all([client.store(key, value), hasReplicas && client.wait(2, 0)]),
  setIf(key, value) {
    const revision = revisions.get(key) ?? 0;
    revisions.set(key, revision + 1);
    return piped(client.storeIf(key, value, revision));
  },
  read: { before: forEach(set), run: (key) => client.get(key) },
  update: async (key, value) => piped(client.storeIf(key, value, (await client.hgetall(key)).r ?? 0)),
  delete: { usesUp: true, before: forEach(set), run: remove },
  clear: { before: (_, value) => forEach(set)(BULK, value), run: () => forEach(remove)(BULK) },
  async lock(key) {
    const id = randomUUID();
    await piped(client.set(key, id, 'PX', 10_000, 'NX'));
    await piped(client.unlock(key, id));
  },
  async permit(key) {
    const semaphore = new Semaphore(client, key, 3);
    await safely(semaphore.acquire());
    await safely(semaphore.release());
  },
  listLocks: () => client.hgetall('locks'),
  take: (key) => safely(limiter.consume(key)),
  pauseRate: (key) => safely(limiter.block(key, 3_600)).then(() => safely(limiter.delete(key))),
  schedule: {
    usesUp: true,
    before: cancelAll,
    run: (name, data) => safely(queue.add('later', data, jobOf(name).opts)),
  },
  scheduleMany: { before: cancelAll, run: (_, data) => scheduleAll(BULK, data) },
  getSchedule: { before: scheduleOnly, run: (name) => queue.getJob(name) },
  listSchedules: {
    before: (_, data) => scheduleOnly(FEW, data),
    run: () => queue.getDelayed(0, FEW.length - 1),
  },
  // A job of BullMQ cannot pause, so it is put off and brought back.
  pauseSchedule: {
    before: scheduleOnly,
    async run(name) {
      const job = await queue.getJob(name);
      for (const delay of [2 * HOUR_MS, HOUR_MS]) await safely(job.changeDelay(delay));
    },
  },
  cancel: { usesUp: true, before: scheduleOnly, run: (name) => safely(queue.remove(name)) },
  cancelAll: { before: (_, data) => scheduleOnly(BULK, data), run: cancelAll },
  ...sessionCalls(new (fromPeers('connect-redis').RedisStore)({ client }), awaitReplica),
  cache: remember,
  uncache: { usesUp: true, before: forEach(remember), run: (key) => cache.del(key) },
  expire: { usesUp: true, run: (key, value) => cache.set(key, value, EXPIRY_MS) },
  throttle: (key) => safely(throttler.increment(key, 60_000, 1e6, 60_000, 'default')),
};
serveCalls(calls, { meet: http.meet }, { port: http.port });
