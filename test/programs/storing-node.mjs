// A node that stores a sample of each format, or reads such a sample. It is controlled like store-node.mjs.
// RELEASE names the release whose formats the sample has. With WRITES, that release runs this file, and leaves its work unfinished.
import 'reflect-metadata';
import { createReadStream, createWriteStream } from 'node:fs';
import { pipeline } from 'node:stream/promises';
import { setTimeout as pause } from 'node:timers/promises';
import { promisify } from 'node:util';
import { NestFactory } from '@nestjs/core';
import { Cron, ScheduleModule } from '@nestjs/schedule';
import * as nc from '@nest-cluster/core';
import { context, ROOT_CONTEXT, trace } from '@opentelemetry/api';

const { RELEASE, WRITES, CLUSTER_ENGINE, CLUSTER_SCHEDULES } = process.env;
const since = (release) => RELEASE >= release;
const isIndexed = CLUSTER_SCHEDULES === 'indexed';
/** Nothing but the rate limit expires before this date. */
const FAR = Date.UTC(2200, 0);
const VALUES = { text: 'żółw', number: -1.5, date: new Date(86_400_000), nested: { list: [1, null, true] } };
const YEAR_MS = 365 * 86_400_000;
/** One call takes the turns of ten years, which is the most that it can. */
const RATE = { limit: 1, intervalMs: YEAR_MS, burst: 10, cost: 10 };
const forever = () => new Promise(() => undefined);

/** The ids of the traces that spans have linked to. */
const links = new Set();
const traceId = (WRITES ? 'a' : 'b').repeat(32);
const span = trace.wrapSpanContext({ traceId, spanId: 'c'.repeat(16), traceFlags: 1 });
function startSpan(_name, options) {
  for (const link of options?.links ?? []) links.add(link.context.traceId);
  return span;
}
if (since('0.6.0')) {
  const startActiveSpan = (name, ...rest) => rest.at(-1)(startSpan(name, rest[0]));
  trace.setGlobalTracerProvider({ getTracer: () => ({ startSpan, startActiveSpan }) });
  // All code runs in the one span.
  context.setGlobalContextManager({
    active: () => trace.setSpan(ROOT_CONTEXT, span),
    with: (_, work) => work(),
  });
}

/** The attempt of the last run of each schedule, by its handler and its name. */
const runs = {};
class Work {}
function declare(name, work, ...decorators) {
  const descriptor = { value: work, writable: true, configurable: true };
  for (const decorate of decorators) Object.assign(descriptor, decorate(Work.prototype, name, descriptor));
  Object.defineProperty(Work.prototype, name, descriptor);
}
function declareHandler(handler, options, work, ...decorators) {
  const run = async (tick) => {
    if (tick.data !== 'quick') (runs[handler] ??= {})[tick.name] = tick.attempt;
    if (WRITES) await work?.(tick);
  };
  declare(handler, run, ...decorators, nc.OnClusterSchedule(handler, options));
}
const fail = () => Promise.reject(new Error('no paper'));
const longName = 'long'.padEnd(508, 'g');
if (since('0.1.0c')) {
  declare('yearly', fail, nc.ClusterCron('0 0 1 1 *', { name: 'yearly', attempts: 1 }));
  declareHandler('remind', {});
}
if (since('0.3.0')) {
  declare('long', () => undefined, nc.ClusterCron('0 0 1 1 *', { name: longName }));
  declareHandler('paused', {});
}
// A node reserves schedules only after it has ended some quickly.
if (since('0.4.0'))
  declareHandler('spread', { runOn: 'any', concurrency: 2 }, ({ data }) =>
    data === 'quick' ? pause(10) : forever(),
  );
if (since('0.5.0')) {
  declareHandler('kept', { keepRunsMs: 200 * YEAR_MS, attempts: 1 }, ({ data }) => data && fail());
  declareHandler(
    'gated',
    {},
    undefined,
    nc.WithRateLimit(() => 'smtp', { limit: 10, intervalMs: 1_000 }),
  );
}
if (since('0.6.0')) {
  declareHandler('later', {}, () => Promise.reject(new nc.PostponeError(new Date(FAR))));
  const keys = { concurrency: 10, concurrencyKey: () => 'tenant', concurrencyPerKey: WRITES ? 1 : 10 };
  if (isIndexed) declareHandler('keyed', keys, forever);
}

if (since('0.9.0')) declare('zone', () => undefined, nc.LeaderOnly(), Cron('0 0 1 1 *', { name: 'zone' }));

// The leader looks for elections without a candidate every five minutes.
const { setTimeout: startTimer } = globalThis;
if (WRITES && since('0.9.0'))
  globalThis.setTimeout = (act, ms, ...args) => startTimer(act, ms === 300_000 ? 2_000 : ms, ...args);

/** The greatest token of the forgotten elections, as a candidate has last read it. */
let tokenFloor = 0;
if (since('0.9.0')) {
  const { prototype } = (await import('@nest-cluster/core/internal')).NamedLeases;
  const { readFloor } = prototype;
  prototype.readFloor = async function (...args) {
    const state = await readFloor.apply(this, args);
    tokenFloor = state.lease?.token ?? 0;
    return state;
  };
}

/** The eras of each version of a history that this node has seen, and whether they have caused a doubt. */
const eras = [];
if (!WRITES) {
  const { prototype } = (await import('@nest-cluster/core/internal')).RunCatalog;
  const { learn } = prototype;
  prototype.learn = function (...args) {
    learn.apply(this, args);
    for (const { era, doubtedBefore } of this.list()) eras.push({ era, isDoubted: doubtedBefore > 0 });
  };
}

const root = {
  module: class App {},
  imports: [nc.ClusterModule.forRoot(), ScheduleModule.forRoot()],
  providers: [Work],
};
const app = await NestFactory.createApplicationContext(root, { logger: WRITES ? false : ['error'] });
process.once('disconnect', () => process.exit(0));
const [cluster, store, leadership, locks, crons] = [
  nc.Cluster,
  nc.ClusterStore,
  nc.ClusterLeadership,
  nc.ClusterLocks,
  nc.ClusterCrons,
].map((type) => app.get(type));
const sessions = since('0.2.0') && new (await import('@nest-cluster/session')).ClusterSessions(store);
const askSessions = (call, ...args) => promisify(sessions[call]).apply(sessions, args);
const takeTurn = () => app.get(nc.ClusterRateLimiter).tryTake('api', RATE);

async function until(holds) {
  while (!(await holds())) await pause(20);
}

function scheduleSoon(handler, length, at = Date.now(), data = '') {
  return Promise.all(
    Array.from({ length }, (_, index) => crons.schedule(handler, { name: data + index, at, data })),
  );
}

/** Stores what an export has, too. */
async function storeData() {
  for (const [key, value] of Object.entries({ ...VALUES, deleted: 1 })) await store.set(key, value);
  await store.delete('deleted');
  await store.set('expiring', 1, { ttl: FAR - Date.now() });
  await store.update('decided', () => 7);
  if (!since('0.1.0c')) return;
  await crons.run('yearly');
  await until(() => crons.list().find(({ name }) => name === 'yearly').last);
  await crons.pause('yearly');
  await crons.schedule('remind', { name: 'once', at: FAR, data: { seat: 7 } });
  await crons.schedule('remind', { name: 'cron', cron: '0 0 1 1 *', timeZone: 'Europe/Warsaw' });
  if (since('0.9.0')) {
    await crons.run('zone');
    await until(() => crons.list().find(({ name }) => name === 'zone').last);
    await crons.pause('zone');
  }
  if (!since('0.3.0')) return;
  await crons.pause(longName);
  await crons.pauseHandler('paused');
  await crons.schedule('remind', { name: 'every', every: 90_000, startAt: FAR, endAt: FAR + 900_000 });
  if (since('0.7.0') && isIndexed)
    await crons.schedule('remind', { name: 'large', at: FAR, data: 'x'.repeat(100_000) });
}

/** Resolves with the token of a term in the election with this name, which this node then leaves. */
async function leadOnce(name) {
  const election = leadership.election(name);
  await until(() => election.isLeader());
  const { token } = election;
  await leadership.leaveElection(name);
  return token;
}

/** Stores the state of a running cluster. */
async function storeState() {
  await store.set('leaderToken', leadership.token);
  if (since('0.9.0') && CLUSTER_ENGINE) {
    const token = await leadOnce('tenant');
    await store.set('forgottenToken', token);
    for (let attempt = 0; tokenFloor < token; attempt++) await leadOnce(`later-${attempt}`);
  }
  if (!since('0.2.0')) return;
  await store.set('lockToken', (await locks.acquire('held', { ttlMs: 3_000, waitMs: 60_000 })).token);
  await askSessions('set', 'ada', { cookie: { expires: new Date(FAR) }, user: 'ada' });
  await takeTurn();
  if (!since('0.4.0')) return;
  if (since('0.5.0')) {
    await crons.schedule('kept', { name: 'done', at: Date.now() });
    await crons.schedule('kept', { name: 'failed', at: Date.now(), data: true });
    await until(async () => (await crons.listRuns({ handler: 'kept' })).runs.length === 2);
    // The run would have to wait for longer than it may. With a key of its own, it is postponed at once.
    await app.get(nc.ClusterRateLimiter).pause('smtp', 60_000);
    await scheduleSoon('gated', 1);
  }
  if (since('0.6.0')) await scheduleSoon('later', 1);
  if (since('0.6.0') && isIndexed) await scheduleSoon('keyed', 300);
  const at = Date.now() + 2_000;
  await Promise.all([scheduleSoon('spread', 40, at, 'quick'), scheduleSoon('spread', 20, at + 1)]);
}

/** An import reads its file twice. The second reading never ends here. */
function beginImport(file) {
  let readings = 0;
  const stall = async function* () {
    yield await forever();
  };
  void store.import(() => (readings++ === 0 ? createReadStream(file) : stall()));
  return until(() => cluster.warnings.some(({ code }) => code === 'CLUSTER_IMPORT_UNFINISHED'));
}

const acts = {
  state: () => ({ state: cluster.state, ready: store.ready }),
  async write(file) {
    await until(() => leadership.token > 0);
    await storeData();
    if (since('0.1.0c')) await pipeline(store.export(), createWriteStream(file));
    await storeState();
    if (since('0.4.0')) await beginImport(file);
  },
  importFrom: (file) => store.import(() => createReadStream(file)),
  store: (call, ...args) => store[call](...args),
  crons: (call, ...args) => crons[call](...args),
  sessions: askSessions,
  takeTurn,
  takeLock: () => locks.run('held', ({ token }) => token, { waitMs: 60_000 }),
  leaderToken: () => leadership.token,
  members: () => cluster.nodes.filter(({ up }) => up).map(({ name }) => name),
  warnings: () => cluster.warnings.map(({ code }) => code),
  runs: () => runs,
  leadOnce,
  tokenFloor: () => tokenFloor,
  eras: () => eras,
  links: () => [...links],
};

process.on('message', async ({ id, act, args }) => {
  try {
    process.send({ id, result: (await acts[act](...args)) ?? null });
  } catch (error) {
    process.send({ id, error: { code: error.code, message: error.message } });
  }
});
