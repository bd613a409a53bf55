// Runs the benchmarks.
import { parseArgs } from 'node:util';
import { buildOf, CURRENT } from './builds.mjs';
import { benchClusterCosts } from './cluster/costs.mjs';
import { benchCluster } from './cluster/main.mjs';
import { benchRecovery } from './cluster/recovery.mjs';
import { benchCoordination } from './coordination/main.mjs';
import { benchApplication, benchRequests } from './costs/application.mjs';
import { benchCalls } from './costs/calls.mjs';
import { benchRoutes } from './costs/routes.mjs';
import { benchDisk } from './disk/main.mjs';
import { benchDistant } from './distant/main.mjs';
import { benchEngines } from './engines/main.mjs';
import { benchRepeat, benchTicks, benchTimers } from './jobs/main.mjs';
import { benchCrowd, benchSpread } from './jobs/spread.mjs';
import { benchHistory } from './jobs/history.mjs';
import { benchIdle } from './jobs/idle.mjs';
import { benchOrders } from './jobs/orders.mjs';
import { benchBulk, benchDelay, benchLone, benchRuns } from './jobs/queues.mjs';
import { benchCancel } from './jobs/cancel.mjs';
import { benchStored } from './jobs/stored.mjs';
import { benchKeys, benchTenants } from './jobs/tenants.mjs';
import { benchLeader } from './leader/main.mjs';
import { benchLimits } from './limits/main.mjs';
import { benchMessages } from './messages/main.mjs';
import { benchOwners } from './owners/main.mjs';
import { hasSection, writeSection } from './page.mjs';
import { benchReplicas } from './replicas/main.mjs';
import { benchSharing } from './sharing/main.mjs';
import { benchStore } from './store/main.mjs';
import { benchWaits } from './waits/main.mjs';

const BENCHES = {
  recovery: benchRecovery,
  runs: benchRuns,
  lone: benchLone,
  delay: benchDelay,
  idle: benchIdle,
  bulk: benchBulk,
  history: benchHistory,
  timers: benchTimers,
  ticks: benchTicks,
  leader: benchLeader,
  owners: benchOwners,
  repeat: benchRepeat,
  spread: benchSpread,
  crowd: benchCrowd,
  tenants: benchTenants,
  keys: benchKeys,
  orders: benchOrders,
  stored: benchStored,
  cancel: benchCancel,
  distant: benchDistant,
  routes: benchRoutes,
  requests: benchRequests,
  application: benchApplication,
  calls: benchCalls,
  waits: benchWaits,
  cluster: benchCluster,
  nodes: benchClusterCosts,
  store: benchStore,
  messages: benchMessages,
  coordination: benchCoordination,
  limits: benchLimits,
  engines: benchEngines,
  replicas: benchReplicas,
  sharing: benchSharing,
  disk: benchDisk,
};

/** The parts that run if none is named. */
const USUAL = [
  'recovery',
  'calls',
  'waits',
  'ticks',
  'idle',
  'routes',
  'requests',
  'orders',
  'delay',
  'runs',
  'timers',
];
/** More than this is worse than another build, because ratios differ from run to run. */
const WORSE = 1.2;
const COLUMNS = [50, 26, 44, 17, 7];

const USAGE = `npm run bench -- [options] [${Object.keys(BENCHES).join('] [')}]
  Without a name, it runs ${USUAL.join(', ')}.
  --beside <commit>  also measures this commit, or a built checkout; may be repeated
  --only <pattern>   only these rows of recovery, runs, lone, delay, idle, routes, bulk, ticks, repeat, timers, spread, crowd, tenants, keys, stored, cancel, requests, distant, limits, application, waits and calls;
                     for leader and owners: mesh, PostgreSQL or Redis; for disk: writes or starts; for replicas: redis, postgres or redlock
  --quick            fewer and shorter rounds
  --profile          prints the costliest functions for runs, lone, bulk, history, timers, spread, application, calls, waits, sharing, distant and redlock
  --peers            installs further systems in a temporary folder, and measures them as well
  --check            fails if a row costs ${WORSE} times as much as in a build beside it
  --write            replaces the figures in docs/benchmarks.md, docs/internals/benchmarks.md and the README`;

const { parts, options } = readArguments();
const behind = [];
// Each server adds its own listeners for the exit.
process.setMaxListeners(0);
// Servers and temporary folders are removed at the exit, which a signal would skip.
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(1));

for (const part of parts) {
  const rows = [];
  print(part, 'nest-cluster', 'compared with', 'ratio', 'aim');
  await BENCHES[part](options, (what, cells) => {
    rows.push({ what, baseline: '', beside: [], ...cells });
    report(rows.at(-1));
  });
  if (options.write) await writeSection(part, rows, options);
}

if (options.check) {
  console.log(behind.length === 0 ? 'No row fell behind.' : `Fell behind:\n  ${behind.join('\n  ')}`);
  process.exitCode = Number(behind.length > 0);
}

function readArguments() {
  const flag = { type: 'boolean', default: false };
  const beside = { type: 'string', multiple: true, default: [] };
  const known = {
    beside,
    only: { type: 'string' },
    quick: flag,
    profile: flag,
    peers: flag,
    check: flag,
    write: flag,
    help: flag,
  };
  try {
    const { values, positionals } = parseArgs({ allowPositionals: true, options: known });
    if (values.help) {
      console.log(USAGE);
      process.exit(0);
    }
    const parts = positionals.length > 0 ? positionals : USUAL;
    for (const part of parts) {
      if (!BENCHES[part]) throw new Error(`Unknown: ${part}`);
      if (values.write && !hasSection(part))
        throw new Error(`No page of benchmarks has a section for ${part}`);
    }
    if (values.write && values.only) throw new Error('--write replaces whole tables, so leave out --only');
    if (values.write && values.profile)
      throw new Error('--profile distorts the figures, so leave out --write');
    if (values.check && values.beside.length === 0) throw new Error('--check needs --beside');
    const builds = [CURRENT, ...values.beside.map(buildOf)];
    return { parts, options: { ...values, only: new RegExp(values.only ?? ''), builds } };
  } catch (error) {
    console.error(`${error.message}\n${USAGE}`);
    process.exit(2);
  }
}

/** `beside` has figure and ratio of each other build. Such ratios are costs: the lower, the better. */
function report({ what, figure, baseline, ratio, spread, atLeast, atMost, beside, columns }) {
  if (columns)
    return print(
      what,
      Object.entries(columns)
        .filter(([, cell]) => cell)
        .map((each) => each.join(': '))
        .join('; '),
    );
  const aim = atLeast === undefined ? (atMost === undefined ? '' : `≤ ${atMost}`) : `≥ ${atLeast}`;
  const range = spread === undefined ? '' : ` (${spread.map((each) => each.toFixed(2)).join('–')})`;
  const isMissed = ratio < (atLeast ?? 0) || ratio > (atMost ?? Infinity);
  print(what, figure, baseline, (ratio?.toFixed(2) ?? '') + range, aim, isMissed ? 'MISSED' : '');
  for (const [at, other] of beside.entries()) {
    const { name } = options.builds[at + 1];
    const change = ratio / other.ratio;
    const text = Number.isNaN(change) ? '' : `now ${change.toFixed(2)} of ${name}`;
    print(`  ${name}`, other.figure, text, other.ratio?.toFixed(2) ?? '');
    if (change > WORSE) behind.push(`${what}: ${text}`);
  }
}

function print(...cells) {
  console.log(
    cells
      .map((cell, at) => String(cell).padEnd(COLUMNS[at] ?? 0))
      .join(' ')
      .trimEnd(),
  );
}
