/** The places that keep data, and how that data gets into the file of a fixture and back. */
import { execFileSync } from 'node:child_process';
import { copyFileSync, mkdirSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { startEtcd, urlOf as etcdUrl } from '../../engines/etcd-server.js';
import { startNats } from '../../engines/nats-server.js';
import type { Scope } from '../../engines/nodes.js';
import { dumpToFile, PostgresServer, restoreDump, urlOf } from '../../engines/postgres-server.js';
import { ask, startRedis } from '../../engines/redis-server.js';
import type { ServerProcess } from '../../engines/server-process.js';

export interface Medium {
  /** The variables of a node that uses it. */
  readonly env: Readonly<Record<string, string>>;
  save(fixture: string): Promise<void> | void;
  load(fixture: string): Promise<void> | void;
}

export interface Setting {
  readonly release: string;
  readonly scope: Scope;
  /** A folder of this test. The file `export` in it is the export that a node writes or reads. */
  readonly folder: string;
}

const pack = (fixture: string, folder: string): void =>
  void execFileSync('tar', ['czSf', fixture, '--exclude=*.tmp', '-C', folder, '.']);
const unpack = (fixture: string, folder: string): void =>
  void execFileSync('tar', ['xzf', fixture, '-C', folder]);

/** Before 0.2.0, the nodes were always a mesh, which could keep its store and its lease in an engine. */
function envOfEngine(release: string, name: string, url: string, access: Medium['env']): Medium['env'] {
  if (release < '0.2.0') return { CLUSTER_STORE: name, CLUSTER_LEADERSHIP: name, ...access };
  const hasIndex = release >= '0.3.0' && ['postgres', 'redis'].includes(name);
  return { CLUSTER_ENGINE: url, ...(hasIndex && { CLUSTER_SCHEDULES: 'indexed' }) };
}

/** The fixture is the folder of the server. */
function inFolderOf(server: ServerProcess, env: Medium['env'], flush?: () => Promise<unknown>): Medium {
  return {
    env,
    async save(fixture) {
      await flush?.();
      await server.kill('SIGTERM');
      pack(fixture, server.folder);
    },
    async load(fixture) {
      await server.kill();
      for (const name of readdirSync(server.folder)) rmSync(join(server.folder, name), { recursive: true });
      unpack(fixture, server.folder);
      await server.start();
    },
  };
}

/** By the end of the name of a fixture. */
export const MEDIA: Readonly<Record<string, (setting: Setting) => Promise<Medium> | Medium>> = {
  async 'postgres.dump'({ release, scope }) {
    const url = urlOf(scope.own(await PostgresServer.start()).port);
    return {
      env: envOfEngine(release, 'postgres', url, { CLUSTER_POSTGRES_URL: url }),
      save: (fixture) => dumpToFile(url, fixture),
      load: (fixture) => restoreDump(url, fixture),
    };
  },
  async 'redis.tar.gz'({ release, scope }) {
    // Under this policy, releases from 0.4.0 on store sessions without a TTL.
    const policy = release === '0.4.0' ? ['--maxmemory', '64mb', '--maxmemory-policy', 'volatile-lru'] : [];
    const server = scope.own(await startRedis(...policy));
    const url = `redis://127.0.0.1:${server.port}`;
    const env = envOfEngine(release, 'redis', url, { CLUSTER_REDIS_URL: url });
    return inFolderOf(server, env, () => ask(server.port, 'SAVE'));
  },
  async 'etcd.tar.gz'({ release, scope }) {
    const server = scope.own(await startEtcd());
    const access = { CLUSTER_ETCD_ENDPOINTS: etcdUrl(server) };
    return inFolderOf(server, envOfEngine(release, 'etcd', `etcd://127.0.0.1:${server.port}`, access));
  },
  async 'nats.tar.gz'({ release, scope }) {
    const server = scope.own(await startNats());
    const address = `127.0.0.1:${server.port}`;
    return inFolderOf(
      server,
      envOfEngine(release, 'nats', `nats://${address}`, { CLUSTER_NATS_SERVERS: address }),
    );
  },
  'disk.tar.gz'({ folder }) {
    const directory = join(folder, 'disk');
    mkdirSync(directory, { mode: 0o700 });
    return {
      env: { CLUSTER_STORE_DIRECTORY: directory },
      save: (fixture) => pack(fixture, directory),
      load: (fixture) => unpack(fixture, directory),
    };
  },
  async 'export.jsonl'(setting) {
    const file = join(setting.folder, 'export');
    // Only an index takes large data.
    const env = setting.release >= '0.7.0' ? (await MEDIA['redis.tar.gz']!(setting)).env : {};
    return {
      env,
      save: (fixture) => copyFileSync(file, fixture),
      load: (fixture) => copyFileSync(fixture, file),
    };
  },
};
