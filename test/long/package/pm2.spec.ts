/** Real PM2 reloads two instances under load, with the provider and the settings of `docs/deploy/platforms.md`. */
import { execFile } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { get } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout } from 'node:timers/promises';
import { promisify } from 'node:util';
import ts from 'typescript';
import { freePort } from '../../support/free-port.js';
import { run } from '../../support/packing.js';
import { until } from '../../support/until.js';

const ROOT = join(__dirname, '../../..');
const CLIENTS = 4;

const MAIN = `import 'reflect-metadata';
import { setTimeout } from 'node:timers/promises';
import { NestFactory } from '@nestjs/core';
import { ClusterModule, ClusterStore } from '@nest-cluster/core';
import { ReadyForPm2 } from './ready.mjs';

class Warmup {
  onApplicationBootstrap() {
    return setTimeout(process.env.restart_time === '0' ? 0 : Number(process.env.WARMUP_MS));
  }
}
const app = await NestFactory.create({ module: class App {}, imports: [ClusterModule.forRoot()], providers: [ReadyForPm2, Warmup] });
app.getHttpAdapter().get('/', async (_, response) => {
  const founder = await app.get(ClusterStore).update('founder', (pid = process.pid) => pid);
  response.send(process.pid + ' ' + founder);
});
await app.enableShutdownHooks().listen(process.env.PORT, '127.0.0.1');
`;

const workshop = mkdtempSync(join(tmpdir(), 'nest-cluster-pm2-'));
const pm2 = (...words: readonly string[]): Promise<unknown> =>
  promisify(execFile)(process.execPath, [join(workshop, 'tools/node_modules/pm2/bin/pm2'), ...words], {
    cwd: workshop,
    env: { PATH: process.env['PATH'], HOME: workshop, PM2_HOME: join(workshop, 'pm2') },
  });

jest.setTimeout(10 * 60_000);
beforeAll(() => {
  run(workshop, 'npm', ['install', '--prefix', 'tools', '--no-audit', '--prefer-offline', 'pm2@7']);
  symlinkSync(join(ROOT, 'node_modules'), join(workshop, 'node_modules'));
  const compilerOptions = {
    target: ts.ScriptTarget.ES2022,
    experimentalDecorators: true,
    emitDecoratorMetadata: true,
  };
  const recipe = readFileSync(join(ROOT, 'test/docs/pm2-example.ts'), 'utf8');
  writeFileSync(join(workshop, 'ready.mjs'), ts.transpileModule(recipe, { compilerOptions }).outputText);
  writeFileSync(join(workshop, 'main.mjs'), MAIN);
});
afterEach(() => pm2('kill'));
afterAll(() => rmSync(workshop, { recursive: true, force: true }));

/** Each request has a connection of its own, so that it needs a process that listens. */
function request(port: number): Promise<string> {
  return new Promise((resolve, reject) => {
    get({ host: '127.0.0.1', port, agent: false, signal: AbortSignal.timeout(60_000) }, (response) => {
      if (response.statusCode === 200) resolve(text(response));
      else reject(new Error(`status ${response.resume().statusCode}`));
    }).on('error', reject);
  });
}

it.each([0, 10_000])('no request fails in a reload whose bootstrap hook takes %i ms', async (warmupMs) => {
  const page = readFileSync(join(ROOT, 'docs/deploy/platforms.md'), 'utf8');
  const settings = page.match(/(?<=`)(?:wait_ready|listen_timeout|kill_timeout): \w+/g) ?? [];
  const port = await freePort();
  const env = {
    NODE_ENV: 'production',
    CLUSTER_SINGLE_HOST: 'true',
    CLUSTER_NAME: randomUUID(),
    CLUSTER_GOSSIP_PORT: await freePort(),
    PORT: port,
    WARMUP_MS: warmupMs,
  };
  const app = `{ name: 'shop', script: 'main.mjs', instances: 2, exec_mode: 'cluster', ${settings.join()}, env: ${JSON.stringify(env)} }`;
  writeFileSync(join(workshop, 'ecosystem.config.cjs'), `module.exports = { apps: [${app}] };`);
  await pm2('start', 'ecosystem.config.cjs');
  await until('it answers', () => request(port));

  const [answers, failures] = [new Set<string>(), [] as string[]];
  let [isLoading, count] = [true, 0];
  const clients = Array.from({ length: CLIENTS }, async () => {
    for (; isLoading; count++) {
      await request(port).then(
        (answer) => answers.add(answer),
        (error: unknown) => failures.push(String(error)),
      );
      await setTimeout(20);
    }
  });
  try {
    await until('both instances have answered', () => answers.size >= 2);
    await pm2('reload', 'shop');
    await until('both new instances have answered', () => answers.size >= 4);
  } finally {
    isLoading = false;
    await Promise.all(clients);
  }
  console.log(`${failures.length} of ${count} requests failed`);
  expect(failures).toEqual([]);
  // The store has outlived the reload.
  expect(new Set([...answers].map((answer) => answer.split(' ')[1])).size).toBe(1);
});
