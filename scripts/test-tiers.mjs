// Which tests run when. The name or folder of a spec decides its tier, and a mark in the name of a test moves that test to another one.
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';

/** The test bounds elapsed or processor time, so it runs while nothing else does. */
export const TIMED = '(timed)';
/** The test is a further variant of one that CI runs. */
export const LONG = '(long)';
/** A skipped conformance test checks something that the tested system does not have. */
export const NOT_APPLICABLE = '(does not apply';

/** Elapsed seconds of the slow specs on two cores. `UPDATE_SECONDS=1` writes those of a run. */
export const SECONDS_FILE = new URL('../test/seconds.json', import.meta.url);
/** Shorter specs are not worth a line in the table of seconds, unless they are of the long tier. */
const NOTED_SECONDS = 10;
export const SHARD_SECONDS_MAX = 20 * 60;

/** The folders of `test` whose specs are not quick. */
const TIER_OF_FOLDER = {
  simulation: 'virtual',
  simulator: 'virtual',
  application: 'system',
  browser: 'system',
  cluster: 'system',
  hosts: 'system',
  integration: 'system',
  package: 'system',
  long: 'long',
};
const QUICK_FOLDERS =
  /^((libs|apps)\/[^/]*\/src|test\/(boundaries|chaos|days|docs|features|platforms|smoke))\//;

/**
 * A name such as `locks.long.spec.ts` overrides the tier of its folder. The path is relative to the root, and has slashes.
 *
 * @type {(path: string) => string | undefined}
 */
export function tierOf(path) {
  const ofFolder = QUICK_FOLDERS.test(path) ? 'quick' : TIER_OF_FOLDER[/^test\/([^/]*)/.exec(path)?.[1]];
  if (ofFolder === undefined || !path.endsWith('.spec.ts')) return undefined;
  return /\.(virtual|system|long)\.spec\.ts$/.exec(path)?.[1] ?? ofFolder;
}

/** A spec with `.backends` in its name runs again on each engine. With `.backends-ci`, CI includes the runs on servers. */
const ON_ALL_BACKENDS = /\.backends(-ci)?(\.\w+)?\.spec\.ts$/;

/** The projects of Jest, each with the specs that it can run. */
export const PROJECTS = {
  specs: /\.spec\.ts$/,
  engine: ON_ALL_BACKENDS,
  PostgreSQL: ON_ALL_BACKENDS,
  Redis: ON_ALL_BACKENDS,
};

/**
 * The tier in which a project runs a spec, or undefined if it does not.
 *
 * @type {(project: string, path: string) => string | undefined}
 */
export function tierIn(project, path) {
  if (project === 'specs') return tierOf(path);
  if (!ON_ALL_BACKENDS.test(path)) return undefined;
  if (project === 'engine') return 'virtual';
  return path.includes('.backends-ci.') ? 'system' : 'long';
}

/** @type {(folders?: readonly string[]) => string[]} */
export function listSpecs(folders = ['apps', 'libs', 'test']) {
  return folders.flatMap((folder) =>
    readdirSync(new URL(`../${folder}`, import.meta.url), { withFileTypes: true }).flatMap((entry) => {
      const path = `${folder}/${entry.name}`;
      if (entry.isDirectory()) return ['node_modules', 'dist'].includes(entry.name) ? [] : listSpecs([path]);
      return entry.name.endsWith('.spec.ts') ? [path] : [];
    }),
  );
}

/** @type {() => Record<string, number>} */
export const readSeconds = () => JSON.parse(readFileSync(SECONDS_FILE, 'utf8'));

/** @type {(tier: string, seconds: readonly (readonly [string, number])[]) => void} */
export function writeSeconds(tier, seconds) {
  const table = readSeconds();
  for (const [name, took] of seconds) {
    if (took >= NOTED_SECONDS || tier === 'long') table[name] = Math.ceil(took);
    else delete table[name];
  }
  const sorted = Object.entries(table).sort(([one], [other]) => (one < other ? -1 : 1));
  writeFileSync(SECONDS_FILE, `${JSON.stringify(Object.fromEntries(sorted), null, 2)}\n`);
}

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
