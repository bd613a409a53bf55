/** `nest add @nest-cluster/core` in new applications of the Nest CLI. They are built and tested, and one node of each starts. */
import { spawn } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Scope } from '../../system/engines/nodes.js';
import { describePostgres, execute, PostgresServer, urlOf } from '../../system/engines/postgres-server.js';
import { freePort } from '../../support/free-port.js';
import { linesOf } from '../../support/lines.js';
import { packInto, run } from '../../support/packing.js';
import { until } from '../../support/until.js';
import { generateApplication } from './generated-application.js';

const MINUTES = 60_000;
const INSTALL = ['install', '--no-audit', '--no-fund', '--loglevel=error'];
const ADD = ['nest', 'add', '@nest-cluster/core', '--skip-install'];

const scope = Scope.ofEachTest();
let workshop: string;
beforeAll(() => (workshop = mkdtempSync(join(tmpdir(), 'nest-cluster-add-'))));
afterAll(() => rmSync(workshop, { recursive: true, force: true }));

/** Returns the folder of a new application with these packages of ours and of others. */
function createApplication(
  name: string,
  version: 11 | 12,
  ours: readonly string[],
  others: readonly string[],
): string {
  const tarballs = packInto(workshop, ['protocol', 'core', ...ours]);
  const folder = generateApplication(workshop, version, name);
  run(folder, 'npm', [...INSTALL, ...others, ...tarballs]);
  return folder;
}

async function useLeader(
  cwd: string,
  settings: Readonly<Record<string, string>>,
  use: (get: (path: string) => Promise<Response>) => Promise<void>,
): Promise<void> {
  const env = { ...process.env, PORT: `${await freePort()}`, ...settings };
  const node = spawn(process.execPath, ['dist/main.js'], { cwd, env });
  const log = linesOf(node);
  const gone = new Promise((resolve) => node.once('exit', resolve));
  try {
    await until('it leads', () => log.some((line) => line.includes('this node leads')));
    await use((path) => fetch(`http://127.0.0.1:${env.PORT}${path}`));
  } finally {
    node.kill('SIGTERM');
    await gone;
  }
}

it.each([11, 12] as const)(
  'a new application of Nest %s is a node of a cluster after `nest add`',
  async (version) => {
    const others = ['@nestjs/terminus', '@willsoto/nestjs-prometheus', 'prom-client'];
    const shop = createApplication(`shop${version}`, version, ['terminus', 'prometheus'], others);
    run(shop, 'npx', [...ADD, '--strategy', 'gossip', '--size', '1']);
    run(shop, 'npm', ['run', 'build']);
    for (const script of ['test', 'test:e2e', 'test:e2e'])
      run(shop, 'npm', ['run', script], { CLUSTER_STORE_DIRECTORY: 'data' });
    expect(existsSync(join(shop, 'data'))).toBe(false);
    await useLeader(shop, { GOSSIP_PORT: `${await freePort()}`, CLUSTER_BIND: '127.0.0.1' }, async (get) => {
      await until('it is ready', async () => (await get('/health/cluster/ready')).ok);
      expect(await (await get('/metrics')).text()).toContain('cluster_');
    });
  },
  10 * MINUTES,
);

it(
  'a new application of Nest 11 gets all that a StatefulSet needs, and still runs alone',
  async () => {
    const shop = createApplication('pods', 11, [], []);
    packInto(workshop, ['protocol', 'core', 'disk', 'terminus', 'management']);
    const main = join(shop, 'src/main.ts');
    writeFileSync(
      main,
      readFileSync(main, 'utf8').replace('await app.listen', "app.setGlobalPrefix('api');\n  $&"),
    );
    run(shop, 'npx', [
      ...ADD,
      '--strategy',
      'statefulset',
      '--management',
      '--image',
      'registry.example/pods:2',
    ]);
    run(shop, 'npm', ['run', 'build']);
    run(shop, 'npm', ['run', 'test:e2e']);
    const manifest = readFileSync(join(shop, 'k8s/base/statefulset.yaml'), 'utf8');
    expect(manifest).toContain('image: registry.example/pods:2\n');
    const probes = manifest.match(/(?<= path: )\/\S+/g) ?? [];
    expect(probes).toHaveLength(3);
    await useLeader(shop, { GOSSIP_PORT: `${await freePort()}`, CLUSTER_BIND: '127.0.0.1' }, async (get) => {
      for (const path of probes) await until(`${path} succeeds`, async () => (await get(path)).ok);
      expect((await get('/api/cluster')).status).toBe(401);
    });
  },
  10 * MINUTES,
);

describePostgres('an application with a client of PostgreSQL', () => {
  it(
    'gets that engine, if nobody answers the question',
    async () => {
      const shop = createApplication('guest', 11, ['postgres'], ['pg']);
      run(shop, 'npx', ADD);
      const read = (path: string): string => readFileSync(join(shop, path), 'utf8');
      expect(read('compose.cluster.yaml')).toContain('CLUSTER_ENGINE: postgres:');
      expect(read('src/app.module.ts')).toContain('ClusterModule.forRoot()');
      run(shop, 'npm', ['run', 'build']);
      const server = scope.own(await PostgresServer.start());
      const leases = `select cluster from nest_cluster.nest_cluster_leases where cluster !~ ' secret$'`;
      await useLeader(shop, { CLUSTER_ENGINE: urlOf(server.port) }, async () =>
        expect(await execute(server.port, leases)).toEqual([{ cluster: 'guest' }]),
      );
    },
    10 * MINUTES,
  );
});
