// Which tests run when. The path of a spec decides its tier, and a mark in the name of a test moves that test to another one.
import { readFileSync } from 'node:fs';

/** The test bounds elapsed or processor time, so it runs while nothing else does. */
export const TIMED = '(timed)';
/** The test is a further variant of one that CI runs. */
export const LONG = '(long)';

/** Elapsed seconds of the slow specs on two cores. `UPDATE_SECONDS=1` writes those of a run. */
export const SECONDS_FILE = new URL('../test/seconds.json', import.meta.url);
export const SHARD_SECONDS_MAX = 20 * 60;

/** These run in real time, with servers or with leases on real links. */
const SERVERS = [
  'libs/core/src/nest/(real-cluster|bus/closing|mesh/discovery/advertise-data)',
  'libs/core/src/planes/cluster',
  'libs/kubernetes/src/lease/(election/election|kubernetes-register)',
  'libs/testing/src/conformance/store[.]conformance',
  'test/docs/(deployment|sql-lease)',
  'test/integration/(conformance|dns|engines/.*|epmd|kubernetes.*|prometheus|strange-strategies)',
];

/** These need only Node, but much of the processor, or they go into the details of a feature that a lighter spec passes through. */
const HEAVY = [
  'test/simulation/.*',
  'libs/testing/src/simulator/.*',
  'libs/protocol/src/(store/(history|partitions/.*|replication/(epochs|transfer))|registers/recovery)',
  'libs/protocol/src/(store/(malicious-messages|state/log)|leadership/malicious-node|membership/(chaos|members/partitions))',
  'libs/core/src/(nest/(crons/running/cron-job|leadership/current-work|store/backup/record-splitter)|wire/links/link-server)',
  'libs/testing/src/conformance/(optional-test|quorum-lease[.]conformance)',
  'libs/testing/src/cluster/(engine-backend|keep-ttl|real-application|schedule-options|scripts|spread-schedules)',
  'libs/testing/src/cluster/(busy-locks|job-deploys|lock-handovers|one-history|other-version|succession|tick-rights|virtual-time)',
  'libs/testing/src/cluster/(handler-failures|lost-answers|schedule-times)',
  'test/integration/(nest-habits|unfinished-imports)',
  'libs/testing/src/cluster/(distant-permits|leader-handlers|permanent-work|ready-store)',
  'test/boundaries/api',
  'test/docs/(docstrings|examples|features|guide-tests|on-an-engine|schedules|sessions|what-fits)',
  'test/integration/(backup|cache-bursts|moves|disk.*|evidence|limits|other-cluster|rate-overload|store-on-disk|store-under-load|voters.*)',
  'test/integration/(application-code|clean-shutdown|engine-requests|http-errors|leader-only-transports|mocks|transports-shutdown)',
  'test/integration/management/(?!rest[.]).*',
];

/** These repeat on further systems what CI tries on PostgreSQL and Redis, or repeat strategies with real processes. CI keeps their conformance. */
const FURTHER_SYSTEMS = [
  'test/integration/engines/(etcd|nats)-(faults|operation)',
  'test/integration/kubernetes-(discovery-faults|exchanges|lease-edits|lease-faults)',
  'test/(cluster/demo-strategies|hosts/epmd)',
];

/** The first tier that matches a path has its spec. */
const PATHS = {
  long: [
    ...FURTHER_SYSTEMS,
    'test/long/.*',
    'test/chaos/[^/]*',
    'test/package/(git|image)',
    'test/browser/scale',
    // Each of its requests needs seconds of a processor, so it cannot share one.
    'test/cluster/import-memory',
  ],
  system: [...SERVERS, 'test/(application|browser|cluster|hosts|package)/.*'],
  virtual: HEAVY,
  quick: ['(libs|apps)/[^/]*/src/.*', 'test/(boundaries|chaos|days|docs|integration|smoke)/.*'],
};

/** The feature suites run again with nodes that talk only to an engine: in memory, on PostgreSQL and on Redis. */
const FEATURES = [
  'libs/testing/src/cluster/(coordination|crons|jobs|keep-ttl|locks|messages|schedules|streams-and-patterns)',
  'libs/testing/src/cluster/(job-deploys|permits|rate-limiter|schedule-options)',
  '(libs/session/src/cluster|test/integration/web)-sessions',
  'libs/(graphql/src/cluster-pub-sub|locks/src/lock-store)',
  'test/integration/(application-code|cache|cache-loader|socket-io-servers|throttler)',
];

/** CI runs these on the two servers. */
const CORE_FEATURES = ['libs/testing/src/cluster/(coordination|crons|locks|messages|schedules)'];

/** @type {(patterns: readonly string[], path: string) => boolean} */
const matches = (patterns, path) =>
  patterns.some((pattern) => new RegExp(`^(${pattern})[.]spec[.]ts$`).test(path));

/**
 * The path is relative to the root, and has slashes.
 *
 * @type {(path: string) => string | undefined}
 */
export function tierOf(path) {
  return Object.entries(PATHS).find(([, patterns]) => matches(patterns, path))?.[0];
}

/** The projects of Jest, each with the specs that it can run. */
export const PROJECTS = {
  specs: Object.values(PATHS).flat(),
  engine: FEATURES,
  PostgreSQL: FEATURES,
  Redis: FEATURES,
};

/**
 * The tier in which a project runs a spec, or undefined if it does not.
 *
 * @type {(project: string, path: string) => string | undefined}
 */
export function tierIn(project, path) {
  if (project === 'specs') return tierOf(path);
  if (!matches(FEATURES, path)) return undefined;
  if (project === 'engine') return 'virtual';
  return matches(CORE_FEATURES, path) ? 'system' : 'long';
}

/** @type {() => Record<string, number>} */
export const readSeconds = () => JSON.parse(readFileSync(SECONDS_FILE, 'utf8'));

/**
 * Spreads runs over shards of about equal duration.
 *
 * @type {<Run extends { name: string }>(runs: readonly Run[], count: number) => { seconds: number, runs: Run[] }[]}
 */
export function packShards(runs, count) {
  const known = readSeconds();
  const secondsOf = ({ name }) => known[name] ?? 1;
  const shards = Array.from({ length: count }, () => ({ seconds: 0, runs: [] }));
  for (const run of runs.toSorted(
    (one, other) => secondsOf(other) - secondsOf(one) || (one.name < other.name ? -1 : 1),
  )) {
    const shortest = shards.reduce((best, shard) => (shard.seconds < best.seconds ? shard : best));
    shortest.runs.push(run);
    shortest.seconds += secondsOf(run);
  }
  return shards;
}

/**
 * What a tier runs of these specs. `only` is the mark of the tests to run; without it, the tests that have no mark run.
 *
 * @type {(tier: string, paths: readonly string[]) => { name: string, project: string, path: string, only?: string }[]}
 */
export function listRuns(tier, paths) {
  const mark = { timing: TIMED, long: LONG }[tier];
  return Object.keys(PROJECTS).flatMap((project) =>
    paths.flatMap((path) => {
      const home = tierIn(project, path);
      const name = project === 'specs' ? path : `${path} on ${project}`;
      if (home === tier) return [{ name, project, path }];
      if (mark === undefined || project !== 'specs' || home === 'long') return [];
      const hasMark = readFileSync(new URL(`../${path}`, import.meta.url), 'utf8').includes(mark);
      return hasMark ? [{ name: `${name} ${mark}`, project, path, only: mark }] : [];
    }),
  );
}
