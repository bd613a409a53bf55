/** Bundles that run without `node_modules`, on a real PostgreSQL. */
import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { build } from 'esbuild';
import { Scope } from './nodes.js';
import { describePostgres, PostgresServer, urlOf } from './postgres-server.js';

const ROOT = join(__dirname, '../../..');
const OPTIONAL_FOR_NEST = [
  '@nestjs/microservices',
  '@nestjs/websockets',
  '@nestjs/platform-express',
  'class-validator',
  'class-transformer',
];
const EXAMPLE = readFileSync(join(ROOT, 'test/docs/printed/bundle.ts'), 'utf8');
const MAIN = `
import { NestFactory } from '@nestjs/core';
import { ClusterStore } from '@nest-cluster/core';
NestFactory.createApplicationContext(AppModule, { logger: false, abortOnError: false }).then(async (app) => {
  await app.get(ClusterStore).set('bundle', 'works');
  console.log((await app.get(ClusterStore).read('bundle')).value);
  await app.close();
}, (error) => console.log(error.message));
`;

describePostgres('a bundle', () => {
  const scope = Scope.ofEachTest();

  async function runBundle(module: string, variable: string): Promise<string> {
    const url = urlOf(scope.own(await PostgresServer.start()).port);
    const cwd = mkdtempSync(join(tmpdir(), 'nest-cluster-bundle-'));
    scope.defer(() => rmSync(cwd, { recursive: true }));
    await build({
      stdin: { contents: module + MAIN, resolveDir: ROOT, loader: 'ts' },
      entryPoints: { 'nest-cluster-worker': '@nest-cluster/core/worker' },
      tsconfigRaw: { compilerOptions: { experimentalDecorators: true } },
      bundle: true,
      platform: 'node',
      external: OPTIONAL_FOR_NEST,
      logLevel: 'error',
      outdir: cwd,
    });
    const env = { CLUSTER_NAME: 'shop', [variable]: url };
    return (
      await promisify(execFile)(process.execPath, ['stdin.js'], { cwd, env, timeout: 60_000 })
    ).stdout.trim();
  }

  it('says what to import if only CLUSTER_ENGINE names the engine', async () => {
    expect(await runBundle(EXAMPLE.replace(/forRoot\(.*\)\]/, 'forRoot()]'), 'CLUSTER_ENGINE')).toContain(
      "in a bundle or with Nx, import { postgresEngine } from '@nest-cluster/postgres'",
    );
  });

  it("starts with the manual's module", async () => {
    expect(await runBundle(EXAMPLE, 'DATABASE_URL')).toBe('works');
  });
});
