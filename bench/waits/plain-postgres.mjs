// The plain way to make each call on PostgreSQL.
import 'reflect-metadata';
import { randomUUID } from 'node:crypto';
import { NestFactory } from '@nestjs/core';
import pg from 'pg';
import { fromPeers } from '../peers/install.mjs';
import { BULK, FEW, forEach, HOUR_MS } from './rounds.mjs';
import { servePlainCalls } from './serve-calls.mjs';

await NestFactory.createApplicationContext({ module: class App {} }, { logger: ['error'] });
const pool = new pg.Pool({ connectionString: process.env.BENCH_SERVER, idleTimeoutMillis: 0 });
// Graphile Worker warns of a pool without these listeners.
const fail = (error) => {
  throw error;
};
pool.on('error', fail).on('connect', (client) => client.on('error', fail));
await pool.query(`create table if not exists plain (key text primary key, value text, revision int default 0, expires timestamptz);
  create table if not exists leases (key text primary key, owner text, until timestamptz);
  create table if not exists runs (name text, ended timestamptz, result text);
  create index if not exists runs_name on runs (name);
  create index if not exists runs_ended on runs (ended)`);
await (await pool.connect()).query('listen plain');

const names = new Map();
/** Each statement keeps its plan. */
const query = (text, values, client = pool) =>
  client.query({ name: names.getOrInsert(text, `plain${names.size}`), text, values });

const { RateLimiterPostgres } = fromPeers('rate-limiter-flexible');
const openLimiter = (duration) =>
  new Promise((resolve) => {
    const options = { storeClient: pool, points: 1e6, duration, clearExpiredByTimeout: false };
    const opened = new RateLimiterPostgres(options, () => resolve(opened));
  });
const [limiter, throttler] = [await openLimiter(1), await openLimiter(60)];
const SessionStore = fromPeers('connect-pg-simple')(fromPeers('express-session'));
const { Logger, makeWorkerUtils, run } = fromPeers('graphile-worker');
const ofQueue = { pgPool: pool, logger: new Logger(() => () => undefined) };
const queue = await makeWorkerUtils(ofQueue);

/** A notification has less than 8,000 bytes. */
const TELL = `returning pg_notify('plain', key || ' ' || left(value, 7000))`;
const UPSERT = `insert into plain values ($1, $2) on conflict (key) do update set value = excluded.value ${TELL}`;
const set = (key, value) => query(UPSERT, [key, value]);
const read = (key) => query('select value, revision from plain where key = $1', [key]);
const cache = (key, value, ms) =>
  query(
    `insert into plain values ($1, $2, 0, now() + $3 * interval '1 ms') on conflict (key) do update set value = excluded.value, expires = excluded.expires`,
    [key, value, ms],
  );
async function acquire(key, id = randomUUID()) {
  await query(
    `insert into leases values ($1, $2, now() + '10s') on conflict (key) do update set owner = excluded.owner, until = excluded.until where leases.until < now()`,
    [key, id],
  );
  return id;
}
const release = (key, id) => query('delete from leases where key = $1 and owner = $2', [key, id]);
const JOBS = 'graphile_worker._private_jobs';
const specOf = (jobKey) => ({ jobKey, runAt: new Date(Date.now() + HOUR_MS) });
const putOff = (key, ms) =>
  query(`update ${JOBS} set run_at = now() + $2 * interval '1 ms' where key = $1`, [key, ms]);

await servePlainCalls({
  set,
  setOnAll: set,
  async setIf(key, value, revision = 0) {
    await query(
      `insert into plain values ($1, $2, 1) on conflict (key) do update set value = excluded.value, revision = $3 + 1 where plain.revision = $3 ${TELL}`,
      [key, value, revision],
    );
    return revision + 1;
  },
  read,
  async update(key, value) {
    const client = await pool.connect();
    await client.query('begin');
    await query('select value from plain where key = $1 for update', [key], client);
    await query(UPSERT, [key, value], client);
    await client.query('commit');
    client.release();
  },
  remove: (key) => query(`delete from plain where key = $1 ${TELL}`, [key]),
  removeIf: (key, revision) =>
    query(`delete from plain where key = $1 and revision = $2 ${TELL}`, [key, revision]),
  clear: () => query(`delete from plain where key = any ($1) ${TELL}`, [BULK]),
  exportAll: async () =>
    JSON.stringify((await query('select key, value from plain where key = any ($1)', [BULK])).rows),
  importAll: (text) =>
    query(
      `insert into plain select * from json_to_recordset($1) as given (key text, value text) on conflict do nothing ${TELL}`,
      [text],
    ),
  acquire,
  extend: (key, id) =>
    query(`update leases set until = now() + '10s' where key = $1 and owner = $2`, [key, id]),
  release,
  permit: async (key) => release(`${key}-0`, await acquire(`${key}-0`)),
  listLocks: () => query('select * from leases', []),
  take: (key) => limiter.consume(key),
  pauseRate: (key) => limiter.block(key, 3_600).then(() => limiter.delete(key)),
  schedule: (key, payload) => queue.addJob('later', { payload }, specOf(key)),
  scheduleMany: (keys, payload) =>
    queue.addJobs(keys.map((key) => ({ identifier: 'later', payload: { payload }, ...specOf(key) }))),
  getSchedule: (key) => query(`select * from ${JOBS} where key = $1`, [key]),
  listSchedules: () => query(`select * from ${JOBS} order by key limit ${FEW.length}`, []),
  // A job of Graphile Worker cannot pause, so it is put off and brought back.
  pauseSchedule: (key) => putOff(key, 2 * HOUR_MS).then(() => putOff(key, HOUR_MS)),
  pauseHandler: () => set('paused', 'yes').then(() => set('paused', 'no')),
  cancel: (key) => query('select graphile_worker.remove_job($1)', [key]),
  cancelAll: () => query(`delete from ${JOBS}`, []),
  async startWorker() {
    const runner = await run({
      ...ofQueue,
      concurrency: 8,
      noHandleSignals: true,
      taskList: { later: () => undefined },
    });
    return () => runner.stop();
  },
  runNow: (jobKey, payload) => queue.addJob('later', { payload }, { jobKey }),
  keepRuns: forEach((name) => query(`insert into runs values ($1, now(), 'done')`, [name])),
  listRuns: () => query(`select * from runs order by ended desc limit ${FEW.length}`, []),
  deleteRuns: (name) => query('delete from runs where name = $1', [name]),
  sessions: new SessionStore({ pool, createTableIfMissing: true, pruneSessionInterval: false }),
  listSessions: () => query('select sid, sess from session where expire > now()', []),
  clearSessions: () => query('delete from session', []),
  cache,
  uncache: (key) => query('delete from plain where key = $1', [key]),
  clearCache: () => query('delete from plain where expires is not null', []),
  load: async (key, load, ms) => (await read(key)).rows[0] ?? cache(key, load(), ms),
  // One statement deletes all rows of the round that have expired.
  sweepCache: () => void setTimeout(() => query('delete from plain where expires < now()', []), 1_000),
  throttle: (key) => throttler.consume(key),
});
