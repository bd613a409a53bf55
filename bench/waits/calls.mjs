// The public calls that wait for the network, each with the plain way to do it on PostgreSQL and on Redis.

const UPSERT = ['upsert that notifies', '`SET` with `PUBLISH`'];
const DELETE = ['delete that notifies', '`DEL` with `PUBLISH`'];
const LEASE = ['row with a lease', '`SET NX` and a script'];
const both = (title) => [title, title];
const LIMITER = both('rate-limiter-flexible');
const QUEUE = ['Graphile Worker', 'BullMQ'];
const SESSIONS = ['connect-pg-simple', 'connect-redis'];
const CACHE = ['row with an expiry', '@keyv/redis'];

/**
 * By the names under which the processes have them. `hasValue`: it is also measured with a large value. `isBulk`: it works on all keys, so
 * it comes neither in a burst nor often. `settleMs`: the work that it leaves behind takes so long.
 */
export const CALLS = {
  set: { what: '`store.set()`', plain: UPSERT, hasValue: true },
  setOnAll: { what: "`store.set()` with `ack: 'all'`", plain: UPSERT, hasValue: true },
  setIf: {
    what: '`store.set()` with `if`',
    plain: ['update that notifies', 'script that publishes'],
    hasValue: true,
  },
  read: { what: '`store.read()`', plain: ['select', '`GET`'], hasValue: true },
  update: { what: '`store.update()`', plain: ['`select for update`', '`GET` and a script'], hasValue: true },
  delete: { what: '`store.delete()`', plain: DELETE },
  clear: { what: '`store.clear()` of 100 keys', plain: DELETE, isBulk: true },
  lock: { what: '`locks.run()`', plain: LEASE },
  permit: {
    what: '`locks.run()` with `permits`',
    plain: ['one of three rows with a lease', 'redis-semaphore'],
  },
  listLocks: { what: '`locks.listAll()`', plain: ['select', '`HGETALL`'] },
  take: { what: '`limiter.take()`', plain: LIMITER },
  pauseRate: { what: '`limiter.pause()` and `reset()`', plain: LIMITER },
  request: { what: '`bus.request()`', plain: both('HTTP request'), hasValue: true },
  ask: { what: '`bus.ask()`', plain: both('two HTTP requests'), hasValue: true },
  stream: { what: '`bus.stream()` of 10 parts', plain: both('HTTP request'), hasValue: true },
  forward: { what: 'a forwarded call', plain: both('HTTP request'), hasValue: true },
  schedule: { what: '`crons.schedule()`', plain: QUEUE, hasValue: true },
  scheduleMany: { what: '`crons.scheduleMany()` of 100', plain: QUEUE, isBulk: true },
  getSchedule: { what: '`crons.getSchedule()`', plain: QUEUE, hasValue: true },
  listSchedules: { what: '`crons.listSchedules()` of 10', plain: QUEUE },
  pauseSchedule: { what: '`crons.pause()` and `resume()`', plain: QUEUE },
  cancel: { what: '`crons.cancel()`', plain: QUEUE },
  cancelAll: { what: '`crons.cancelAll()` of 100', plain: QUEUE, isBulk: true },
  getSession: { what: 'read of a session', plain: SESSIONS, hasValue: true },
  saveSession: { what: 'change of a session', plain: SESSIONS, hasValue: true },
  destroySession: { what: 'end of a session', plain: SESSIONS },
  cache: { what: '`cache.set()`', plain: CACHE, hasValue: true },
  uncache: { what: '`cache.del()`', plain: CACHE },
  expire: { what: '`cache.set()` and its expiry', plain: CACHE, settleMs: 1_200, isBurstOnly: true },
  throttle: { what: 'count of the throttler', plain: ['rate-limiter-flexible', 'Redis storage'] },
};
