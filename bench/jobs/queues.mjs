// What a run, a lone schedule and a schedule in bulk cost on PostgreSQL, beside the queues that use it. The systems alternate in rounds.
import { setTimeout as pause } from 'node:timers/promises';
import { median, micros, ms } from '../figures.mjs';
import { askAll, until } from '../processes.mjs';
import { systemMicros } from '../processor-time.mjs';
import { startProfiles } from '../profile.mjs';
import { ratioOf, spreadTextOf } from '../turns.mjs';
import { LATENCY_MS, withSystems } from './main.mjs';

const OURS = { title: 'PostgreSQL engine', system: 'cluster' };
const GRAPHILE = { title: 'Graphile Worker', system: 'graphile' };
const BATCHING = { title: 'Graphile Worker, batching', system: 'graphile', env: { BENCH_BATCHES: '1' } };
const BULLMQ = { title: 'BullMQ on PostgreSQL', system: 'bullmq' };
export const ENV = { BENCH_RUN_ON: 'any', BENCH_CONCURRENCY: '5', BENCH_WAIT_MS: '20' };
const BACKLOG = { warm: 6_000, measured: 2_000 };
const LONE = { warm: { count: 250, everyMs: 40 }, measured: { count: 40, everyMs: 100 } };
const DELAY_LOAD = { count: 15, everyMs: 200 };
const DELAYS = [
  {
    shape: { size: 3, workers: 2 },
    delays: [
      { what: 'a commit in an API process', openMs: 0, atMost: 3 },
      { what: 'a commit up to 100 ms after the call', openMs: 50 },
      { what: 'a call without a transaction', atMost: 2 },
    ],
  },
  { shape: { size: 1 }, delays: [{ what: 'a commit on a single node', openMs: 0, atMost: 3 }] },
];
const BULK = 100_000;
/** Questions to the nodes cost processor time, so they are rare. */
const POLL_MS = 250;

export function benchRuns(options, row) {
  return compare([OURS, GRAPHILE, BATCHING, BULLMQ], { size: 2 }, options, row, {
    warm: (system) => runBacklog(system, BACKLOG.warm),
    measure: (system) => runBacklog(system, BACKLOG.measured),
    describe: (usual) => ({
      "the server's part": micros(usual('server')),
      'runs a second': usual('rate').toFixed(0),
    }),
  });
}

export async function benchLone(options, row) {
  for (const workers of [3, 10]) {
    const all = [OURS, GRAPHILE, BULLMQ].map((each) => ({
      ...each,
      title: `${each.title}, ${workers} replicas`,
    }));
    await compare(all, { size: workers + 1, workers }, options, row, {
      warm: (system) =>
        Promise.all([0, -1].map((at) => system.nodes.at(at).ask('addLoneTimers', LONE.warm))).then(() =>
          takeRuns(system, 2 * LONE.warm.count),
        ),
      measure: runLoneTimers,
      describe: (usual) => ({
        'from a process without the handler': micros(usual('remote')),
        'half of those start within': ms(usual('lateMs')),
        'an idle second': micros(usual('idle')),
      }),
    });
  }
}

/** The median time until a schedule for now begins. The last node makes the schedules. */
export async function benchDelay(options, row) {
  for (const { shape, delays } of DELAYS) {
    const chosen = delays.filter(({ what }) => options.only.test(what));
    if (chosen.length === 0) continue;
    const all = [OURS, GRAPHILE].map((each) => ({ ...each, ...shape, engine: 'postgres' }));
    await withSystems(
      all,
      { only: /./, builds: [] },
      { env: ENV, latencyMs: LATENCY_MS },
      async (systems) => {
        await Promise.all(systems.map((system) => measureDelay(system, { ...LONE.warm, openMs: 0 })));
        for (const { what, openMs, atMost } of chosen) {
          const [ours, theirs] = [[], []];
          for (let round = 0; round < (options.quick ? 3 : 5); round++)
            for (const [at, figures] of [ours, theirs].entries())
              figures.push(await measureDelay(systems[at], { ...DELAY_LOAD, openMs }));
          row(what, {
            figure: ms(median(ours)),
            baseline: `${GRAPHILE.title}: ${ms(median(theirs))}`,
            ...ratioOf(ours, theirs),
            atMost,
          });
        }
      },
    );
  }
}

async function measureDelay(system, load) {
  const commits = await system.nodes
    .at(-1)
    .ask(load.openMs === undefined ? 'addLoneTimers' : 'commitLoneTimers', load);
  const runs = await takeRuns(system, load.count);
  return median(runs.map(({ name, ranAt, dueAt }) => ranAt - (commits?.[name] ?? dueAt)));
}

export function benchBulk(options, row) {
  const all = [
    { ...OURS, title: '`scheduleMany()`' },
    { title: 'pg-boss, `insert`', system: 'pg-boss' },
  ];
  return compare(all, { size: 1, workers: 0 }, options, row, {
    warm: commitMany,
    measure: commitMany,
    describe: (usual) => ({
      "the server's part": micros(usual('server')),
      'peak memory of the process': `${usual('peakMb').toFixed(0)} MB`,
      'its growth': `${usual('grownMb').toFixed(0)} MB`,
    }),
  });
}

/** `measure` resolves with the figures of one round, of which `cost` is compared with that of the first system. */
function compare(all, shape, options, row, { warm, measure, describe }) {
  const chosen = all.map((each) => ({ ...each, ...shape, engine: 'postgres' }));
  return withSystems(
    chosen,
    { ...options, builds: [] },
    { env: ENV, latencyMs: LATENCY_MS },
    async (systems) => {
      for (const system of systems) await warm(system);
      const printProfiles = options.profile ? await startProfiles(systems) : undefined;
      const results = systems.map(() => []);
      for (let round = 0; round < (options.quick ? 3 : 5); round++)
        for (const [at, system] of systems.entries()) results[at].push(await measure(system));
      await printProfiles?.();
      const list = (at, figure) => results[at].map((round) => round[figure]);
      for (const [at, { title }] of systems.entries()) {
        const usual = (figure) => median(list(at, figure));
        const ratio =
          at > 0 && systems[0].title === all[0].title ? spreadTextOf(list(0, 'cost'), list(at, 'cost')) : '';
        row(title, { columns: { 'processor time': micros(usual('cost')), ratio, ...describe(usual) } });
      }
    },
  );
}

async function measureWork(system, work) {
  const read = () => [
    systemMicros(system),
    systemMicros({ ...system, nodes: [] }),
    performance.now() / 1_000,
  ];
  const before = read();
  const result = await work();
  const [all, server, seconds] = read().map((value, at) => value - before[at]);
  return { all, server, seconds, result };
}

/** Resolves with the number of runs, once there are so many. */
async function awaitRuns({ nodes }, least) {
  let count;
  await until(
    async () => (count = (await askAll(nodes, 'countRuns')).reduce((sum, each) => sum + each)) >= least,
    300_000,
    POLL_MS,
  );
  return count;
}

async function takeRuns(system, count) {
  await awaitRuns(system, count);
  const runs = (await askAll(system.nodes, 'takeRuns')).flat();
  if (runs.length !== count) throw new Error(`${system.title} had ${runs.length} runs for ${count} timers`);
  return runs;
}

/** The first and the last tenth of the runs do not count. */
export async function runBacklog(system, count) {
  await system.nodes[0].ask('addBatches', { count, dueAt: Date.now(), batch: 1_000 });
  const first = await awaitRuns(system, 0.1 * count);
  const { all, server, seconds, result } = await measureWork(system, () => awaitRuns(system, 0.9 * count));
  await takeRuns(system, count);
  const runs = result - first;
  return { cost: all / runs, server: server / runs, rate: runs / seconds };
}

/** The costs leave out what the idle system would have used in the same time. */
async function runLoneTimers(system) {
  const { count, everyMs } = LONE.measured;
  const rest = await measureWork(system, () => pause(count * everyMs));
  const idle = rest.all / rest.seconds;
  const measureFrom = async (caller) => {
    const { all, seconds } = await measureWork(system, () => caller.ask('addLoneTimers', LONE.measured));
    const runs = await takeRuns(system, count);
    return [(all - idle * seconds) / count, median(runs.map(({ ranAt, dueAt }) => ranAt - dueAt))];
  };
  const [cost] = await measureFrom(system.nodes[0]);
  const [remote, lateMs] = await measureFrom(system.nodes.at(-1));
  return { cost, remote, lateMs, idle };
}

async function commitMany(system) {
  const load = { count: BULK, dueAt: Date.now() + 86_400_000, batch: 1_000 };
  system.startMb ??= await system.nodes[0].ask('peakMb');
  const { all, server, result } = await measureWork(system, () => system.nodes[0].ask('commitBatches', load));
  return { cost: all / BULK, server: server / BULK, peakMb: result, grownMb: result - system.startMb };
}
