/** Installs tarballs from the folder `vendor` of an application, and checks that no registry is asked for our packages. */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { NEST_ADD, NPM_SETTINGS, yarnSettings } from '../support/installed-application.js';
import { run } from '../support/packing.js';

/** The registry of our scope notes each request. It is a process, because the commands block this one. */
const REGISTRY = `const server = http.createServer(({ url }, response) => {
  fs.appendFileSync('requests', url + ' ');
  response.writeHead(404).end();
}).listen(0, '127.0.0.1', () => console.log('http://127.0.0.1:' + server.address().port));`;

export const workshop = mkdtempSync(join(tmpdir(), 'nest-cluster-tarballs-'));
let registry: ChildProcess;
let origin: string;

beforeAll(async () => {
  const child = spawn(process.execPath, ['-e', REGISTRY], { cwd: workshop });
  registry = child;
  origin = String(await once(child.stdout, 'data')).trim();
});

afterAll(() => {
  registry.kill();
  rmSync(workshop, { recursive: true, force: true });
});

/** Installs the tarballs in the folder `vendor` of the application, runs `nest add`, and installs again from the lock file. */
export function install(shop: string, manager: string, fromLock: readonly string[]): void {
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
  expect(readFileSync(join(workshop, 'requests'), 'utf8')).toBe('');
}
