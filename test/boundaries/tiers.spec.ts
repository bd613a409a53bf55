import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { readsSize } from '../../scripts/gate-sizes.mjs';
import { listRuns, packShards, readSeconds, SHARD_SECONDS_MAX, tierOf } from '../../scripts/test-tiers.mjs';

const ROOT = join(__dirname, '../..');
const SPECS = execFileSync('git', ['ls-files', '-co', '--exclude-standard', '*.spec.*ts', '*.spec.*js'], {
  cwd: ROOT,
})
  .toString()
  .split('\n')
  .filter((path) => path !== '' && existsSync(join(ROOT, path)));

it('each spec has a tier', () => {
  expect(SPECS.length).toBeGreaterThan(400);
  expect(SPECS.filter((path) => tierOf(path) === undefined)).toEqual([]);
  expect(tierOf('test/unknown/a.spec.ts')).toBeUndefined();
});

it.each([
  ['test/features/jobs/a.spec.ts', 'quick'],
  ['test/features/jobs/a.backends.virtual.spec.ts', 'virtual'],
  ['libs/core/src/a.system.spec.ts', 'system'],
  ['test/cluster/a.spec.ts', 'system'],
  ['test/cluster/a.long.spec.ts', 'long'],
])('the tier of %s is %s', (path, tier) => {
  expect(tierOf(path)).toBe(tier);
});

// A tier finds the marked tests by the text of their specs, so a test whose mark comes from another file would run in none.
it('only specs contain the marks that move a test to another tier', () => {
  const paths = ['test', 'libs', 'apps', ':!*.spec.ts', ':!test/seconds.json'];
  const search = ['grep', '--untracked', '-lE', '[(](long|timed)[)]', '--', ...paths];
  expect(spawnSync('git', search, { cwd: ROOT, encoding: 'utf8' })).toMatchObject({ stdout: '', status: 1 });
});

it('the table of seconds has each long run, and only runs that exist', () => {
  const listed = Object.keys(readSeconds());
  const namesIn = (tier: string) => listRuns(tier, SPECS).map(({ name }) => name);
  const names = ['quick', 'virtual', 'system', 'timing', 'long'].flatMap(namesIn);
  expect(namesIn('long').filter((name) => !listed.includes(name))).toEqual([]);
  expect(listed.filter((name) => !names.includes(name))).toEqual([]);
});

it('the workflow runs all shards of the long tests, and none takes more than 20 minutes', () => {
  const workflow = readFileSync(join(ROOT, '.github/workflows/long.yml'), 'utf8');
  const count = Number(/TEST_SHARD: .*\/(\d+)/.exec(workflow)?.[1]);
  const shards = packShards(listRuns('long', SPECS), count);
  expect(/shard: \[([^\]]*)\]/.exec(workflow)?.[1]?.split(',').map(Number)).toEqual(
    shards.map((_, at) => at + 1),
  );
  expect(Math.max(...shards.map(({ seconds }) => seconds))).toBeLessThanOrEqual(SHARD_SECONDS_MAX);
});

it.each([
  ['test/long/busy-day.spec.ts', true],
  ['test/long/fuzz.spec.ts', true],
  ['test/long/simulation.spec.ts', true],
  ['test/long/sentry.spec.ts', false],
])('the gate knows whether it shortens %s, also through imported files', (path, isShortened) => {
  expect(readsSize(path)).toBe(isShortened);
});
