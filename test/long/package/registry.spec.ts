/** The release workflow and the owner's commands publish to a registry on loopback, and a new application installs from it. */
import { execFileSync, spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Scope } from '../../system/engines/nodes.js';
import { PostgresServer, urlOf } from '../../system/engines/postgres-server.js';
import { freePort } from '../../support/free-port.js';
import { createRepository, NPM_SETTINGS } from '../../support/installed-application.js';
import { linesOf } from '../../support/lines.js';
import { packedFolder, run } from '../../support/packing.js';
import { until } from '../../support/until.js';
import { generateApplication } from './generated-application.js';

type Variables = Readonly<Record<string, string>>;

const ROOT = join(__dirname, '../../..');
const MINUTES = 60_000;
const PAYMENTS = `import { Injectable, Module } from '@nestjs/common';
import { ClusterCrons, ClusterTick, HandlerFailedEvent, OnClusterSchedule, OnHandlerFailed, type ScheduleDecorator } from '@nest-cluster/core';
import * as Sentry from '@sentry/node';

Sentry.init({
  dsn: 'http://key@127.0.0.1/1',
  transport: (options) =>
    Sentry.createTransport(options, async ({ body }) => {
      console.log('tracked', String(body).replaceAll('\\n', ' '));
      return {};
    }),
});

interface Schedules {
  charge: { order: number };
}
const OnSchedule: ScheduleDecorator<Schedules> = OnClusterSchedule;

@Injectable()
class Payments {
  constructor(private readonly crons: ClusterCrons<Schedules>) {}

  async onApplicationBootstrap(): Promise<void> {
    await this.crons.schedule('charge', { name: 'first', delay: '1s', data: { order: 7 } });
  }

  async neverCalled(): Promise<void> {
    // @ts-expect-error The published types refuse wrong data.
    await this.crons.schedule('charge', { name: 'wrong', delay: '1s', data: { order: '7' } });
  }

  @OnSchedule('charge', { attempts: 1 })
  charge({ data }: ClusterTick<Schedules['charge']>): void {
    throw new Error('declined order ' + data.order);
  }

  @OnHandlerFailed()
  report({ error }: HandlerFailedEvent): void {
    Sentry.captureException(error);
  }
}

@Module({ providers: [Payments] })
export class PaymentsModule {}
`;

const scope = Scope.ofEachTest();
let workshop: string;

beforeAll(() => {
  workshop = mkdtempSync(join(tmpdir(), 'nest-cluster-registry-'));
});
afterAll(() => rmSync(workshop, { recursive: true, force: true }));

/** Returns the lines that the program prints. */
function startProgram(cwd: string, args: readonly string[], env: Variables = {}): readonly string[] {
  const child = spawn('node', args, { cwd, env: { ...process.env, ...NPM_SETTINGS, ...env } });
  const gone = once(child, 'close');
  scope.own({
    async close(): Promise<void> {
      child.kill('SIGKILL');
      await gone;
    },
  });
  return linesOf(child);
}

/** The registry has no uplink, so it knows only what this test publishes. */
async function startRegistry(): Promise<string> {
  const folder = mkdtempSync(join(workshop, 'registry-'));
  cpSync(join(__dirname, 'registry'), folder, { recursive: true });
  run(folder, 'npm', ['ci', '--ignore-scripts'], NPM_SETTINGS);
  const listen = `127.0.0.1:${await freePort()}`;
  const packages = { '@nest-cluster/*': { access: '$all', publish: '$all' } };
  const settings = {
    listen,
    packages,
    storage: 'storage',
    uplinks: {},
    web: { enable: false },
    log: { type: 'stdout', level: 'error' },
  };
  writeFileSync(join(folder, 'config.yaml'), JSON.stringify(settings));
  startProgram(folder, ['node_modules/.bin/verdaccio', '--config', 'config.yaml']);
  await until('the registry answers', async () => (await fetch(`http://${listen}/-/ping`)).ok, 2 * MINUTES);
  return `http://${listen}/`;
}

/** Returns the variables with which npm publishes to this registry, and to no other. */
function logIn(registry: string): Variables {
  const npmrc = join(workshop, 'publisher.npmrc');
  writeFileSync(
    npmrc,
    `@nest-cluster:registry=${registry}\n${registry.replace('http:', '')}:_authToken=${randomUUID()}\n`,
  );
  return {
    PATH: process.env['PATH'] ?? '',
    CI: 'true',
    GITHUB_SERVER_URL: 'https://git.example',
    GITHUB_REPOSITORY: 'owner/name',
    npm_config_registry: registry,
    npm_config_userconfig: npmrc,
  };
}

/** Runs the steps that follow the build, in a copy that has this build. */
function publishRelease(registry: string): void {
  const checkout = join(workshop, 'checkout');
  cpSync(join(packedFolder(workshop), 'source'), checkout, { recursive: true });
  // Packing has changed the manifests.
  run(ROOT, 'bash', [
    '-c',
    'cp -r --parents package.json package-lock.json .changeset libs/*/package.json "$0"',
    checkout,
  ]);
  const env = logIn(registry);
  cpSync(join(ROOT, 'node_modules/.bin/changeset'), join(checkout, 'node_modules/.bin/changeset'));
  // Only a hosted workflow can sign a provenance. The registry in each manifest outranks all settings of this machine.
  run(
    checkout,
    'npm',
    [
      'pkg',
      'set',
      '--workspaces',
      '--json',
      `publishConfig=${JSON.stringify({ access: 'public', registry })}`,
    ],
    env,
  );
  const workflow = readFileSync(join(ROOT, '.github/workflows/release.yml'), 'utf8');
  const [, steps = ''] = workflow.split('- run: npm run build:packages -- --out .\n');
  for (const [, command = ''] of steps.matchAll(/- run: (.*)/g)) run(checkout, 'bash', ['-c', command], env);
}

it(
  'a new application has one core after `nest add`, and the error of its typed schedule reaches Sentry',
  async () => {
    const registry = await startRegistry();
    publishRelease(registry);

    const shop = generateApplication(workshop, 12, 'shop');
    writeFileSync(join(shop, '.npmrc'), `@nest-cluster:registry=${registry}\n`);
    run(shop, 'npm', ['install', 'pg', '@nestjs/terminus', '@sentry/node'], NPM_SETTINGS);
    run(shop, 'npx', ['nest', 'add', '@nest-cluster/core'], NPM_SETTINGS);
    const { packages } = JSON.parse(readFileSync(join(shop, 'package-lock.json'), 'utf8')) as {
      packages: Record<string, object>;
    };
    expect(Object.keys(packages).filter((path) => /@nest-cluster\/[^/]+$/.test(path))).toEqual(
      ['core', 'postgres', 'protocol', 'terminus'].map((name) => `node_modules/@nest-cluster/${name}`),
    );
    expect(packages['node_modules/@nest-cluster/terminus']).toHaveProperty([
      'peerDependencies',
      '@nest-cluster/core',
    ]);

    run(shop, 'npx', ['nest', 'generate', 'module', 'payments', '--flat'], NPM_SETTINGS);
    writeFileSync(join(shop, 'src/payments.module.ts'), PAYMENTS);
    run(shop, 'npm', ['run', 'build'], NPM_SETTINGS);
    const server = scope.own(await PostgresServer.start());
    const PORT = String(await freePort());
    const log = startProgram(shop, ['dist/main.js'], { PORT, CLUSTER_ENGINE: urlOf(server.port) });
    await until(
      'Sentry has the error',
      () => log.some((line) => /^tracked .*"value":"declined order 7"/.test(line)),
      2 * MINUTES,
    );
    await until(
      'the adapter answers',
      async () => (await fetch(`http://127.0.0.1:${PORT}/health/cluster/ready`)).ok,
    );
  },
  20 * MINUTES,
);

it(
  'the commands of the first publication publish each package, and then tag pages that install from npm',
  async () => {
    const registry = await startRegistry();
    const origin = join(workshop, 'origin');
    const clone = join(workshop, 'clone');
    createRepository(origin);
    run(workshop, 'git', ['clone', origin, clone]);
    symlinkSync(join(ROOT, 'node_modules'), join(clone, 'node_modules'));
    writeFileSync(join(clone, '.git/info/exclude'), 'node_modules\n');
    const env = logIn(registry);
    const enter = (command: string): string =>
      execFileSync('bash', ['-c', command], {
        cwd: clone,
        env: { ...process.env, ...env },
        encoding: 'utf8',
        stdio: 'pipe',
      }).trim();
    enter('git checkout -B main && git config user.name test && git config user.email test@localhost');
    expect(enter('npm config get @nest-cluster:registry')).toBe(registry);

    const [, block = ''] =
      /```sh\nnpm login\n([^]*?)\n```/.exec(readFileSync(join(ROOT, 'CONTRIBUTING.md'), 'utf8')) ?? [];
    const [mark = '', commit = '', publish = '', tag = ''] = block
      .replace('<host>/<owner>/<name>', 'git.example/owner/name')
      .split('\n');
    enter(mark);
    // After the first publication, there is nothing left to commit.
    enter('echo >> SECURITY.md');
    expect(() => enter(publish)).toThrow('Commit or remove your changes first');
    enter(commit);
    expect(() => enter('node scripts/publish.ts')).toThrow('Pass the web address');
    expect(enter(publish)).toContain('+ @nest-cluster/core@');
    expect(enter(publish)).toMatch(/^All \d+ packages have the version/);
    enter(tag);
    expect(enter('git status --porcelain')).toBe('');
    expect(enter(`git --git-dir ${origin} show "$(git tag)":README.md`)).not.toContain('not published');

    for (const name of readdirSync(join(ROOT, 'libs'))) {
      const published = (await (await fetch(`${registry}@nest-cluster/${name}/latest`)).json()) as object;
      expect(published).toMatchObject({ repository: { directory: `libs/${name}` } });
      expect(published).not.toHaveProperty(['dependencies', '@nest-cluster/core']);
    }
  },
  20 * MINUTES,
);
