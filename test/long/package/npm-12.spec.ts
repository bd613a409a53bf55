/** The printed commands with npm 12, which refuses dependencies from git by default. The tests are steps, and depend on their order. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import {
  createApplication,
  createRepository,
  expectAddedCluster,
  NEST_ADD,
  NPM_SETTINGS,
} from '../../support/installed-application.js';
import { run } from '../../support/packing.js';

jest.setTimeout(10 * 60_000);

let workshop: string;
let shop: string;
let npm12: Readonly<Record<string, string>>;

function readCommand(page: string, pattern: RegExp): string[] {
  const [command = ''] = pattern.exec(readFileSync(join(__dirname, '../../..', page), 'utf8')) ?? [];
  return command.split(' ').slice(1);
}

beforeAll(() => {
  workshop = mkdtempSync(join(tmpdir(), 'nest-cluster-npm-'));
  shop = join(workshop, 'shop');
  createApplication(shop);
  run(workshop, 'npm', ['install', '--prefix', 'tools', 'npm@12'], NPM_SETTINGS);
  npm12 = {
    ...NPM_SETTINGS,
    PATH: join(workshop, 'tools/node_modules/.bin') + delimiter + process.env['PATH'],
  };
});

afterAll(() => rmSync(workshop, { recursive: true, force: true }));

it("installs from git with the manual's command", () => {
  const repository = createRepository(join(workshop, 'repository'));
  expect(() => run(shop, 'npm', ['install', repository], npm12)).toThrow('EALLOWGIT');
  run(
    shop,
    'npm',
    [...readCommand('docs/start/getting-started.md', /^npm install.*?(?= git\+<)/m), repository],
    npm12,
  );
});

it("runs the README's example after nest add", async () => {
  run(shop, 'npx', NEST_ADD, npm12);
  await expectAddedCluster(shop);
});

it("installs from the lock file with the manual's setting", () => {
  run(shop, 'npm', readCommand('docs/start/getting-started.md', /^npm config set .*/m), npm12);
  run(shop, 'npm', ['ci', '--omit=dev'], npm12);
  expect(() => run(shop, 'node', ['--eval', "import('@nest-cluster/core')"], npm12)).not.toThrow();
});
