/** New projects of the Nest CLI go through `nest add`. The image of each application is replayed, and answers the probes of its manifest. */
import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, delimiter, join } from 'node:path';
import { freePort } from '../../support/free-port.js';
import { linesOf } from '../../support/lines.js';
import { packInto, run } from '../../support/packing.js';
import { replayImage } from '../../support/replayed-image.js';
import { until } from '../../support/until.js';
import { generateApplication } from './generated-application.js';

const NEST = join(__dirname, '../../../node_modules/.bin/nest');
const ADD = ['add', '@nest-cluster/core', '--skip-install', '--strategy', 'statefulset'];
const RSPACK = [
  '@rspack/core',
  'fork-ts-checker-webpack-plugin',
  'tsconfig-paths-webpack-plugin',
  'webpack-node-externals',
];
const TIMEOUT_MS = 1_800_000;

/** With this variable, the projects stay in its folder, for a trial on a real platform. */
const kept = process.env['NEST_ADD_PROJECTS'];
const workshop = kept ?? mkdtempSync(join(tmpdir(), 'nest-cluster-matrix-'));
afterAll(() => kept === undefined && rmSync(workshop, { recursive: true, force: true }));

const env = {
  // With `test`, the CLI does not move the first application into a new monorepo.
  NODE_ENV: '',
  npm_config_audit: 'false',
  npm_config_prefer_offline: 'true',
  PATH: [join(workshop, 'tools/node_modules/.bin'), process.env['PATH']].join(delimiter),
};
// Not the newest version, so that an image must name it.
beforeAll(() => run(workshop, 'npm', ['install', '--prefix', 'tools', 'pnpm@10'], env), TIMEOUT_MS);

function createProject(label: string, manager: string, options: readonly string[] = []): string {
  const quiet = ['--skip-git', '--skip-install', '--skip-tests', '--skip-skills', '--no-observe'];
  if (manager === 'npm') generateApplication(workshop, 12, 'shop', label);
  else run(workshop, NEST, ['new', 'shop', '--directory', label, '-p', manager, ...quiet, ...options], env);
  const folder = join(workshop, label);
  mkdirSync(join(folder, 'vendor'));
  for (const file of packInto(workshop, ['protocol', 'core', 'disk', 'terminus']))
    cpSync(file, join(folder, 'vendor', basename(file)));
  run(
    folder,
    'sh',
    ['-c', `${manager} add ./vendor/nest-cluster-protocol-* ./vendor/nest-cluster-core-*`],
    env,
  );
  return folder;
}

function setBuilder(folder: string, builder: string): void {
  const path = join(folder, 'nest-cli.json');
  const settings = JSON.parse(readFileSync(path, 'utf8')) as { compilerOptions: object };
  writeFileSync(
    path,
    JSON.stringify({ ...settings, compilerOptions: { ...settings.compilerOptions, builder } }),
  );
}

/** Resolves with the log of the application, once it has answered each probe. */
async function probeImage(
  folder: string,
  dockerfile: string,
  manifests: string,
  name: string,
): Promise<string> {
  const stages = mkdtempSync(join(workshop, 'image-'));
  const filter = (path: string): boolean => !['node_modules', 'dist'].includes(basename(path));
  cpSync(folder, join(stages, 'context'), { recursive: true, filter });
  const image = replayImage(stages, join(folder, dockerfile));
  const manifest = readFileSync(join(folder, manifests, 'base/statefulset.yaml'), 'utf8');
  expect(manifest).toContain(`image: ${name}:1\n`);
  const probes = manifest.match(/(?<= path: )\/\S+/g) ?? [];
  expect(probes).toHaveLength(3);
  const PORT = String(await freePort());
  const alone = {
    CLUSTER_SINGLE_HOST: 'true',
    CLUSTER_NAME: randomUUID(),
    CLUSTER_GOSSIP_PORT: String(await freePort()),
  };
  const node = spawn(process.execPath, image.command.slice(1), {
    cwd: image.folder,
    env: { ...image.env, ...alone, PORT },
  });
  const [log, ended] = [linesOf(node), once(node, 'close')];
  try {
    for (const path of probes)
      await until(`${path} succeeds`, async () => (await fetch(`http://127.0.0.1:${PORT}${path}`)).ok);
    return log.join('\n');
  } catch (cause) {
    throw new Error(log.join('\n'), { cause });
  } finally {
    node.kill('SIGKILL');
    await ended;
    rmSync(stages, { recursive: true, force: true });
  }
}

describe.each(['npm', 'pnpm'])('with %s', (manager) => {
  it.each(['tsc', 'rspack'])(
    'a standard project that builds with %s',
    async (builder) => {
      const folder = createProject(`${manager}-standard-${builder}`, manager);
      if (builder === 'rspack') run(folder, manager, ['add', '-D', ...RSPACK], env);
      setBuilder(folder, builder);
      run(folder, NEST, ADD, env);
      expect(await probeImage(folder, 'Dockerfile', 'k8s', 'shop')).toContain('AppController');
    },
    TIMEOUT_MS,
  );

  it.each(['tsc', 'rspack'])(
    'a monorepo with two applications that builds with %s',
    async (builder) => {
      const folder = createProject(`${manager}-monorepo-${builder}`, manager);
      run(folder, NEST, ['generate', 'app', 'billing'], env);
      setBuilder(folder, builder);
      for (const project of ['shop', 'billing']) run(folder, NEST, [...ADD, '--project', project], env);
      expect(await probeImage(folder, 'Dockerfile', 'k8s', 'shop')).toContain('AppController');
      expect(await probeImage(folder, 'apps/billing/Dockerfile', 'k8s/billing', 'billing')).toContain(
        'BillingController',
      );
    },
    TIMEOUT_MS,
  );
});

it.each([
  ['one-file', ['--minimal']],
  ['javascript', ['--language', 'js']],
])(
  'a %s project',
  async (label, options) => {
    const folder = createProject(label, 'pnpm', options);
    run(folder, NEST, ADD, env);
    expect(await probeImage(folder, 'Dockerfile', 'k8s', 'shop')).toContain('AppController');
  },
  TIMEOUT_MS,
);

it(
  'a project without a root module fails, and gets the steps that are left',
  () => {
    const folder = createProject('unusual', 'pnpm');
    writeFileSync(join(folder, 'src/main.ts'), "await NestFactory.create(await loadModule('shop'));\n");
    expect(() => run(folder, NEST, ADD, env)).toThrow(/steps are left to you[^]*ClusterHealthController/);
  },
  TIMEOUT_MS,
);
