/** `scripts/mark-published.ts` leaves no page that calls the packages unpublished. It runs on a copy. */
import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const ROOT = join(__dirname, '../..');
const SCRIPT = 'scripts/mark-published.ts';
const PAGES = execFileSync('git', ['ls-files', '*.md', ':!CONTRIBUTING.md'], { cwd: ROOT, encoding: 'utf8' })
  .trim()
  .split('\n');
let copy: string;

const readCopy = (file: string): string => readFileSync(join(copy, file), 'utf8');
const runScript = () => spawnSync(process.execPath, [join(copy, SCRIPT)], { encoding: 'utf8' });

beforeEach(() => {
  copy = mkdtempSync(join(tmpdir(), 'nest-cluster-pages-'));
  for (const file of [SCRIPT, ...PAGES]) cpSync(join(ROOT, file), join(copy, file));
});
afterEach(() => rmSync(copy, { recursive: true, force: true }));

it('lets the pages install from npm, and changes nothing in a further run', () => {
  expect(runScript()).toMatchObject({ status: 0, stderr: '' });
  const unpublished = /(?:not|none\s+is)\s+(?:yet\s+)?(?:published|on\s+npm)/i;
  expect(PAGES.filter((page) => unpublished.test(readCopy(page)))).toEqual([]);
  for (const page of [
    'README.md',
    'docs/start/getting-started.md',
    'docs/start/three-replicas.md',
    'libs/core/README.md',
  ]) {
    expect(readCopy(page)).toMatch(/^npx nest add @nest-cluster\/core\s/m);
    // That section also shows how to install a commit that is not released.
    expect(readCopy(page).split('\n## Installation\n')[0]).not.toMatch(/--skip-install|--allow-git/);
  }
  expect(readCopy('docs/guides/health.md')).toContain(
    '\nnpm install @nest-cluster/terminus @nestjs/terminus\n',
  );
  expect(readCopy('docs/guides/transactions.md')).toContain('\nnpm install @nest-cluster/postgres pg\n');
  const before = PAGES.map(readCopy);
  expect(runScript().status).toBe(0);
  expect(PAGES.map(readCopy)).toEqual(before);
});

it.each([
  ['cache', 'npm install @nest-cluster/cache @nestjs/cache-manager cache-manager'],
  ['testing', 'npm install --save-dev @nest-cluster/testing @nestjs/testing'],
  ['websockets', 'npm install @nest-cluster/graphql graphql-subscriptions@3'],
])('lets the guide "%s" install its packages with one command', (guide, command) => {
  runScript();
  expect(readCopy(`docs/guides/${guide}.md`)).toContain(`\n\n\`\`\`sh\n${command}\n\`\`\`\n`);
});

it('changes no page if one of them has other words', () => {
  writeFileSync(join(copy, 'docs/start/getting-started.md'), 'This is not published yet.\n');
  const before = PAGES.map(readCopy);
  expect(runScript()).toMatchObject({
    status: 1,
    stderr: expect.stringContaining('getting-started.md no longer has'),
  });
  expect(PAGES.map(readCopy)).toEqual(before);
});
