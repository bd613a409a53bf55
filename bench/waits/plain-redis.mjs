// The plain way to make each call on Redis. With BENCH_REPLICAS, a write waits for one of two replicas, which makes a majority of three.
import 'reflect-metadata';
import { randomUUID } from 'node:crypto';
import { NestFactory } from '@nestjs/core';
import { CACHE_MANAGER, CacheModule } from '@nestjs/cache-manager';
import { fromPeers } from '../peers/install.mjs';
import { replicaWaitOf } from '../peers/redis.mjs';
import { BULK, FEW, forEach, HOUR_MS } from './rounds.mjs';
import { servePlainCalls } from './serve-calls.mjs';

const { Redis } = fromPeers('ioredis');
const { Queue, Worker } = fromPeers('bullmq');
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
  removeIf: `if redis.call('hget', KEYS[1], 'r') ~= ARGV[2] then return 0 end redis.call('del', KEYS[1]) ${TELL} return 1`,
  extend: `if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('pexpire', KEYS[1], 10000) end return 0`,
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
const queue = new Queue('later', { connection: client });

const set = (key, value) => piped(client.store(key, value));
const remove = (key) => piped(client.remove(key));
const jobOf = (jobId, data) => ({
  name: 'later',
  data,
  opts: { jobId, delay: HOUR_MS, removeOnComplete: true },
});

await servePlainCalls({
  set,
  setOnAll: (key, value) => Promise.all([client.store(key, value), hasReplicas && client.wait(2, 0)]),
  setIf: (key, value, revision = 0) => piped(client.storeIf(key, value, revision)).then(() => revision + 1),
  read: (key) => client.get(key),
  update: async (key, value) => piped(client.storeIf(key, value, (await client.hgetall(key)).r ?? 0)),
  remove,
  removeIf: (key, revision) => piped(client.removeIf(key, '', revision)),
  clear: () => forEach(remove)(BULK),
  exportAll: async () => JSON.stringify(await client.mget(BULK)),
  importAll: (text) => Promise.all(JSON.parse(text).map((value, at) => set(BULK[at], value))),
  acquire: (key, id = randomUUID()) => piped(client.set(key, id, 'PX', 10_000, 'NX')).then(() => id),
  extend: (key, id) => piped(client.extend(key, id)),
  release: (key, id) => piped(client.unlock(key, id)),
  async permit(key) {
    const semaphore = new Semaphore(client, key, 3);
    await safely(semaphore.acquire());
    await safely(semaphore.release());
  },
  listLocks: () => client.hgetall('locks'),
  take: (key) => safely(limiter.consume(key)),
  pauseRate: (key) => safely(limiter.block(key, 3_600)).then(() => safely(limiter.delete(key))),
  schedule: (name, data) => safely(queue.add('later', data, jobOf(name).opts)),
  scheduleMany: (names, data) => safely(queue.addBulk(names.map((name) => jobOf(name, data)))),
  getSchedule: (name) => queue.getJob(name),
  listSchedules: () => queue.getDelayed(0, FEW.length - 1),
  // A job of BullMQ cannot pause, so it is put off and brought back.
  async pauseSchedule(name) {
    const job = await queue.getJob(name);
    for (const delay of [2 * HOUR_MS, HOUR_MS]) await safely(job.changeDelay(delay));
  },
  pauseHandler: () => safely(queue.pause()).then(() => safely(queue.resume())),
  cancel: (name) => safely(queue.remove(name)),
  cancelAll: () => safely(queue.drain(true)),
  startWorker() {
    const connection = new Redis(url, { maxRetriesPerRequest: null });
    const worker = new Worker('later', async () => undefined, { connection, concurrency: 8 });
    return () => worker.close().then(() => connection.disconnect());
  },
  runNow: async (name) => safely((await queue.getJob(name)).promote()),
  keepRuns: forEach((name) => client.zadd('runs', Date.now(), name)),
  listRuns: () => client.zrevrange('runs', 0, FEW.length - 1, 'WITHSCORES'),
  deleteRuns: (name) => piped(client.zrem('runs', name)),
  sessions: new (fromPeers('connect-redis').RedisStore)({ client }),
  afterWrite: awaitReplica,
  cache: (key, value, ms) => cache.set(key, value, ms),
  uncache: (key) => cache.del(key),
  clearCache: () => cache.clear(),
  load: (key, load, ms) => cache.wrap(key, load, ms),
  throttle: (key) => safely(throttler.increment(key, 60_000, 1e6, 60_000, 'default')),
});
