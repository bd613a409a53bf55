/** Version 1 of the Kubernetes client on a real API server. The checkout has version 2. */
import { fork } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePorts } from '../../support/free-port.js';
import { run } from '../../support/packing.js';
import { until } from '../../support/until.js';
import { Scope } from '../../system/engines/nodes.js';
import { realApiServer } from '../../system/kubernetes/api-server.js';
import { pod, pods } from '../../system/kubernetes/objects.js';

const LIBS = join(__dirname, '../../../libs');
const CLIENT = '@kubernetes/client-node';
const scope = Scope.ofEachTest();
const readJson = (...path: string[]) => JSON.parse(readFileSync(join(...path), 'utf8'));

function install(): string {
  const folder = mkdtempSync(join(tmpdir(), 'nest-cluster-client-1-'));
  scope.defer(() => rmSync(folder, { recursive: true, force: true }));
  const manifest = { dependencies: { [CLIENT]: '^1.4.0' } as Record<string, string> };
  for (const lib of ['protocol', 'core', 'kubernetes']) {
    cpSync(join(LIBS, lib, 'dist'), join(folder, lib, 'dist'), { recursive: true });
    writeFileSync(
      join(folder, lib, 'package.json'),
      JSON.stringify({ ...readJson(LIBS, lib, 'package.json'), scripts: {} }),
    );
    manifest.dependencies[`@nest-cluster/${lib}`] = `file:${lib}`;
  }
  writeFileSync(join(folder, 'package.json'), JSON.stringify(manifest));
  run(folder, 'npm', [
    'install',
    '--install-links',
    '--ignore-scripts',
    '--no-bin-links',
    '--no-audit',
    '--no-fund',
  ]);
  cpSync(join(__dirname, '../../system/kubernetes/client-1-node.mjs'), join(folder, 'main.mjs'));
  return folder;
}

it('finds a peer that appears later, elects one leader, and replaces it after a kill', async () => {
  const cwd = install();
  expect(readJson(cwd, 'node_modules', CLIENT, 'package.json').version).toMatch(/^1\./);
  const server = scope.own(await realApiServer());
  // An endpoint slice takes no address of loopback.
  const rules = [
    { apiGroups: [''], resources: ['pods'], verbs: ['list', 'watch'] },
    {
      apiGroups: ['coordination.k8s.io'],
      resources: ['leases'],
      verbs: ['create', 'get', 'list', 'update', 'watch'],
    },
  ];
  await server.setRules(rules);
  const port = await freePorts(2, '127.0.0.1');
  const nodes = ['127.0.0.2', '127.0.0.3'].map((ip, at) => {
    const env = {
      KUBECONFIG: server.kubeConfigFile,
      CLUSTER_BIND: ip,
      CLUSTER_PORT: String(port),
      CLUSTER_SECRET: 'the secret of this test only',
    };
    const child = fork('main.mjs', {
      cwd,
      env,
      execArgv: [],
    });
    scope.defer(() => void child.kill('SIGKILL'));
    const node = { ip, name: `shop-${at}`, child, members: 0, leads: false };
    child.on('message', (state) => Object.assign(node, state));
    return node;
  });
  await until('both run alone', () => nodes.every(({ members }) => members === 1));

  for (const { name, ip } of nodes) {
    const object = pod(name, ip) as { spec: { containers: [{ ports: [{ containerPort: number }] }] } };
    object.spec.containers[0].ports[0].containerPort = port;
    await server.send('POST', pods(server.namespace), object);
    expect((await server.send('PUT', `${pods(server.namespace)}/${name}/status`, object)).status).toBe(200);
  }
  const leaders = () => nodes.filter(({ leads }) => leads);
  await until(
    'they have met, and one leads',
    () => nodes.every(({ members }) => members === 2) && leaders().length === 1,
  );

  const follower = nodes.find(({ leads }) => !leads);
  leaders()[0]?.child.kill('SIGKILL');
  await until('the other one leads', () => follower?.leads === true);
}, 600_000);
