// Runs all that a release must pass, and keeps the results, so that a second call continues an interrupted one.
//
// node scripts/gate.mjs [--tier <name>]... [--since <commit>] [--report] [pattern of files]...
import { execFileSync, spawnSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { appendFileSync, mkdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { readsSize, SIZES } from './gate-sizes.mjs';
import { listRuns, listSpecs, NOT_APPLICABLE, writeSeconds } from './test-tiers.mjs';

/** @typedef {{ name: string, commit: string, hasFailed: boolean, seconds: number, skipped: string[] }} Result */

const TIERS = ['quick', 'virtual', 'system', 'timing', 'long'];
/** They belong to no tier. Each counts as one file. */
const COMMANDS = ['npm run check', 'npm run test:newest'];
/** All seeds follow from the version, so a failure stays until it is mended. `npm run test:long` draws new ones. */
const SEEDED = ['CAMPAIGN', 'DAYS', 'ELECTIONS', 'FUZZ', 'LEADER', 'SCHEMATHESIS'];

const root = fileURLToPath(new URL('..', import.meta.url));
const file = join(root, 'test-results/gate.jsonl');
const { values: options, positionals: patterns } = parseArgs({
  options: {
    tier: { type: 'string', multiple: true },
    since: { type: 'string' },
    report: { type: 'boolean' },
  },
  allowPositionals: true,
});
const unknownTier = options.tier?.find((tier) => !TIERS.includes(tier));
if (unknownTier !== undefined) {
  console.error(`There is no tier "${unknownTier}". Give --tier one of these: ${TIERS.join(', ')}.`);
  process.exit(2);
}

/** @type {(...args: string[]) => string} */
const git = (...args) => execFileSync('git', args, { cwd: root, encoding: 'utf8' }).trim();

const commit = git('rev-parse', 'HEAD');
const since = git('rev-parse', '--verify', `${options.since ?? commit}^{commit}`);
const accepted = new Set([since, ...git('rev-list', `${since}..HEAD`).split('\n')]);
const { version } = JSON.parse(readFileSync(join(root, 'libs/core/package.json'), 'utf8'));
const seed = String(1 + parseInt(hash('sha256', version).slice(0, 6), 16));
const specs = listSpecs();
const chosenTiers = TIERS.filter((tier) => options.tier?.includes(tier) ?? true);
const tiers = chosenTiers.map((tier) => ({ tier, runs: listRuns(tier, specs) }));
const names = [
  ...(options.tier ? [] : COMMANDS),
  ...tiers.flatMap(({ runs }) => runs.map(({ name }) => name)),
];

/** @type {() => Result[]} */
function readResults() {
  const lines = readFileSync(file, { encoding: 'utf8', flag: 'a+' }).split('\n').filter(Boolean);
  return lines.map((line) => JSON.parse(line)).filter((result) => accepted.has(result.commit));
}

/** @type {(results: Result[], name: string) => 'passed' | 'failed' | 'skipped' | 'missing'} */
function statusOf(results, name) {
  const result = results.findLast((each) => each.name === name);
  if (result === undefined) return 'missing';
  if (result.hasFailed) return 'failed';
  return result.skipped.every((line) => line.includes(NOT_APPLICABLE)) ? 'passed' : 'skipped';
}

/** @type {(results: Result[]) => string} */
function countStatuses(results) {
  const statuses = names.map((name) => statusOf(results, name));
  return ['passed', 'failed', 'skipped', 'missing']
    .map((status) => `${statuses.filter((each) => each === status).length} ${status}`)
    .join(', ');
}

/** @type {(title: string, command: string, env?: Record<string, string>) => boolean} */
function runStep(title, command, env = {}) {
  if (git('status', '--porcelain') !== '' || git('rev-parse', 'HEAD') !== commit) {
    console.error(
      `The files differ from commit ${commit.slice(0, 8)}. Commit your changes, and start the gate again.`,
    );
    process.exit(2);
  }
  console.log(`GATE ${title}; files so far: ${countStatuses(readResults())}`);
  return (
    spawnSync(command, { cwd: root, shell: true, stdio: 'inherit', env: { ...process.env, ...env } })
      .status === 0
  );
}

/** @type {(command: string) => void} */
function runCommand(command) {
  const start = Date.now();
  const hasFailed = !runStep(command, command);
  const result = { name: command, hasFailed, seconds: (Date.now() - start) / 1_000, skipped: [], commit };
  appendFileSync(file, `${JSON.stringify(result)}\n`);
}

function runPending() {
  const results = readResults();
  const isPending = (name) =>
    patterns.length > 0
      ? patterns.some((pattern) => new RegExp(pattern).test(name))
      : statusOf(results, name) !== 'passed';
  if (patterns.length > 0 && !names.some(isPending))
    throw new Error(`No file matches ${patterns.join(' or ')}`);
  for (const command of COMMANDS) if (names.includes(command) && isPending(command)) runCommand(command);
  for (const { tier, runs } of tiers) {
    const pending = runs.map(({ name }) => name).filter(isPending);
    if (pending.length === 0) continue;
    runStep(`${pending.length} files of the ${tier} tier`, `node scripts/test.mjs ${tier}`, {
      ...Object.fromEntries(SEEDED.map((name) => [`${name}_SEED`, seed])),
      ...(tier === 'long' && SIZES),
      TEST_SHARD: '1/1',
      TEST_GATE: JSON.stringify({ file, commit, names: pending }),
    });
  }
}

/** Files that have not passed come last, because often only the end of a log is read. */
function printReport() {
  const results = readResults();
  const open = names.filter((name) => statusOf(results, name) !== 'passed');
  for (const name of [...names.filter((each) => !open.includes(each)), ...open]) {
    const own = results.filter((result) => result.name === name);
    const { seconds = 0, commit: tested = '-', skipped = [] } = own.pop() ?? {};
    const note = own.some(({ hasFailed }) => hasFailed) ? ' (has failed before)' : '';
    const columns = [
      statusOf(results, name).padEnd(7),
      `${seconds.toFixed(0).padStart(4)} s`,
      tested.slice(0, 8).padEnd(8),
    ];
    console.log(`${columns.join(' ')} ${name}${note}`);
    for (const line of skipped) console.log(`  SKIPPED ${line}`);
  }
  if (options.tier) console.log(`Only these tiers count: ${chosenTiers.join(', ')}`);
  console.log(`Files: ${countStatuses(results)}`);
  process.exitCode = open.length > 0 ? 1 : 0;
}

/** The table plans the shards of `npm run test:long`, where a campaign that the gate shortens takes longer. */
function storeSeconds() {
  const passed = readResults().filter(({ hasFailed, seconds }) => !hasFailed && seconds > 0);
  for (const { tier, runs } of tiers) {
    const whole = runs.filter(({ path }) => tier !== 'long' || !readsSize(path));
    const own = passed.filter(({ name }) => whole.some((run) => run.name === name));
    writeSeconds(
      tier,
      own.map(({ name, seconds }) => [name, seconds]),
    );
  }
}

mkdirSync(dirname(file), { recursive: true });
// The table changes only at the end, because each step needs the files of the commit.
const storesSeconds = process.env.UPDATE_SECONDS !== undefined;
delete process.env.UPDATE_SECONDS;
if (!options.report) runPending();
if (storesSeconds) storeSeconds();
printReport();
