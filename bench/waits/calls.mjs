// The public calls that wait for the network, each with the plain way to do it on PostgreSQL and on Redis.

const UPSERT = ['upsert that notifies', '`SET` with `PUBLISH`'];
const DELETE = ['delete that notifies', '`DEL` with `PUBLISH`'];
const LEASE = ['row with a lease', '`SET NX` and a script'];
const OPEN = ['row that notifies, and a lease', 'key that publishes, and a lease'];
const both = (title) => [title, title];
const LIMITER = both('rate-limiter-flexible');
const QUEUE = ['Graphile Worker', 'BullMQ'];
const SESSIONS = ['connect-pg-simple', 'connect-redis'];
const RUNS = ['table of runs', 'sorted set'];
const CACHE = ['row with an expiry', '@keyv/redis'];

/**
 * By the names under which the processes have them. `hasValue`: it is also measured with a large value. `isBulk`: it works on all keys, so
 * it comes neither in a burst nor often. `isRare`: it comes in no burst. `settleMs`: the work that it leaves behind takes so long.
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
  remove: { what: '`store.delete()`', plain: DELETE },
  removeIf: { what: '`store.delete()` with `if`', plain: [DELETE[0], 'script that publishes'] },
  clear: { what: '`store.clear()` of 100 keys', plain: DELETE, isBulk: true },
  exportAll: { what: '`store.export()` of 100 keys', plain: ['select', '`MGET`'], isBulk: true },
  importAll: { what: '`store.import()` of 100 keys', plain: UPSERT, isBulk: true },
  lock: { what: '`locks.run()`', plain: LEASE },
  acquire: { what: '`locks.acquire()` and `release()`', plain: LEASE },
  forceRelease: { what: '`locks.forceRelease()`', plain: LEASE, isRare: true },
  renew: { what: '`ClusterLockStore`: all three calls', plain: LEASE },
  permit: {
    what: '`locks.run()` with `permits`',
    plain: ['one of three rows with a lease', 'redis-semaphore'],
  },
  listLocks: { what: '`locks.listAll()`', plain: ['select', '`HGETALL`'] },
  leave: { what: '`leaveElection()`', plain: LEASE, isRare: true },
  open: { what: '`openElection()` and `closeElection()`', plain: OPEN },
  move: { what: '`moveElection()`', plain: LEASE, isRare: true },
  take: { what: '`limiter.take()`', plain: LIMITER },
  tryTake: { what: '`limiter.tryTake()`', plain: LIMITER },
  pauseRate: { what: '`limiter.pause()` and `reset()`', plain: LIMITER },
  request: { what: '`bus.request()`', plain: both('HTTP request'), hasValue: true },
  ask: { what: '`bus.ask()`', plain: both('two HTTP requests'), hasValue: true },
  stream: { what: '`bus.stream()` of 10 parts', plain: both('HTTP request'), hasValue: true },
  forward: { what: 'a forwarded call', plain: both('HTTP request'), hasValue: true },
  sendPattern: { what: '`ClusterClient.send()`', plain: both('HTTP request'), hasValue: true },
  schedule: { what: '`crons.schedule()`', plain: QUEUE, hasValue: true },
  scheduleMany: { what: '`crons.scheduleMany()` of 100', plain: QUEUE, isBulk: true },
  getSchedule: { what: '`crons.getSchedule()`', plain: QUEUE, hasValue: true },
  listSchedules: { what: '`crons.listSchedules()` of 10', plain: QUEUE },
  pauseSchedule: { what: '`crons.pause()` and `resume()`', plain: QUEUE },
  pauseHandler: {
    what: '`crons.pauseHandler()` and `resumeHandler()`',
    plain: [UPSERT[0], QUEUE[1]],
    isRare: true,
  },
  cancel: { what: '`crons.cancel()`', plain: QUEUE },
  cancelAll: { what: '`crons.cancelAll()` of 100', plain: QUEUE, isBulk: true },
  runNow: { what: '`crons.run()` and its run', plain: QUEUE, isRare: true, settleMs: 200 },
  listRuns: { what: '`crons.listRuns()` of 10', plain: RUNS, isRare: true },
  deleteRuns: { what: '`crons.deleteRuns()`', plain: RUNS, isRare: true },
  getSession: { what: 'read of a session', plain: SESSIONS, hasValue: true },
  saveSession: { what: 'change of a session', plain: SESSIONS, hasValue: true },
  touchSession: { what: 'read and touch of a session', plain: SESSIONS },
  destroySession: { what: 'end of a session', plain: SESSIONS },
  listSessions: { what: 'list of 100 sessions', plain: ['select', SESSIONS[1]], isBulk: true },
  clearSessions: { what: 'end of 100 sessions', plain: ['delete', SESSIONS[1]], isBulk: true },
  cache: { what: '`cache.set()`', plain: CACHE, hasValue: true },
  uncache: { what: '`cache.del()`', plain: CACHE },
  clearCache: { what: '`cache.clear()` of 100 keys', plain: CACHE, isBulk: true },
  load: { what: 'miss of `ClusterCacheLoader.wrap()`', plain: CACHE, hasValue: true },
  expire: { what: '`cache.set()` and its expiry', plain: CACHE, settleMs: 1_200, isBurstOnly: true },
  throttle: { what: 'count of the throttler', plain: ['rate-limiter-flexible', 'Redis storage'] },
};
