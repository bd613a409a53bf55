// How a round of each call is prepared. It is the same for all systems, which only bring their own way to make each call.
import { until } from '../processes.mjs';

export const HOUR_MS = 3_600_000;
export const BULK = Array.from({ length: 100 }, (_, at) => `bulk-${at}`);
export const FEW = BULK.slice(0, 10);
const EXPIRY_MS = 100;

/** A `before` or an `after` that makes this call for each key. */
export const forEach = (call) => (keys, value) => Promise.all(keys.map((key) => call(key, value)));

/** Resolves when the check holds. Its requests belong to no measurement. */
export const awaitCondition = (holds) => until(holds, undefined, 20);

/**
 * Returns a round for each name in calls.mjs. A round is `run(key, value)`, or an object with it. `before(keys, value)` prepares each round,
 * and `after(keys)` follows the last one. Neither is measured. With `usesUp`, each call of a round has a key of its own.
 */
export function planRounds(calls) {
  return {
    ...calls,
    ...planStore(calls),
    ...planLocks(calls),
    ...planSchedules(calls),
    ...planSessions(calls),
    ...planCache(calls),
  };
}

function planStore({ set, setIf, setToRead = set, read, remove, removeIf, clear, exportAll, importAll }) {
  const revisions = new Map();
  const setNext = async (key, value) => revisions.set(key, await setIf(key, value, revisions.get(key)));
  const setOnlyBulk = (_, value) => clear().then(() => forEach(set)(BULK, value));
  let exported;
  return {
    setIf: setNext,
    read: { before: forEach(setToRead), run: read },
    remove: { usesUp: true, before: forEach(set), run: (key) => remove(key) },
    removeIf: {
      usesUp: true,
      before: forEach(setNext),
      run: (key) => removeIf(key, revisions.get(key)).then(() => revisions.delete(key)),
    },
    clear: { before: setOnlyBulk, run: clear },
    exportAll: { before: setOnlyBulk, run: exportAll },
    importAll: {
      async before(keys, value) {
        exported ??= await setOnlyBulk(keys, value).then(exportAll);
        await clear();
      },
      run: () => importAll(exported),
    },
  };
}

/** `acquire`, `lead` and `open` resolve with what their counterparts need. */
function planLocks({ acquire, release, forceRelease, lead, leave, open, close, move, awaitOwners }) {
  const held = new Map();
  const holdAll = (take) => forEach(async (key) => held.set(key, await take(key)));
  const withHeld = (call) => (key) => call(key, held.get(key));
  return {
    acquire: async (key) => release(key, await acquire(key)),
    forceRelease: { usesUp: true, before: holdAll(acquire), run: withHeld(forceRelease) },
    leave: { usesUp: true, before: holdAll(lead), run: withHeld(leave) },
    open: open && (async (key) => close(key, await open(key))),
    move: move && {
      usesUp: true,
      before: async (keys) => {
        if (!held.has(keys[0])) await holdAll(open)(keys);
        await awaitOwners?.(keys);
      },
      run: withHeld(move),
      after: forEach(withHeld(close)),
    },
  };
}

function planSchedules(calls) {
  const { schedule, scheduleMany, cancelAll, startWorker, keepRuns } = calls;
  const scheduleOnly = (names, data) => cancelAll().then(() => scheduleMany(names, data));
  const ofEach = (run, usesUp) => ({ usesUp, before: scheduleOnly, run, after: cancelAll });
  let stopWorker;
  return {
    schedule: { ...ofEach(schedule, true), before: cancelAll },
    scheduleMany: { ...ofEach((_, data) => scheduleMany(BULK, data)), before: cancelAll },
    getSchedule: ofEach(calls.getSchedule),
    listSchedules: { ...ofEach(calls.listSchedules), before: (_, data) => scheduleOnly(FEW, data) },
    pauseSchedule: ofEach(calls.pauseSchedule),
    cancel: ofEach(calls.cancel, true),
    cancelAll: { before: (_, data) => scheduleOnly(BULK, data), run: cancelAll },
    runNow: {
      usesUp: true,
      async before(names, data) {
        stopWorker ??= await startWorker?.();
        await scheduleOnly(names, data);
      },
      run: calls.runNow,
      async after() {
        await stopWorker?.();
        stopWorker = undefined;
      },
    },
    listRuns: { before: () => keepRuns(FEW), run: calls.listRuns },
    deleteRuns: { usesUp: true, before: keepRuns, run: calls.deleteRuns },
  };
}

/** `afterWrite` resolves when a write is as safe as ours. A store without `all()` and `clear()` needs `listSessions` and `clearSessions`. */
function planSessions({
  sessions,
  afterWrite = async () => undefined,
  listSessions,
  clearSessions,
  clear: forgetLogouts,
}) {
  const [get, set, touch, destroy, all, clear] = ['get', 'set', 'touch', 'destroy', 'all', 'clear'].map(
    (name) =>
      (...args) =>
        new Promise((resolve, reject) =>
          sessions[name](...args, (error, result) => (error ? reject(error) : resolve(result))),
        ),
  );
  const open = async (sessionID) => {
    const stored = await get(sessionID);
    return stored
      ? sessions.createSession({ sessionID }, stored).touch()
      : { cookie: { originalMaxAge: HOUR_MS } };
  };
  const save = async (id, value) => set(id, Object.assign(await open(id), { value })).then(afterWrite);
  const endAll = () => (clearSessions ?? clear)().then(afterWrite);
  // An id that has ended stays so for a while.
  let round = 0;
  const saveNew = (ids, value) => (round++, forEach((id) => save(`${id}-${round}`, value))(ids));
  // The first read makes connect-pg-simple create its table. Our store keeps a logout for minutes, so each round would list those of all earlier ones.
  const saveOnlyBulk = (_, value) =>
    get('none')
      .then(endAll)
      .then(forgetLogouts)
      .then(() => saveNew(BULK, value));
  return {
    getSession: { before: forEach(save), run: (id) => get(id) },
    saveSession: { before: forEach(save), run: save },
    touchSession: { before: forEach(save), run: async (id) => touch(id, await open(id)) },
    destroySession: {
      usesUp: true,
      before: saveNew,
      run: (id) => destroy(`${id}-${round}`).then(afterWrite),
    },
    listSessions: { before: saveOnlyBulk, run: () => (listSessions ?? all)() },
    clearSessions: { before: saveOnlyBulk, run: endAll },
  };
}

/** `sweepCache` makes a system without expiries delete what the next round leaves. */
function planCache({ cache, uncache, clearCache, load, sweepCache }) {
  const remember = (key, value) => cache(key, value, HOUR_MS);
  return {
    cache: remember,
    uncache: { usesUp: true, before: forEach(remember), run: uncache },
    clearCache: {
      before: (_, value) => clearCache().then(() => forEach(remember)(BULK, value)),
      run: clearCache,
    },
    load: { usesUp: true, before: forEach(uncache), run: (key, value) => load(key, () => value, HOUR_MS) },
    expire: { usesUp: true, before: sweepCache, run: (key, value) => cache(key, value, EXPIRY_MS) },
  };
}
