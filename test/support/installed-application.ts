/** An application outside the checkout that installs the product as a user does, and runs the README's example. */
import { execFileSync, spawn, type ChildProcess } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { freePort } from './free-port.js';
import { linesOf } from './lines.js';
import { run } from './packing.js';
import { until } from './until.js';

const ROOT = join(__dirname, '../..');
const NEST = ['common', 'core', 'platform-express', 'schedule', 'terminus'].map((name) => `@nestjs/${name}`);
const TOOLS = ['@nestjs/cli', '@nestjs/schematics', '@types/node', 'typescript'];

const MODULE = `import { Module } from '@nestjs/common';
import { ReportsModule } from './reports.js';

@Module({
  imports: [ReportsModule],
})
export class AppModule {}
`;

const MAIN = `import { NestFactory } from '@nestjs/core';
import { AppModule } from './app.module.js';

const app = await NestFactory.create(AppModule);
await app.listen(0, '127.0.0.1');
console.log('listens at', await app.getUrl());
`;

const COMPILER = {
  module: 'nodenext',
  target: 'es2023',
  strict: true,
  skipLibCheck: true,
  experimentalDecorators: true,
  emitDecoratorMetadata: true,
  types: ['node'],
  rootDir: 'src',
  outDir: 'dist',
};

function lockedVersions(names: readonly string[]): Record<string, string> {
  const versionOf = (name: string): string =>
    (
      JSON.parse(readFileSync(join(ROOT, 'node_modules', name, 'package.json'), 'utf8')) as {
        version: string;
      }
    ).version;
  return Object.fromEntries(names.map((name) => [name, versionOf(name)]));
}

/** Its module has the README's job, but no cluster yet: `nest add` must add it. */
export function createApplication(folder: string): void {
  mkdirSync(join(folder, 'src'), { recursive: true });
  const manifest = {
    name: 'shop',
    private: true,
    type: 'module',
    dependencies: lockedVersions([...NEST, 'reflect-metadata', 'rxjs']),
    devDependencies: lockedVersions(TOOLS),
  };
  const example = readFileSync(join(ROOT, 'test/docs/readme-example.ts'), 'utf8');
  const files = {
    'package.json': JSON.stringify(manifest),
    'tsconfig.json': JSON.stringify({ compilerOptions: COMPILER, include: ['src'] }),
    'src/reports.ts': example,
    'src/app.module.ts': MODULE,
    'src/main.ts': MAIN,
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
}

/** `nest build` takes several times as long. */
export function compile(folder: string): void {
  run(folder, process.execPath, [join(ROOT, 'node_modules/typescript-7/bin/tsc')]);
}

/** Commits the files of the checkout, also changed ones, to a new repository. Returns its URL for npm. */
export function createRepository(folder: string): string {
  run(ROOT, 'git', ['init', '--bare', folder]);
  const git = [
    '--git-dir',
    folder,
    '--work-tree',
    ROOT,
    '-c',
    'user.name=test',
    '-c',
    'user.email=test@localhost',
  ];
  // Without their lock file, an installation that asks for the development tools fails.
  run(ROOT, 'git', [...git, 'add', '--all', '--', '.', ':!tools/package-lock.json']);
  run(ROOT, 'git', [...git, 'commit', '--no-gpg-sign', '--message', 'test']);
  return `git+${pathToFileURL(folder).href}`;
}

/** Yarn does not read npm's configuration. */
export function yarnSettings(): Record<string, string> {
  const registry = execFileSync('npm', ['config', 'get', 'registry'], { encoding: 'utf8' }).trim();
  return {
    YARN_ENABLE_TELEMETRY: '0',
    YARN_ENABLE_IMMUTABLE_INSTALLS: 'false',
    YARN_UNSAFE_HTTP_WHITELIST: `127.0.0.1,${new URL(registry).hostname}`,
    YARN_NPM_REGISTRY_SERVER: registry.replace(/\/$/u, ''),
  };
}

export interface Replica {
  readonly child: ChildProcess;
  readonly log: readonly string[];
}

export const reportsOf = ({ log }: Replica): number[] =>
  log.filter((line) => /^report \d+$/.test(line)).map((line) => Number(line.split(' ')[1]));

/** The replicas get neither a size nor a secret, as on a laptop. */
export async function withReplicas(
  folder: string,
  count: number,
  use: (replicas: readonly Replica[]) => Promise<void>,
): Promise<void> {
  const env = { NO_COLOR: '1', CLUSTER_NAME: randomUUID(), CLUSTER_GOSSIP_PORT: String(await freePort()) };
  const children = Array.from({ length: count }, () =>
    spawn(process.execPath, ['dist/main.js'], { cwd: folder, env }),
  );
  const ended = children.map((child) => once(child, 'close'));
  const replicas = children.map((child) => ({ child, log: linesOf(child) }));
  try {
    await use(replicas);
  } catch (cause) {
    throw new Error(replicas.map(({ log }) => log.join('\n')).join('\n\n'), { cause });
  } finally {
    for (const child of children) child.kill('SIGKILL');
    await Promise.all(ended);
  }
}

/** Three replicas have one leader, which alone runs the job. Its successor continues the count in the store. */
export async function expectMainJob(replicas: readonly Replica[]): Promise<void> {
  const logged = (text: string) => replicas.filter(({ log }) => log.some((line) => line.includes(text)));
  await until('all are green', () => logged('the cluster is green').length === 3);
  const leader = await until('the job has run', () => replicas.find((each) => reportsOf(each).length > 0));
  const others = replicas.filter((each) => each !== leader);
  expect(logged('this node leads').map(({ child }) => child.pid)).toEqual([leader.child.pid]);
  expect(others.flatMap(reportsOf)).toEqual([]);
  leader.child.kill('SIGKILL');
  const next = await until('another node runs the job', () => others.flatMap(reportsOf)[0]);
  expect(next).toBeGreaterThan(Math.max(...reportsOf(leader)));
}

/** The main job, and the health check that `nest add` has added. */
export function expectAddedCluster(folder: string): Promise<void> {
  compile(folder);
  return withReplicas(folder, 3, async (replicas) => {
    await until('a node is ready', async () => {
      const origin = replicas[0]?.log.find((line) => line.startsWith('listens at'))?.split(' ')[2];
      return origin !== undefined && (await fetch(`${origin}/health/cluster/ready`)).ok;
    });
    await expectMainJob(replicas);
  });
}

export const NEST_ADD = ['nest', 'add', '@nest-cluster/core', '--skip-install', '--strategy', 'gossip'];
export const NPM_SETTINGS = { npm_config_audit: 'false', npm_config_prefer_offline: 'true' };
