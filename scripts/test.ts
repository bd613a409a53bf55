// Starts Jest with the projects of one command: node scripts/test.ts <node | system | long> [paths and options of Jest]
import { spawnSync } from 'node:child_process';
import { mkdtempDisposableSync } from 'node:fs';
import { availableParallelism, tmpdir } from 'node:os';
import { join } from 'node:path';
import { bundlePrograms } from './bundle-programs.ts';

interface Command {
  readonly projects: readonly string[];
  readonly workers: number;
}

const CORES = availableParallelism();
/** System tests wait half of the time. Many long tests keep their nodes under load, and those miss their leases on shared cores. */
const COMMANDS: Readonly<Record<string, Command>> = {
  node: { projects: ['node', 'engine'], workers: CORES },
  system: { projects: ['system', 'PostgreSQL', 'Redis'], workers: CORES + 2 },
  long: { projects: ['long', 'alone'], workers: CORES },
};
const UNITS = ['^(libs|apps)/[^/]+/src/'];
/** Each spec loads Nest anew, and a small young generation copies those modules again and again. Real nodes would inherit the flags. */
const LARGE_YOUNG_GENERATION = ['--min-semi-space-size=64', '--max-semi-space-size=64'];

const root = join(import.meta.dirname, '..');
const [name = '', ...words] = process.argv.slice(2);
const command = COMMANDS[name];
if (command === undefined) throw new Error(`Name one of these: ${Object.keys(COMMANDS).join(', ')}.`);
const needsOnlyNode = name === 'node';

using workshop = mkdtempDisposableSync(join(tmpdir(), 'nest-cluster-test-'));
const env = {
  ...process.env,
  // Tests read the messages of npm, which `npm run --silent` turns off for all its children.
  npm_config_loglevel: undefined,
  SHARED_WORKSHOP: workshop.path,
  PROGRAM_BUNDLES: needsOnlyNode ? undefined : await bundlePrograms(),
};
const { status } = spawnSync(
  process.execPath,
  [
    ...(needsOnlyNode ? LARGE_YOUNG_GENERATION : []),
    join(root, 'node_modules/jest/bin/jest.js'),
    ...(needsOnlyNode && words.length === 0 ? UNITS : words),
    ...(words.some((word) => /^(-i|-w|--runInBand|--maxWorkers)/.test(word))
      ? []
      : [`--maxWorkers=${command.workers}`]),
    '--selectProjects',
    ...command.projects,
  ],
  { cwd: root, env, stdio: 'inherit' },
);
process.exitCode = status ?? 1;
