// Runs the specs that depend most on other packages in a copy of the checkout that has their newest versions.
import { execFileSync, spawnSync } from 'node:child_process';
import { chmodSync, cpSync, existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { readManifest, writeManifest } from './manifest.ts';
import { readPeerRanges } from './peer-ranges.ts';
import { findNpm } from './tarballs.ts';

/** Applications have these beside the adapters, although no manifest of ours names them. */
const COMPANIONS = /^(@nestjs\/|@fastify\/|(cache-manager|keyv|graphql|passport|socket\.io-client|ws)$)/;
/** By command of scripts/test.ts. */
const SPECS: Readonly<Record<string, readonly string[]>> = {
  node: [
    'test/features/(module|cache|sessions|socket-io|throttler)/',
    'test/features/(leadership/leader-only|jobs/request-scope)',
    'test/backends/(application-code|cache|cluster-|early-|lock-store|shared-fate|socket-io|start-gate|throttler|web-sessions)',
    'libs/core/src/(module/(cluster.module|mocks|shutdown)|node/events/|host/|leadership/leader-only|schematics/)',
    'libs/(aws|cache|graphql|locks|microservices|postgres|prometheus|redis|session|socket-io|terminus|throttler)/src/',
  ],
  system: [
    'test/system/engines/connections',
    'test/system/features/(answered-requests|clean-context|mock-timers|evicting-redis|failover|socket-io|counts-in-engine|throttler)',
  ],
  long: ['test/long/kubernetes/client-1', 'test/long/package/peers', 'test/long/features/private-apis'],
};
/** The other tests of these specs install the lowest versions. */
const TESTS = '^(?![^]*(lowest versions|beside old clients))';

const root = fileURLToPath(new URL('..', import.meta.url));
const copy = mkdtempSync(join(tmpdir(), 'nest-cluster-newest-'));

/** npm hands its own folder to the scripts that it starts. */
function runNode(...args: readonly string[]): boolean {
  const env = { ...process.env, npm_config_local_prefix: copy, npm_execpath: findNpm() };
  return spawnSync(process.execPath, args, { cwd: copy, env, stdio: 'inherit' }).status === 0;
}

function copyCheckout(): void {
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

/** Without a lock file, npm takes the newest version of each range that runs on this Node. It follows the tag `latest` on any Node. */
function widenRanges(): string[] {
  const manifest = readManifest(copy);
  const companions = Object.keys(manifest.devDependencies ?? {}).filter((name) => COMPANIONS.test(name));
  const ranges = { ...Object.fromEntries(companions.map((name) => [name, 'latest'])), ...readPeerRanges() };
  writeManifest(copy, { ...manifest, devDependencies: { ...manifest.devDependencies, ...ranges } });
  return Object.keys(ranges).sort();
}

try {
  copyCheckout();
  const names = widenRanges();
  // The newest versions do not all accept each other yet.
  if (!runNode(findNpm(), 'install', '--include=dev', '--legacy-peer-deps', '--loglevel=error'))
    throw new Error('The newest versions could not be installed.');
  const versions = names.map(
    (name) => `VERSION ${name} ${readManifest(join(copy, 'node_modules', name)).version}`,
  );
  // The specs are written against the types of the locked versions.
  if (!runNode('node_modules/typescript-7/bin/tsc', '-b', '--noCheck'))
    throw new Error('The copy could not be compiled.');
  console.log(versions.join('\n'));
  const results = Object.entries(SPECS).map(([command, specs]) =>
    runNode('scripts/test.ts', command, ...specs, `--testNamePattern=${TESTS}`),
  );
  process.exitCode = results.includes(false) ? 1 : 0;
} finally {
  rmSync(copy, { recursive: true, force: true });
}
