// Runs all tests, and prints one machine-readable line at the end: "N passed, N failed". With arguments it
// starts a single Jest run: npm test -- libs/core
import { spawn } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { availableParallelism, constants, setPriority, tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { bundlePrograms } from './bundle-programs.mjs';

const ALL_CORES = '--maxWorkers=100%';
// These tests wait half of the time, so two of them share a core.
const TWO_PER_CORE = `--maxWorkers=${2 * availableParallelism()}`;

// Tests with real processes measure times, so at most two of them run at the same time. The browser needs the processor for itself.
// Runs in the background measure no times. They have the lowest priority, and the next step does not wait for them.
const steps = [
  {
    runs: [['unit', 'boundaries', 'docs', 'integration', TWO_PER_CORE]],
    background: [['simulation', ALL_CORES]],
  },
  {
    runs: [
      ['cluster', '--runInBand'],
      ['chaos', 'hosts', '--runInBand'],
    ],
    background: [['package', ALL_CORES]],
  },
  { runs: [['browser', '--runInBand']], background: [] },
];
const FAILURE_LINES = 12;

const root = fileURLToPath(new URL('..', import.meta.url));
const jest = join(root, 'node_modules/jest/bin/jest.js');
const own = process.argv.slice(2);
const reports = mkdtempSync(join(tmpdir(), 'nest-cluster-test-'));

/** Only the first run of a step prints at once. The output of the others follows at their end. */
function start(args, file, isFirst) {
  return new Promise((resolve) => {
    const child = spawn(process.execPath, [jest, ...args, '--json', `--outputFile=${file}`], {
      cwd: root,
      stdio: ['inherit', 'ignore', isFirst ? 'inherit' : 'pipe'],
    });
    if (args.includes('simulation') || args.includes('package'))
      setPriority(child.pid, constants.priority.PRIORITY_LOW);
    const output = [];
    child.stderr?.on('data', (chunk) => output.push(chunk));
    child.on('close', (code) => {
      process.stderr.write(Buffer.concat(output));
      resolve(code);
    });
  });
}

async function run(args, name, isFirst = true) {
  const file = join(reports, `${name}.json`);
  const code = await start(args, file, isFirst);
  let report;
  try {
    report = JSON.parse(readFileSync(file, 'utf8'));
  } catch {
    return { passed: 0, failed: 1, failures: [`Jest wrote no report for ${name}`] };
  }
  // A suite that fails to load has no failed tests, and a skipped test proves nothing.
  const skipped = own.length === 0 ? report.numPendingTests + report.numTodoTests : 0;
  if (skipped > 0)
    console.error(
      `${skipped} tests were skipped, because a required program is not installed (see scripts/ci-packages.sh). In CI this counts as a failure`,
    );
  const failed = report.numFailedTests + report.numRuntimeErrorTestSuites + (process.env.CI ? skipped : 0);
  return {
    passed: report.numPassedTests,
    failed: failed || (code === 0 ? 0 : 1),
    failures: failuresOf(report),
  };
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

async function runAll() {
  const results = [];
  for (const { runs, background } of steps) {
    const step = [...runs, ...background].map((args, place) =>
      run(['--selectProjects', ...args], args[0], place === 0),
    );
    results.push(...step);
    await Promise.all(step.slice(0, runs.length));
  }
  return Promise.all(results);
}

process.env.PROGRAM_BUNDLES = await bundlePrograms();
const results = own.length > 0 ? [await run(own, 'own')] : await runAll();
rmSync(reports, { recursive: true, force: true });

for (const failure of results.flatMap(({ failures }) => failures)) console.error(failure);
const passed = results.reduce((sum, result) => sum + result.passed, 0);
const failed = results.reduce((sum, result) => sum + result.failed, 0);
console.log(`${passed} passed, ${failed} failed`);
process.exitCode = failed > 0 || passed === 0 ? 1 : 0;
