/** The Compose file of `nest add` in an installed application. Namespaces stand in for Docker. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ComposeService } from '../../support/compose-service.js';
import { compile, createApplication, NEST_ADD, NPM_SETTINGS } from '../../support/installed-application.js';
import { packInto, run } from '../../support/packing.js';
import { until } from '../../support/until.js';

jest.setTimeout(600_000);

const MODULE = `import { Module } from '@nestjs/common';
import { Counter } from './counter.js';

@Module({ imports: [], controllers: [Counter] })
export class AppModule {}
`;

const COUNTER = `import { Controller, Get } from '@nestjs/common';
import { Cluster, ClusterStore } from '@nest-cluster/core';

// Many applications leave something open. Only process 1 must not.
if (process.pid !== 1) setInterval(() => {}, 1000);

@Controller()
export class Counter {
  constructor(private readonly store: ClusterStore, private readonly cluster: Cluster) {}

  @Get('count')
  async count() {
    const count = await this.store.update<number>('count', (last = 0) => last + 1);
    const image = 'node:' + parseInt(process.versions.node) + '-slim';
    return { count, losses: this.cluster.losses, isFirst: process.pid === 1, image };
  }
}
`;

let workshop: string;
let shop: string;

beforeAll(() => {
  workshop = mkdtempSync(join(tmpdir(), 'nest-cluster-compose-'));
  shop = join(workshop, 'shop');
  createApplication(shop);
  const main = join(shop, 'src/main.ts');
  writeFileSync(main, readFileSync(main, 'utf8').replace("0, '127.0.0.1'", '3000'));
  writeFileSync(join(shop, 'src/app.module.ts'), MODULE);
  writeFileSync(join(shop, 'src/counter.ts'), COUNTER);
  rmSync(join(shop, 'src/reports.ts'));
  const tarballs = packInto(workshop, ['protocol', 'core', 'terminus', 'disk']);
  // `nest add` must install the others.
  const first = tarballs.filter((path) => /nest-cluster-(?:protocol|core)-/u.test(path));
  run(shop, 'npm', ['install', ...first], NPM_SETTINGS);
  const node = `image@npm:node-linux-${process.arch}@26`;
  run(workshop, 'npm', ['install', '--prefix', 'tools', '--no-bin-links', node], NPM_SETTINGS);
});
afterAll(() => rmSync(workshop, { recursive: true, force: true }));

it.each([
  ['gossip', 'as generated'],
  ['dns', 'as generated'],
  ['dns', 'as process 1'],
])('%s, %s: the count continues after each command of Compose', async (strategy, variant) => {
  const file = join(shop, 'compose.cluster.yaml');
  rmSync(file, { force: true });
  run(shop, 'npx', [...NEST_ADD.slice(0, -1), strategy], NPM_SETTINGS);
  compile(shop);
  const text = readFileSync(file, 'utf8');
  const isFirst = variant === 'as process 1';
  if (isFirst) writeFileSync(file, text.replace('init: true', 'init: false'));
  const image = /image: (.*)/u.exec(text)?.[1];
  const createSecret = () => run(shop, 'sh', ['-c', /^# Once: +(.*)/mu.exec(text)?.[1] ?? 'false']);
  writeFileSync(join(shop, '.env'), 'LAST_LINE=without-line-break');
  createSecret();

  const app = new ComposeService(
    file,
    join(workshop, 'tools/node_modules/image'),
    mkdtempSync(join(workshop, 'state-')),
  );
  const stop = () => Promise.all(app.running.map((each) => app.stop(each)));
  const startAfter = async (end: () => Promise<unknown>) => {
    const { running } = app;
    await end();
    for (const each of running) app.start(each);
  };
  const steps = {
    up: () => app.startDns().then(() => app.up()),
    // No replica waits for the end of the others.
    restart: () => Promise.all(app.running.map((each) => app.stop(each).then(() => app.start(each)))),
    'stop, start': () => startAfter(stop),
    'down, up': () => stop().then(() => app.up()),
    'kill, start': () => startAfter(() => app.kill()),
    'kill, down, up': () => app.kill().then(() => app.up()),
    'up with a new secret': () =>
      stop()
        .then(createSecret)
        .then(() => app.up()),
  };
  const logs = () => app.history.map(({ name, log }) => [name, ...log].join('\n')).join('\n\n');
  let count = 0;
  try {
    for (const [step, take] of Object.entries(steps)) {
      await take();
      expect(app.running).toHaveLength(3);
      for (const each of app.running) {
        await until(`${each.name} is green after ${step}`, () =>
          ['listens at', 'green: 3 of 3 nodes'].every((part) => each.log.join().includes(part)),
        );
        expect([step, app.get(each, '/count')]).toEqual([
          step,
          { count: ++count, losses: [], isFirst, image },
        ]);
      }
    }
    await stop();
    expect(logs()).not.toMatch(/ERROR|CLUSTER_(?:DECISIONS_LOST|STORE_INCOMPLETE|DISK_)/u);
  } catch (cause) {
    throw new Error(logs(), { cause });
  } finally {
    await app.close();
  }
});
