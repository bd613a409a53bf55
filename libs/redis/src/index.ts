// A whole cluster on Redis, or only its discovery, leader election or store.
export type { RedisClient } from './host/clients.js';
export { redisEngine } from './redis-engine.js';
export { redisLease } from './redis-lease.js';
export { redis } from './redis.strategy.js';
export { redisStore } from './store/redis-store.js';
export type { RedisLeaseOptions, RedisOptions } from './settings.js';
