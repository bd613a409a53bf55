/** The packed core in applications with common libraries: each is built by TypeScript, and runs as leader of its own cluster. */
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { appendFileSync, copyFileSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePort } from '../../support/free-port.js';
import { linesOf } from '../../support/lines.js';
import { packInto, run } from '../../support/packing.js';
import { until } from '../../support/until.js';
import { APPLICATIONS as LIBRARY_APPLICATIONS } from './applications-sources.js';
import { BULLMQ, JEST_CONFIG, JEST_TEST, MORE_APPLICATIONS, TS_NODE } from './more-sources.js';
import { HELMET } from './helmet-source.js';

const LIBRARIES = [
  '@nestjs/common@12',
  '@nestjs/core@12',
  '@nestjs/platform-express@12',
  '@nestjs/platform-fastify@12',
  'helmet',
  'compression',
  '@types/compression',
  '@fastify/helmet',
  '@fastify/compress',
  '@nestjs/platform-socket.io@12',
  '@nestjs/websockets@12',
  'reflect-metadata',
  'rxjs',
  '@nestjs/schedule@12',
  '@nestjs/event-emitter@12',
  '@nestjs/microservices@12',
  '@nestjs/testing@12',
  'jest@30',
  '@swc/jest',
  '@nestjs/cqrs',
  '@nestjs/config',
  '@nestjs/throttler',
  '@nestjs/cache-manager',
  'cache-manager',
  '@nestjs/graphql',
  '@nestjs/apollo',
  '@apollo/server',
  '@as-integrations/express5',
  'graphql',
  'socket.io-client',
  'nestjs-pino',
  'pino-http',
  'nest-winston',
  'winston',
  'nestjs-cls',
  'nest-commander',
  '@nestjs/bullmq',
  'bullmq',
  'ioredis',
  '@nestjs/cli@12',
  '@nestjs/schematics@12',
  'ts-node',
  'typescript@5',
  'tsx',
  '@swc-node/register',
  '@swc/core',
  'bun',
];

const KIT = `import 'reflect-metadata';
import type { INestApplicationContext } from '@nestjs/common';
import { ClusterLeadership, ClusterModule, gossip } from '@nest-cluster/core';

export const Node = ClusterModule.forRoot(
  gossip({ port: Number(process.env.GOSSIP_PORT), interface: '127.0.0.1' }),
  { size: 1 },
);

export async function report(app: INestApplicationContext, work: () => unknown): Promise<void> {
  while (!app.get(ClusterLeadership).isLeader()) await new Promise((resolve) => setTimeout(resolve, 20));
  console.log('result ' + JSON.stringify(await work()));
  await app.close();
}

export async function get(url: string): Promise<string> {
  const response = await fetch(url);
  return response.status + ' ' + (await response.text());
}
`;

const page = [200, true];
const APPLICATIONS = [
  ...LIBRARY_APPLICATIONS,
  ...MORE_APPLICATIONS,
  ['helmet and compression', HELMET, [page, page]] as const,
];

const INSTALL_MS = 900_000;
const RUN_MS = 60_000;

let workshop: string;
const fileOf = (name: string): string => name.replace(/\W/g, '');

const environment = async (): Promise<Readonly<Record<string, string>>> => ({
  PATH: process.env['PATH'] ?? '',
  GOSSIP_PORT: String(await freePort()),
});

async function resultOf(...command: readonly string[]): Promise<unknown> {
  const [program = '', ...args] = command;
  const options = { cwd: workshop, env: await environment(), encoding: 'utf8', timeout: RUN_MS } as const;
  return resultIn(execFileSync(program, args, options));
}

function resultIn(output: string): unknown {
  const [, result = 'null'] = /^result (.*)$/mu.exec(output) ?? [];
  return JSON.parse(result);
}

beforeAll(() => {
  workshop = mkdtempSync(join(tmpdir(), 'nest-cluster-applications-'));
  const tarballs = packInto(workshop, ['protocol', 'core', 'management']);
  writeFileSync(join(workshop, 'package.json'), '{ "name": "shop", "private": true, "type": "module" }');
  const compilerOptions = {
    module: 'nodenext',
    target: 'es2022',
    outDir: 'dist',
    strict: true,
    skipLibCheck: true,
    esModuleInterop: true,
    experimentalDecorators: true,
    emitDecoratorMetadata: true,
  };
  writeFileSync(join(workshop, 'tsconfig.json'), JSON.stringify({ compilerOptions, include: ['*.ts'] }));
  writeFileSync(join(workshop, 'kit.ts'), KIT);
  writeFileSync(join(workshop, 'BullMQ.ts'), BULLMQ);
  for (const [name, source] of APPLICATIONS) writeFileSync(join(workshop, `${fileOf(name)}.ts`), source);
  // Some libraries do not list the latest Nest among their peers.
  const quiet = ['--no-audit', '--no-fund', '--loglevel=error', '--legacy-peer-deps'];
  run(workshop, 'npm', ['install', ...quiet, ...LIBRARIES, ...tarballs]);
  run(workshop, 'npx', ['tsc']);
}, INSTALL_MS);

afterAll(() => rmSync(workshop, { recursive: true, force: true }));

it.each(APPLICATIONS)(
  'works with %s',
  async (name, _source, expected) => {
    expect(await resultOf(process.execPath, join('dist', `${fileOf(name)}.js`))).toEqual(expected);
  },
  RUN_MS,
);

it.each([
  ['tsx', [process.execPath, 'node_modules/tsx/dist/cli.mjs']],
  ['SWC', [process.execPath, '--import', '@swc-node/register/esm-register']],
  ['Bun', ['node_modules/.bin/bun']],
] as const)(
  'works with %s, without a build',
  async (_name, command) => {
    expect(await resultOf(...command, 'CQRS.ts')).toBe('billed');
  },
  RUN_MS,
);

it(
  'works with ts-node',
  async () => {
    const folder = join(workshop, 'commonjs');
    mkdirSync(folder);
    writeFileSync(join(folder, 'package.json'), '{ "type": "commonjs" }');
    const compilerOptions = { module: 'commonjs', moduleResolution: 'node10' };
    writeFileSync(
      join(folder, 'tsconfig.json'),
      JSON.stringify({ extends: '../tsconfig.json', compilerOptions }),
    );
    writeFileSync(join(folder, 'main.ts'), TS_NODE);
    expect(await resultOf('node_modules/.bin/ts-node', '--transpile-only', 'commonjs/main.ts')).toBe('done');
  },
  RUN_MS,
);

it(
  'works with Jest and @swc/jest',
  async () => {
    const folder = join(workshop, 'tested');
    mkdirSync(folder);
    writeFileSync(join(folder, 'package.json'), JSON.stringify({ type: 'module', jest: JEST_CONFIG }));
    writeFileSync(join(folder, 'jobs.spec.ts'), JEST_TEST);
    const env = { ...(await environment()), NODE_OPTIONS: '--experimental-vm-modules' };
    const test = () => run(folder, '../node_modules/.bin/jest', ['--testTimeout', String(RUN_MS)], env);
    expect(test).not.toThrow();
  },
  2 * RUN_MS,
);

it(
  'works in a monorepo, and with nest start --watch',
  async () => {
    const root = 'apps/shop';
    mkdirSync(join(workshop, root, 'src'), { recursive: true });
    for (const file of ['kit.ts', 'CQRS.ts'])
      copyFileSync(join(workshop, file), join(workshop, root, 'src', file));
    const project = { type: 'application', root, entryFile: 'CQRS', sourceRoot: `${root}/src` };
    const compilerOptions = { tsConfigPath: `${root}/tsconfig.json` };
    const projects = { shop: { ...project, compilerOptions } };
    writeFileSync(
      join(workshop, 'nest-cli.json'),
      JSON.stringify({ monorepo: true, root, sourceRoot: `${root}/src`, projects }),
    );
    writeFileSync(
      join(workshop, root, 'tsconfig.json'),
      JSON.stringify({
        extends: '../../tsconfig.json',
        compilerOptions: { outDir: '../../dist/apps/shop' },
        include: ['src'],
      }),
    );
    const child = spawn('node_modules/.bin/nest', ['start', 'shop', '--watch', '--builder', 'tsc'], {
      cwd: workshop,
      env: await environment(),
      detached: true,
    });
    const log = linesOf(child);
    const results = () => log.filter((line) => line.includes('result'));
    try {
      await until('the application has started', () => results().length === 1);
      appendFileSync(join(workshop, root, 'src/CQRS.ts'), '\n// changed\n');
      await until('it has started again', () => results().length === 2);
      expect(results().map(resultIn)).toEqual(['billed', 'billed']);
    } finally {
      // The command starts the application as its child.
      if (child.pid !== undefined) process.kill(-child.pid, 'SIGKILL');
    }
  },
  2 * RUN_MS,
);

const hasRedis = spawnSync('redis-server', ['--version']).status === 0;
(hasRedis ? it : it.skip)(
  'works with BullMQ: each job that needs the leader is repeated until the leader has it',
  async () => {
    const port = String(await freePort());
    const redis = spawn('redis-server', ['--bind', '127.0.0.1', '--port', port, '--save', '']);
    try {
      writeFileSync(join(workshop, 'redis-port'), port);
      expect(await resultOf(process.execPath, join('dist', 'BullMQ.js'))).toEqual(['done 1', 'done 2']);
    } finally {
      redis.kill('SIGKILL');
    }
  },
  RUN_MS,
);
