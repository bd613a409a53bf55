// Runs one tier of tests, and prints one machine-readable line at the end: "N passed, N failed". With further arguments it starts a
// single Jest run: npm test -- libs/core
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { availableParallelism, tmpdir } from 'node:os';
import { join, relative, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { bundlePrograms } from './bundle-programs.ts';
import { packTarballs } from './tarballs.ts';
import { missingFor } from './test-needs.mjs';
import {
  listRuns,
  listSpecs,
  LONG,
  NOT_APPLICABLE,
  packShards,
  tierOf,
  TIMED,
  writeSeconds,
} from './test-tiers.mjs';

const CORES = availableParallelism();
/**
 * System tests wait half of the time, so they share the cores well. Many long tests keep their nodes under load, which takes processor
 * time for as long as they last. With more of them than cores, the tier gets slower, and nodes miss their leases.
 */
const WORKERS = { quick: CORES, virtual: CORES, system: CORES + 2, timing: 1, long: CORES };
/**
 * Each quick spec loads Nest anew, and a small young generation copies those modules again and again. The other tiers keep the default,
 * because they measure memory, and their processes inherit these flags.
 */
const FLAGS = { quick: ['--min-semi-space-size=64', '--max-semi-space-size=64'] };
const SLOWEST = 20;
const FAILURE_LINES = 12;
const NOTHING = { passed: 0, failed: 0, failures: [], skipped: [], files: [] };

const root = fileURLToPath(new URL('..', import.meta.url));
const jest = join(root, 'node_modules/jest/bin/jest.js');
const [tier, ...own] = process.argv.slice(2);
// With further arguments, the specs may be of any tier.
const flags = (own.length === 0 && FLAGS[tier]) || [];
// TEST_SHARD=2/3 runs the second of three shards, so that several machines can share a tier.
const [shard, shards] = (process.env.TEST_SHARD ?? '1/1').split('/').map(Number);
// The release gate names the runs that it still needs, and the file that collects their results.
const gate = process.env.TEST_GATE === undefined ? undefined : JSON.parse(process.env.TEST_GATE);
delete process.env.TEST_GATE;
// Tests read the messages of npm, which `npm run --silent` turns off for all its children.
delete process.env.npm_config_loglevel;
const reports = mkdtempSync(join(tmpdir(), 'nest-cluster-test-'));
const pathOf = (file) => relative(root, file).split(sep).join('/');

/** Runs the tests whose names match the pattern. The others do not count as skipped. */
async function runJest(args, names = /(?:)/, env = {}) {
  const file = join(mkdtempSync(join(reports, 'run-')), 'report.json');
  const child = spawn(process.execPath, [...flags, jest, ...args, '--json', `--outputFile=${file}`], {
    cwd: root,
    env: { ...process.env, ...env },
    stdio: ['inherit', 'ignore', 'inherit'],
  });
  const [code] = await once(child, 'close');
  let report;
  try {
    report = JSON.parse(readFileSync(file, 'utf8'));
  } catch {
    return { ...NOTHING, failed: 1, failures: ['FAILED: Jest wrote no report'] };
  }
  return {
    passed: report.numPassedTests,
    // A suite that fails to load has no failed tests.
    failed: report.numFailedTests + report.numRuntimeErrorTestSuites || (code === 0 ? 0 : 1),
    failures: failuresOf(report),
    skipped: skippedIn(report, names),
    blamesNoSpec: code !== 0 && report.numFailedTestSuites === 0,
    files: report.testResults.map((file) => ({
      path: pathOf(file.name),
      seconds: (file.endTime - file.startTime) / 1_000,
    })),
  };
}

/** A long spec with a test that bounds time has the machine for itself. Variants on servers wait as much as system tests. */
function countWorkers({ path, project }) {
  if (tier !== 'long') return WORKERS[tier];
  if (readFileSync(join(root, path), 'utf8').includes(TIMED)) return 1;
  return project === 'specs' ? WORKERS.long : WORKERS.system;
}

/** Runs specs of one project that select their tests in the same way. */
async function runGroup(runs) {
  const [{ project, only }] = runs;
  const list = join(mkdtempSync(join(reports, 'list-')), 'specs.json');
  writeFileSync(list, JSON.stringify(runs.map(({ path }) => join(root, path))));
  const names = patternFor(only);
  const workers = countWorkers(runs[0]);
  const args = [
    `--selectProjects=${project}`,
    `--maxWorkers=${workers}`,
    `--testNamePattern=${names.source}`,
  ];
  const filter = `--filter=${join(root, 'scripts/test-filter.cjs')}`;
  const env = {
    SPEC_LIST: list,
    SPEC_MARK: only ?? '',
    ...(workers > 1 && { TESTS_SHARE_CORES: String(workers) }),
  };
  if (gate) {
    const nameByPath = Object.fromEntries(runs.map(({ path, name }) => [join(root, path), name]));
    env.GATE_RUN = JSON.stringify({
      file: gate.file,
      commit: gate.commit,
      nameByPath,
      pattern: names.source,
    });
    args.push('--reporters=default', `--reporters=${join(root, 'scripts/gate-reporter.mjs')}`);
  }
  const result = await runJest([...args, filter], names, env);
  const nameOf = (path) => runs.find((run) => run.path === path).name;
  const files = result.files.map(({ path, ...file }) => ({ name: nameOf(path), ...file }));
  // If Jest fails and blames no spec, none of them counts as passed.
  if (result.blamesNoSpec) for (const file of files) reportToGate({ ...file, hasFailed: true, skipped: [] });
  return { ...result, files };
}

function reportToGate(result) {
  if (gate) appendFileSync(gate.file, `${JSON.stringify({ ...result, commit: gate.commit })}\n`);
}

/** The long tier takes the tests that have both marks. */
function patternFor(mark) {
  const [timed, long] = [TIMED, LONG].map((text) => `[^]*${text.replace(/[()]/g, '\\$&')}`);
  if (mark === LONG) return new RegExp(`^${long}`);
  if (mark === TIMED) return new RegExp(`^(?!${long})${timed}`);
  return new RegExp(tier === 'long' ? '^' : `^(?!${long}|${timed})`);
}

function skippedIn({ testResults }, names) {
  return testResults.flatMap(({ name, assertionResults }) =>
    assertionResults
      .filter(({ status, fullName }) => status !== 'passed' && status !== 'failed' && names.test(fullName))
      .map(({ fullName }) => `${pathOf(name)}: ${fullName}`),
  );
}

/** The first lines of each failure. Logs are often cut in the middle, so they are repeated at the end. */
function failuresOf({ testResults }) {
  return testResults
    .filter(({ status }) => status === 'failed')
    .flatMap(({ name, message, assertionResults }) => {
      const tests = assertionResults.filter(({ status }) => status === 'failed');
      const texts = tests.map(({ fullName, failureMessages }) => `${fullName}\n${failureMessages[0]}`);
      return (texts.length > 0 ? texts : [message]).map(
        (text) => `FAILED ${relative(root, name)}: ${text.split('\n', FAILURE_LINES).join('\n')}`,
      );
    });
}

/** Runs the specs of the shard for which this machine has all that they need. */
async function runTier() {
  const chosen = listRuns(tier, listSpecs()).filter(({ name }) => gate?.names.includes(name) ?? true);
  const { runs: all } = packShards(chosen, shards)[shard - 1];
  const lacking = all.filter(({ path }) => missingFor(path).length > 0);
  const runs = all.filter((run) => !lacking.includes(run));
  if (runs.some(({ path }) => readFileSync(join(root, path), 'utf8').includes('packInto('))) packOnce();
  const skipped = lacking.map(({ name, path }) => `${name} (needs ${missingFor(path).join(', ')})`);
  lacking.forEach(({ name }, at) =>
    reportToGate({ name, hasFailed: false, seconds: 0, skipped: [skipped[at]] }),
  );
  const results = [{ ...NOTHING, skipped }];
  const groupOf = (run) => `${run.project} ${run.only} ${countWorkers(run)}`;
  for (const group of new Set(runs.map(groupOf)))
    results.push(await runGroup(runs.filter((run) => groupOf(run) === group)));
  return results;
}

function packOnce() {
  const out = join(reports, 'packed');
  packTarballs({ root, copy: join(out, 'source'), out, names: readdirSync(join(root, 'libs')) });
  process.env.PACKED_LIBRARIES = out;
}

/** Each command takes a file of any tier. Tests that the arguments leave out do not count as skipped. */
async function runOwn() {
  const args = ['timing', 'long'].includes(tier) ? ['--runInBand', ...own] : own;
  return [{ ...(await runJest(args)), skipped: [], files: [] }];
}

function reportSeconds(seconds) {
  for (const [name, took] of seconds.toSorted(([, one], [, other]) => other - one).slice(0, SLOWEST))
    console.error(`SLOW ${took.toFixed(0).padStart(4)} s ${name}`);
  if (process.env.UPDATE_SECONDS !== undefined) writeSeconds(tier, seconds);
}

/** Bundling takes longer than most single specs, and programs also run without it. Like Jest, this takes the words as patterns of paths. */
function startsManyProcesses(words) {
  const patterns = words.filter((word) => !word.startsWith('-'));
  const heavy = listSpecs().filter((path) => ['system', 'long'].includes(tierOf(path)));
  try {
    return (
      patterns.length === 0 || heavy.some((path) => patterns.some((word) => RegExp(word, 'i').test(path)))
    );
  } catch {
    return true;
  }
}

if (own.length === 0 || startsManyProcesses(own)) process.env.PROGRAM_BUNDLES = await bundlePrograms();
const results = await (own.length > 0 ? runOwn() : runTier());
reportSeconds(results.flatMap(({ files }) => files.map(({ name, seconds }) => [name, seconds])));
rmSync(reports, { recursive: true, force: true });

const skipped = results.flatMap((result) => result.skipped);
for (const line of skipped) console.error(`SKIPPED ${line}`);
const lacking = skipped.filter((line) => !line.includes(NOT_APPLICABLE)).length;
if (lacking > 0)
  console.error(
    `${lacking} skipped for what this machine lacks (see scripts/ci-packages.sh). With CI set, they count as failed`,
  );
for (const failure of results.flatMap(({ failures }) => failures)) console.error(failure);
const passed = results.reduce((sum, result) => sum + result.passed, 0);
const failed = results.reduce((sum, result) => sum + result.failed, process.env.CI ? lacking : 0);
console.log(`${passed} passed, ${failed} failed`);
process.exitCode = failed > 0 || passed === 0 ? 1 : 0;
