// The plain way to make each call on PostgreSQL.
import 'reflect-metadata';
import { randomUUID } from 'node:crypto';
import { NestFactory } from '@nestjs/core';
import pg from 'pg';
import { fromPeers } from '../peers/install.mjs';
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

await NestFactory.createApplicationContext({ module: class App {} }, { logger: ['error'] });
const pool = new pg.Pool({ connectionString: process.env.BENCH_SERVER, idleTimeoutMillis: 0 });
// Graphile Worker warns of a pool without these listeners.
const fail = (error) => {
  throw error;
};
pool.on('error', fail).on('connect', (client) => client.on('error', fail));
await pool.query(`create table if not exists plain (key text primary key, value text, revision int default 0, expires timestamptz);
  create table if not exists leases (key text primary key, owner text, until timestamptz)`);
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
const { Logger, makeWorkerUtils } = fromPeers('graphile-worker');
const queue = await makeWorkerUtils({ pgPool: pool, logger: new Logger(() => () => undefined) });
const http = await httpCalls();

/** A notification has less than 8,000 bytes. */
const TELL = `returning pg_notify('plain', key || ' ' || left(value, 7000))`;
const UPSERT = `insert into plain values ($1, $2) on conflict (key) do update set value = excluded.value ${TELL}`;
const revisions = new Map();
const set = (key, value) => query(UPSERT, [key, value]);
const cache = (key, value, ms = HOUR_MS) =>
  query(
    `insert into plain values ($1, $2, 0, now() + $3 * interval '1 ms') on conflict (key) do update set value = excluded.value, expires = excluded.expires`,
    [key, value, ms],
  );
const uncache = (key) => query('delete from plain where key = $1', [key]);
async function lock(key) {
  const id = randomUUID();
  await query(
    `insert into leases values ($1, $2, now() + '10s') on conflict (key) do update set owner = excluded.owner, until = excluded.until where leases.until < now()`,
    [key, id],
  );
  await query('delete from leases where key = $1 and owner = $2', [key, id]);
}
const JOBS = 'graphile_worker._private_jobs';
const specOf = (jobKey) => ({ jobKey, runAt: new Date(Date.now() + HOUR_MS) });
const cancelAll = () => query(`delete from ${JOBS}`, []);
const scheduleAll = (keys, payload) =>
  queue.addJobs(keys.map((key) => ({ identifier: 'later', payload: { payload }, ...specOf(key) })));
const scheduleOnly = (keys, payload) => cancelAll().then(() => scheduleAll(keys, payload));
const putOff = (key, ms) =>
  query(`update ${JOBS} set run_at = now() + $2 * interval '1 ms' where key = $1`, [key, ms]);

const calls = {
  ...http.calls,
  set,
  setOnAll: set,
  setIf(key, value) {
    const revision = revisions.get(key) ?? 0;
    revisions.set(key, revision + 1);
    return query(
      `insert into plain values ($1, $2, 1) on conflict (key) do update set value = excluded.value, revision = $3 + 1 where plain.revision = $3 ${TELL}`,
      [key, value, revision],
    );
  },
  read: {
    before: forEach(set),
    run: (key) => query('select value, revision from plain where key = $1', [key]),
  },
  async update(key, value) {
    const client = await pool.connect();
    await client.query('begin');
    await query('select value from plain where key = $1 for update', [key], client);
    await query(UPSERT, [key, value], client);
    await client.query('commit');
    client.release();
  },
  delete: {
    usesUp: true,
    before: forEach(set),
    run: (key) => query(`delete from plain where key = $1 ${TELL}`, [key]),
  },
  clear: {
    before: (_, value) => forEach(set)(BULK, value),
    run: () => query(`delete from plain where key = any ($1) ${TELL}`, [BULK]),
  },
  lock,
  permit: (key) => lock(`${key}-0`),
  listLocks: () => query('select * from leases', []),
  take: (key) => limiter.consume(key),
  pauseRate: (key) => limiter.block(key, 3_600).then(() => limiter.delete(key)),
  schedule: {
    usesUp: true,
    before: cancelAll,
    run: (key, payload) => queue.addJob('later', { payload }, specOf(key)),
  },
  scheduleMany: { before: cancelAll, run: (_, payload) => scheduleAll(BULK, payload) },
  getSchedule: { before: scheduleOnly, run: (key) => query(`select * from ${JOBS} where key = $1`, [key]) },
  listSchedules: {
    before: (_, payload) => scheduleOnly(FEW, payload),
    run: () => query(`select * from ${JOBS} order by key limit ${FEW.length}`, []),
  },
  // A job of Graphile Worker cannot pause, so it is put off and brought back.
  pauseSchedule: {
    before: scheduleOnly,
    run: (key) => putOff(key, 2 * HOUR_MS).then(() => putOff(key, HOUR_MS)),
  },
  cancel: {
    usesUp: true,
    before: scheduleOnly,
    run: (key) => query('select graphile_worker.remove_job($1)', [key]),
  },
  cancelAll: { before: (_, payload) => scheduleOnly(BULK, payload), run: cancelAll },
  ...sessionCalls(new SessionStore({ pool, createTableIfMissing: true, pruneSessionInterval: false })),
  cache: (key, value) => cache(key, value),
  uncache: { usesUp: true, before: forEach(cache), run: uncache },
  expire: {
    usesUp: true,
    // One statement deletes all rows of the round that have expired.
    before: () => void setTimeout(() => query('delete from plain where expires < now()', []), 1_000),
    run: (key, value) => cache(key, value, EXPIRY_MS),
  },
  throttle: (key) => throttler.consume(key),
};
serveCalls(calls, { meet: http.meet }, { port: http.port });
