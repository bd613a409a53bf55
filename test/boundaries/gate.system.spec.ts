/** The release gate, with the real runner and Jest, in a repository of a few specs. */
import { execFileSync, spawnSync } from 'node:child_process';
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';

interface Outcome {
  readonly status: number | null;
  readonly lines: string[];
}

const ROOT = join(__dirname, '../..');
const QUICK = 'test/features/a.spec.ts';
const SLOW = 'test/long/b.spec.ts';
let folder: string;

const git = (...args: string[]): string =>
  execFileSync('git', ['-c', 'user.name=Ada', '-c', 'user.email=ada@example.com', ...args], {
    cwd: folder,
    encoding: 'utf8',
  });

function commitFiles(files: Readonly<Record<string, string>>): string {
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), text);
  }
  git('add', '.');
  git('commit', '--no-gpg-sign', '-m', 'Change the specs');
  return git('rev-parse', 'HEAD').slice(0, 8);
}

function runGate(...args: string[]): Outcome {
  return runGateWith({}, ...args);
}

function runGateWith(env: Readonly<Record<string, string>>, ...args: string[]): Outcome {
  const { status, stdout, stderr } = spawnSync(process.execPath, ['scripts/gate.mjs', ...args], {
    cwd: folder,
    encoding: 'utf8',
    env: { PATH: process.env['PATH'], ...env },
    timeout: 100_000,
  });
  return {
    status,
    lines: `${stdout}\n${stderr}`.split('\n').map((line) => line.replace(/ +\d+ s /, ' ').trim()),
  };
}

const endsWith = (status: number, ...lines: string[]) => ({ status, lines: expect.arrayContaining(lines) });

beforeAll(() => {
  folder = realpathSync(mkdtempSync(join(tmpdir(), 'gate-')));
  for (const path of ['scripts', 'test/support/releases.json'])
    cpSync(join(ROOT, path), join(folder, path), { recursive: true });
  symlinkSync(join(ROOT, 'node_modules'), join(folder, 'node_modules'));
  for (const name of ['apps', 'libs']) mkdirSync(join(folder, name));
  git('init', '--quiet');
});
afterAll(() => rmSync(folder, { recursive: true }));

it('continues after an interruption, and passes only when each file has', () => {
  const first = commitFiles({
    '.gitignore': 'node_modules\ntest-results',
    'package.json': JSON.stringify({
      scripts: { check: 'exit 0', 'test:newest': 'exit 0' },
      jest: { displayName: 'specs', transform: {} },
    }),
    'scripts/bundle-programs.ts': 'export const bundlePrograms = () => "";',
    'scripts/test-needs.mjs':
      'export const missingFor = (path) => (path.includes("disk") ? ["a disk"] : []);',
    'libs/core/package.json': '{ "version": "1.0.0" }',
    'test/seconds.json': '{}',
    [QUICK]: `it('runs', () => require('fs').appendFileSync('test-results/runs', 'a')); it.skip('votes (does not apply)', () => {});`,
    [SLOW]: `it('is interrupted', () => void process.kill(process.pid, 'SIGKILL'));`,
  });
  const countRuns = (): number => readFileSync(join(folder, 'test-results/runs')).length;
  expect(runGate()).toEqual(
    endsWith(
      1,
      `passed ${first} ${QUICK}`,
      `SKIPPED ${QUICK}: votes (does not apply)`,
      `passed ${first} npm run test:newest`,
      'Files: 3 passed, 0 failed, 0 skipped, 1 missing',
    ),
  );

  const disk = 'test/cluster/disk.spec.ts';
  const second = commitFiles({ [SLOW]: `it('fails', () => expect(1).toBe(2));`, [disk]: '' });
  expect(runGate('--report')).toEqual(endsWith(1, 'Files: 0 passed, 0 failed, 0 skipped, 5 missing'));
  expect(runGate('--since', first)).toEqual(
    endsWith(1, `failed ${second} ${SLOW}`, `skipped ${second} ${disk}`, `SKIPPED ${disk} (needs a disk)`),
  );

  rmSync(join(folder, disk));
  expect(runGate().status).toBe(2);
  const third = commitFiles({ [SLOW]: `it('passes', () => {});` });
  expect(runGate('--since', first)).toEqual(
    endsWith(0, `passed ${first} ${QUICK}`, `passed ${third} ${SLOW} (has failed before)`),
  );
  expect(countRuns()).toBe(1);

  expect(runGate('--since', first, 'features')).toEqual(endsWith(0, `passed ${third} ${QUICK}`));
  expect(countRuns()).toBe(2);
});

it('changes its seeds only with the version', () => {
  commitFiles({
    [QUICK]: `it('notes', () => require('fs').appendFileSync('test-results/seeds', process.env.DAYS_SEED + ' '));`,
  });
  runGate(QUICK);
  runGate(QUICK);
  commitFiles({ 'libs/core/package.json': '{ "version": "1.1.0" }' });
  runGate(QUICK);
  const [first, again, next] = readFileSync(join(folder, 'test-results/seeds'), 'utf8')
    .split(' ')
    .map(Number);
  expect([first! > 0, again === first, next === first]).toEqual([true, true, false]);
}, 300_000);

it('runs and judges only the tiers that it is given', () => {
  const commit = commitFiles({ [QUICK]: `it('fails', () => expect(1).toBe(2));` });
  expect(runGate('--tier', 'long')).toEqual(
    endsWith(
      0,
      `passed ${commit} ${SLOW}`,
      'Only these tiers count: long',
      'Files: 1 passed, 0 failed, 0 skipped, 0 missing',
    ),
  );
  expect(runGate('--report')).toEqual(endsWith(1, 'Files: 1 passed, 0 failed, 0 skipped, 3 missing'));
  expect(runGate('--report', '--tier', 'long', '--tier', 'quick')).toEqual(
    endsWith(1, 'Files: 1 passed, 0 failed, 0 skipped, 1 missing'),
  );
  expect(runGate('--tier', 'slow')).toEqual(
    endsWith(2, 'There is no tier "slow". Give --tier one of these: quick, virtual, system, timing, long.'),
  );
}, 300_000);

it('stores the times that it has measured, except those of the campaigns that it shortens', () => {
  const campaign = 'test/long/campaign.spec.ts';
  commitFiles({
    [campaign]: `it('is short', () => expect(process.env['ROLLING_UPDATES']).toBe('3'));`,
    'test/seconds.json': JSON.stringify({ [SLOW]: 900, [campaign]: 900 }),
  });
  expect(runGateWith({ UPDATE_SECONDS: '1' }, '--tier', 'long').status).toBe(0);
  const seconds = JSON.parse(readFileSync(join(folder, 'test/seconds.json'), 'utf8')) as Record<
    string,
    number
  >;
  expect(seconds[campaign]).toBe(900);
  expect(seconds[SLOW]).toBeLessThan(900);
}, 300_000);
