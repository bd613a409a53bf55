/** The tarballs of `npm run pack` in new applications, with each package manager. */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, delimiter, join } from 'node:path';
import {
  createApplication,
  expectAddedCluster,
  NEST_ADD,
  NPM_SETTINGS,
  yarnSettings,
} from '../support/installed-application.js';
import { packInto, run } from '../support/packing.js';

const ROOT = join(__dirname, '../..');

/** The registry of our scope notes each request. It is a process, because the commands block this one. */
const REGISTRY = `const server = http.createServer(({ url }, response) => {
  fs.appendFileSync('requests', url + ' ');
  response.writeHead(404).end();
}).listen(0, '127.0.0.1', () => console.log('http://127.0.0.1:' + server.address().port));`;

let workshop: string;
let registry: ChildProcess;
let origin: string;

beforeAll(async () => {
  workshop = mkdtempSync(join(tmpdir(), 'nest-cluster-tarballs-'));
  const child = spawn(process.execPath, ['-e', REGISTRY], { cwd: workshop });
  registry = child;
  origin = String(await once(child.stdout, 'data')).trim();
});

afterAll(() => {
  registry.kill();
  rmSync(workshop, { recursive: true, force: true });
});

/** Installs the tarballs in the folder `vendor` of the application, runs `nest add`, and installs again from the lock file. */
function install(shop: string, manager: string, fromLock: readonly string[]): void {
  writeFileSync(join(workshop, 'requests'), '');
  writeFileSync(join(shop, '.npmrc'), `@nest-cluster:registry=${origin}\n`);
  const yarn = { nodeLinker: 'node-modules', npmScopes: { 'nest-cluster': { npmRegistryServer: origin } } };
  writeFileSync(join(shop, '.yarnrc.yml'), JSON.stringify(yarn));
  const PATH = [join(workshop, 'tools/node_modules/.bin'), process.env['PATH']].join(delimiter);
  // In CI, pnpm would refuse to add the package for Terminus to its lock file.
  const env = { ...NPM_SETTINGS, ...yarnSettings(), PATH, npm_config_frozen_lockfile: 'false' };
  const tarballs = readdirSync(join(shop, 'vendor')).filter((file) => !file.includes('terminus'));

  run(shop, manager, ['add', ...tarballs.map((file) => `./vendor/${file}`)], env);
  run(shop, 'npx', NEST_ADD, env);
  rmSync(join(shop, 'node_modules'), { recursive: true });
  // npm caches another list of versions for this command, which may be older than the lock file.
  run(shop, manager, fromLock, { ...env, npm_config_prefer_offline: 'false' });
}

it('npm runs the main job after nest add and an installation from the lock file', async () => {
  const shop = join(workshop, 'npm');
  createApplication(shop);
  mkdirSync(join(shop, 'vendor'));
  for (const tarball of packInto(workshop, ['protocol', 'core', 'terminus']))
    cpSync(tarball, join(shop, 'vendor', basename(tarball)));
  install(shop, 'npm', ['ci']);
  expect(readFileSync(join(workshop, 'requests'), 'utf8')).toBe('');
  await expectAddedCluster(shop);
});

describe('with the tarballs that npm run pack selects (long)', () => {
  beforeAll(() => {
    run(ROOT, process.execPath, ['scripts/pack.ts', '--out', join(workshop, 'vendor'), 'terminus']);
    run(workshop, 'npm', ['install', '--prefix', 'tools', 'pnpm@10', '@yarnpkg/cli-dist@4'], NPM_SETTINGS);
  });

  it.each([
    ['pnpm', ['install', '--frozen-lockfile']],
    ['yarn', ['install', '--immutable']],
  ])(
    '%s runs the main job after nest add and an installation from the lock file',
    async (manager, fromLock) => {
      const shop = join(workshop, manager);
      createApplication(shop);
      cpSync(join(workshop, 'vendor'), join(shop, 'vendor'), { recursive: true });
      install(shop, manager, fromLock);
      expect(readFileSync(join(workshop, 'requests'), 'utf8')).toBe('');
      await expectAddedCluster(shop);
    },
  );
});

it('npm run pack names the packages if one is unknown', () => {
  expect(() => run(ROOT, process.execPath, ['scripts/pack.ts', 'reddis'])).toThrow(
    /no package reddis[^]*Packages: .* redis/,
  );
});
