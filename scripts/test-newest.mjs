// Runs the specs that depend most on other packages in a copy of the checkout that has their newest versions: npm run test:newest
// Words after `--` replace the selection of specs.
import { execFileSync, spawnSync } from 'node:child_process';
import { chmodSync, cpSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { readPeerRanges } from './peer-ranges.ts';
import { findNpm } from './tarballs.ts';

/** Applications have these beside the adapters, although no manifest of ours names them. */
const COMPANIONS = /^(@nestjs\/|@fastify\/|(cache-manager|keyv|graphql|passport|socket\.io-client|ws)$)/;
const SPECS = [
  'test/features/module/',
  'test/features/leadership/leader-only',
  'test/features/jobs/request-scope',
  'libs/core/src/(module/(cluster.module|mocks|shutdown)|node/events/|host/|leadership/leader-only)',
  'libs/core/src/schematics/',
  'libs/(aws|cache|graphql|locks|microservices|postgres|prometheus|redis|session|socket-io|terminus|throttler)/src/',
  'test/features/(cache|sessions|socket-io|throttler)/[^/]*(?<![.]long)[.]spec',
  'test/integration/engines/connections',
  'test/integration/kubernetes-client-1',
  'test/long/peers',
];
/** The other tests of these specs bound time, or install the lowest versions. */
const TESTS = '^(?![^]*(\\(timed\\)|lowest versions|beside old clients))';

const root = fileURLToPath(new URL('..', import.meta.url));
const copy = mkdtempSync(join(tmpdir(), 'nest-cluster-newest-'));

/** @param {string} path */
const readJson = (path) => JSON.parse(readFileSync(join(copy, path), 'utf8'));

/** npm hands its own folder to the scripts that it starts. @param {...string} args @returns {boolean} */
function runNode(...args) {
  const env = { ...process.env, npm_config_local_prefix: copy, npm_execpath: findNpm() };
  return spawnSync(process.execPath, args, { cwd: copy, env, stdio: 'inherit' }).status === 0;
}

function copyCheckout() {
  const listed = execFileSync('git', ['ls-files', '-z', '--cached', '--others', '--exclude-standard'], {
    cwd: root,
    encoding: 'utf8',
  });
  for (const path of listed.split('\0'))
    if (path !== '' && path !== 'package-lock.json' && existsSync(join(root, path)))
      cpSync(join(root, path), join(copy, path));
  // PostgreSQL runs as another user.
  chmodSync(copy, 0o755);
}

/**
 * Without a lock file, npm takes the newest version of each range that runs on this Node. It follows the tag `latest` on any Node.
 *
 * @returns {string[]}
 */
function widenRanges() {
  const manifest = readJson('package.json');
  const companions = Object.keys(manifest.devDependencies).filter((name) => COMPANIONS.test(name));
  const ranges = { ...Object.fromEntries(companions.map((name) => [name, 'latest'])), ...readPeerRanges() };
  Object.assign(manifest.devDependencies, ranges);
  writeFileSync(join(copy, 'package.json'), JSON.stringify(manifest));
  return Object.keys(ranges).sort();
}

try {
  copyCheckout();
  const names = widenRanges();
  // The newest versions do not all accept each other yet.
  if (!runNode(findNpm(), 'install', '--include=dev', '--legacy-peer-deps', '--loglevel=error'))
    throw new Error('The newest versions could not be installed.');
  const versions = names.map(
    (name) => `VERSION ${name} ${readJson(`node_modules/${name}/package.json`).version}`,
  );
  // The specs are written against the types of the locked versions.
  if (!runNode('node_modules/typescript-7/bin/tsc', '-b', '--noCheck'))
    throw new Error('The copy could not be compiled.');
  console.log(versions.join('\n'));
  const specs = process.argv.length > 2 ? process.argv.slice(2) : SPECS;
  const options = ['--selectProjects=specs', '--maxWorkers=100%', `--testNamePattern=${TESTS}`];
  process.exitCode = runNode('scripts/test.mjs', 'system', ...options, '--testPathPatterns', ...specs)
    ? 0
    : 1;
} finally {
  rmSync(copy, { recursive: true, force: true });
}
