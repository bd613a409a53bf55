// What system tests need besides Node. scripts/ci-packages.sh installs the programs.
import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';

const POSTGRES = '/usr/lib/postgresql';
const FOLDERS = [
  ...(process.env.PATH ?? '').split(delimiter),
  '/usr/sbin',
  '/usr/local/kubebuilder/bin',
  '/usr/local/nats',
  ...(existsSync(POSTGRES) ? readdirSync(POSTGRES).map((version) => join(POSTGRES, version, 'bin')) : []),
];

/** @type {(command: string, ...args: string[]) => boolean} */
const works = (command, ...args) =>
  spawnSync(command, args, { stdio: 'ignore', timeout: 60_000 }).status === 0;

/** @type {Record<string, string>} */
const RELEASES = JSON.parse(readFileSync(new URL('../test/support/releases.json', import.meta.url), 'utf8'));

/**
 * Needs that are not the name of a program.
 *
 * @type {Record<string, () => boolean>}
 */
const PROBES = {
  Linux: () => process.platform === 'linux',
  root: () => process.getuid?.() === 0 && works('unshare', '-n', 'true'),
  namespaces: () => works('unshare', process.getuid?.() === 0 ? '-m' : '-rm', 'true'),
  'the git history': () => works('git', 'cat-file', '-e', Object.values(RELEASES).at(-1) ?? ''),
  'a package registry': () => works('npm', 'view', 'rxjs', 'name', '--prefer-online', '--fetch-retries=0'),
};

/**
 * The start of a path, and what its spec files need.
 *
 * @type {Record<string, readonly string[]>}
 */
const NEEDS = {
  'test/application/': ['Linux', 'initdb', 'redis-server', 'a package registry'],
  'test/browser/': ['chromium-headless-shell'],
  'test/browser/cuts': ['root', 'ip', 'nft'],
  'test/browser/incidents': ['Linux', 'initdb', 'pgbouncer', 'redis-server'],
  'test/browser/many-schedules': ['initdb', 'pgbouncer', 'redis-server'],
  'test/browser/own-node': ['nginx'],
  'test/chaos/chaos': ['root', 'ip', 'nft', 'initdb', 'redis-server'],
  'test/cluster/demo-strategies': ['Linux', 'namespaces', 'nsd'],
  'test/cluster/disk-full': ['root'],
  'test/cluster/engine-faults': ['Linux', 'the git history', 'tar', 'initdb', 'redis-server'],
  'test/cluster/host-names': ['Linux', 'namespaces'],
  'test/cluster/local-users': ['Linux', 'namespaces'],
  'test/cluster/released-engines': ['the git history', 'tar', 'initdb'],
  'test/cluster/releases': ['the git history', 'tar'],
  'test/cluster/setups': ['Linux', 'curl', 'initdb', 'nsd'],
  'test/cluster/stored-data': ['tar', 'etcd', 'initdb', 'nats-server', 'redis-server'],
  'test/docs/deployment': ['nsd'],
  'test/docs/runbooks.system': ['jq'],
  'test/features/module/private-apis.long': ['a package registry', 'initdb', 'nats-server'],
  'test/features/tracing/': ['a package registry'],
  'test/hosts/': ['root', 'ip', 'nft'],
  'test/hosts/containers': ['nsenter', 'setsid'],
  'test/hosts/epmd': ['epmd'],
  'test/integration/dns': ['nsd'],
  'test/integration/engines/etcd': ['etcd'],
  'test/integration/engines/mikro-orm': ['Linux', 'a package registry', 'initdb', 'pgbouncer'],
  'test/integration/engines/nats': ['nats-server'],
  'test/integration/engines/postgres': ['Linux', 'initdb', 'pgbouncer'],
  'test/features/sessions/evicting-redis': ['redis-server'],
  'test/integration/engines/redis': ['redis-server'],
  'test/integration/epmd': ['erl', 'epmd'],
  'test/features/alerts/stories': ['promtool'],
  'test/integration/kubernetes-client-1': ['Linux', 'a package registry', 'etcd', 'kube-apiserver'],
  'test/integration/prometheus': ['prometheus', 'promtool'],
  'test/long/alert-setups': ['promtool'],
  'test/long/compose': ['root', 'ip', 'curl', 'a package registry'],
  'test/long/released-stories': ['the git history', 'tar'],
  'test/long/days': ['the git history', 'tar'],
  'test/long/days-on-servers': ['Linux', 'initdb', 'redis-server'],
  'test/long/deploys': ['root', 'ip', 'nft', 'redis-server'],
  'test/long/disk': ['a package registry'],
  'test/long/from-bull': ['a package registry', 'initdb', 'redis-server'],
  'test/long/fuzz': ['Linux'],
  'test/long/getting-started': ['a package registry', 'initdb'],
  'test/long/only-postgres': ['a package registry', 'initdb'],
  'test/long/peers': ['a package registry', 'etcd', 'initdb', 'nats-server', 'redis-server'],
  'test/long/private-apis': ['Linux', 'a package registry', 'initdb', 'nats-server', 'redis-server'],
  'test/long/registry': ['Linux', 'a package registry', 'initdb'],
  'test/long/runtimes': ['a package registry', 'openssl'],
  'test/long/server-versions': ['Linux', 'micromamba', 'pgbouncer'],
  'test/package/released-manual': ['the git history', 'tar', 'nsd', 'jq', 'initdb'],
  'test/long/leaks': ['Linux', 'a package registry', 'initdb', 'redis-server', 'etcd', 'nats-server'],
  'test/long/postgres-channels': ['the git history', 'tar', 'initdb'],
  'test/package/': ['a package registry'],
  'test/package/image': ['root'],
};

/** @type {Map<string, boolean>} */
const known = new Map();

/** @type {(need: string) => boolean} */
function isMet(need) {
  if (!known.has(need))
    known.set(need, PROBES[need]?.() ?? FOLDERS.some((folder) => existsSync(join(folder, need))));
  return known.get(need) === true;
}

/**
 * What this machine lacks for a spec file, whose path is relative to the root and has slashes.
 *
 * @type {(path: string) => string[]}
 */
export function missingFor(path) {
  return Object.entries(NEEDS)
    .flatMap(([start, needs]) => (path.startsWith(start) ? needs : []))
    .filter((need) => !isMet(need));
}
