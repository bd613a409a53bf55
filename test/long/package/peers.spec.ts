/** The packages with the lowest and the newest version of each peer dependency, and beside old clients. */
import { execFile } from 'node:child_process';
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { readPeerRanges } from '../../../scripts/peer-ranges.js';
import { documented } from '../../system/engines/documented.js';
import { startEtcd, urlOf as etcdUrl } from '../../system/engines/etcd-server.js';
import { addressOf, startNats } from '../../system/engines/nats-server.js';
import { Scope } from '../../system/engines/nodes.js';
import { PostgresServer, urlOf as postgresUrl } from '../../system/engines/postgres-server.js';
import { startRedis } from '../../system/engines/redis-server.js';
import { freePorts } from '../../support/free-port.js';
import { OTHER_MESHES } from './mesh-sources.js';

type Versions = Readonly<Record<string, string>>;

const LIBS = join(__dirname, '../../../libs');
const manifestOf = (lib: string): object => JSON.parse(readFileSync(join(LIBS, lib, 'package.json'), 'utf8'));

const RANGES: Versions = readPeerRanges();
const NEST = RANGES['@nestjs/core'] ?? '';
const NEWEST: Versions = {
  ...RANGES,
  '@nestjs/platform-express': NEST,
  '@nestjs/websockets': NEST,
  'socket.io-client': '^4.7.0',
  graphql: '^16.0.0',
};
const LOWEST: Versions = Object.fromEntries(
  Object.entries(NEWEST).map(([name, range]) => [name, /[\d.]+/.exec(range)?.[0] ?? '']),
);

jest.setTimeout(10 * 60_000);

const scope = Scope.ofEachTest();
const execute = promisify(execFile);

/** An application with copies of the built packages, and these versions. */
async function install(
  libs: readonly string[],
  versions: Versions,
  ...flags: readonly string[]
): Promise<string> {
  const cwd = mkdtempSync(join(tmpdir(), 'nest-cluster-peers-'));
  scope.defer(() => rmSync(cwd, { recursive: true, force: true }));
  for (const lib of libs) {
    cpSync(join(LIBS, lib, 'dist'), join(cwd, 'libs', lib, 'dist'), { recursive: true });
    writeFileSync(
      join(cwd, 'libs', lib, 'package.json'),
      JSON.stringify({ ...manifestOf(lib), scripts: {} }),
    );
  }
  const own = Object.fromEntries(libs.map((lib) => [`@nest-cluster/${lib}`, `file:libs/${lib}`]));
  // Nest's package would bring its own.
  const overrides = { 'socket.io': versions['socket.io'] };
  writeFileSync(
    join(cwd, 'package.json'),
    JSON.stringify({ dependencies: { ...own, ...versions }, overrides }),
  );
  cpSync(join(__dirname, '../../programs/peers-node.mjs'), join(cwd, 'main.mjs'));
  await execute(
    'npm',
    [
      'install',
      '--install-links',
      '--ignore-scripts',
      '--prefer-offline',
      '--no-audit',
      '--no-fund',
      ...flags,
    ],
    { cwd },
  );
  return cwd;
}

/** The parts that have ended. */
async function run(cwd: string, parts: readonly string[], servers: Versions): Promise<readonly string[]> {
  const leases = ['ETCD', 'NATS', 'POSTGRES', 'REDIS'].map((system) => [
    `CLUSTER_${system}_LEASE_MS`,
    '2000',
  ]);
  const node = {
    CLUSTER_BIND: '127.0.0.1',
    CLUSTER_PORT: String(await freePorts(2, '127.0.0.1')),
    CLUSTER_SIZE: '1',
    CLUSTER_SECRET: 'the secret of this test only',
  };
  const env = { ...Object.fromEntries(leases), ...node, ...servers };
  const { stdout } = await execute(process.execPath, ['main.mjs', ...parts], {
    cwd,
    env,
    timeout: 240_000,
    killSignal: 'SIGKILL',
  });
  return stdout.trim().split('\n');
}

const redisUrl = async (): Promise<string> => `redis://${addressOf(scope.own(await startRedis()))}`;

it.each([
  // The lowest versions do not all accept each other.
  ['lowest', LOWEST, ['--legacy-peer-deps']],
  ['newest', NEWEST, []],
])(
  'runs each package, and the examples of docs/deploy/engines.md, with the %s versions',
  async (_, versions, flags) => {
    const cwd = await install(readdirSync(LIBS), versions, ...flags);
    const examples = [...documented('ClusterModule.forRoot'), ...OTHER_MESHES].map((code, index) => {
      writeFileSync(join(cwd, `example-${index}.mjs`), code);
      return `./example-${index}.mjs`;
    });
    const parts = [
      ...examples,
      'redisUrl',
      'nodeRedis',
      'postgresUrl',
      'postgresJs',
      'cron',
      'aws',
      'kubernetes',
      'testingModule',
      'adapters',
    ];
    const servers = {
      REDIS_URL: await redisUrl(),
      DATABASE_URL: postgresUrl(scope.own(await PostgresServer.start()).port),
      ETCD_URLS: etcdUrl(scope.own(await startEtcd())),
      NATS_URL: addressOf(scope.own(await startNats())),
    };
    expect(await run(cwd, parts, servers)).toEqual(parts);
  },
);

it('installs and runs beside old clients that the application has for something else', async () => {
  const old = { redis: '4', cron: '2', pg: '7', postgres: '1', ioredis: '4', '@nestjs/schedule': '*' };
  const cwd = await install(['protocol', 'core', 'redis', 'postgres'], old);
  const servers = { REDIS_URL: await redisUrl() };
  expect(await run(cwd, ['cron', 'redisUrl'], servers)).toEqual(['cron', 'redisUrl']);
  await expect(run(cwd, ['nodeRedis'], servers)).rejects.toThrow('version 5 or later');
});
