/** API processes and workers as real processes: a deploy from the last release, a crashing schedule, and a wrong clock (C11, C12, C15). */
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { CronStatus } from '@nest-cluster/core';
import { ENGINES } from '../../system/engines/engines.js';
import { Scope } from '../../system/engines/nodes.js';
import { forkNodes } from '../../support/fork-nodes.js';
import { LAST_RELEASE, programOfRelease } from '../../support/release.js';
import type { StoreDriver } from '../../support/store-driver.js';
import { until } from '../../support/until.js';

const PROGRAM = 'worker-node.mjs';
const TEST_MS = 300_000;
const INDEXED = { METHOD: '', CLUSTER_SCHEDULES: 'indexed' };
const scope = Scope.ofEachTest();
let env: { JOURNAL: string; CLUSTER_ENGINE: string };

const journal = () => readFileSync(env.JOURNAL, 'utf8').split('\n').slice(0, -1);
const warns = async (node: StoreDriver, text: RegExp) => text.test(await node.ask<string>('warnings'));

async function start(name: string, more = {}, program = PROGRAM): Promise<StoreDriver> {
  const [node] = (await forkNodes(program, [`${name}@host`], { ...env, ...more })) as [StoreDriver];
  scope.defer(() => node.end());
  await until(
    `${name} has joined`,
    async () => node.process.signalCode ?? (await node.ask<{ state: string }>('state')).state !== 'red',
  );
  return node;
}

async function stop(node: StoreDriver): Promise<void> {
  node.signal('SIGTERM');
  await once(node.process, 'exit');
}

async function awaitTicks(): Promise<void> {
  const soon = Date.now() + 3_000;
  await until('the job runs', () => Number(journal().at(-1)) > soon);
}

for (const engine of ENGINES.filter(({ name }) => ['PostgreSQL', 'Redis'].includes(name)))
  engine.describe(`workers on ${engine.name}`, () => {
    beforeEach(async () => {
      const folder = mkdtempSync(join(tmpdir(), 'nest-cluster-workers-'));
      scope.defer(() => rmSync(folder, { recursive: true }));
      const server = scope.own(await engine.start());
      env = { JOURNAL: join(folder, 'journal'), CLUSTER_ENGINE: engine.urlAt(server.port) };
      writeFileSync(env.JOURNAL, '');
    }, TEST_MS);

    it.each([LAST_RELEASE])(
      'run each tick once through an update from %s, an absence and a rename',
      async (release) => {
        const released = programOfRelease(release, PROGRAM);
        const worker = await start('worker-1', {}, released);
        const oldApi = await start('api-1', {}, released);
        const api = await start('api-2');
        await awaitTicks();
        await stop(worker);
        await until('the API misses the worker', () => warns(api, /had it enabled are down/));
        const back = await start('worker-2', {}, released);
        await awaitTicks();
        await start('worker-3', { METHOD: 'renamed' });
        for (const old of [oldApi, back, api]) await stop(old);
        await awaitTicks();
        const ticks = journal().map(Number);
        expect(ticks).toEqual(ticks.map((_, at) => (ticks[0] ?? 0) + at * 1_000));
      },
      TEST_MS,
    );

    it(
      'complete the neighbours of a schedule that kills its process',
      async () => {
        const api = await start('api-1', INDEXED);
        const healthy = Array.from({ length: 19 }, (_, at) => `order${at}`);
        for (const [at, name] of ['poison', ...healthy].entries())
          await api.ask('crons', 'schedule', at % 2 === 0 ? 'invoice' : 'mail', { name, at: Date.now() });
        let worker = await start('worker-1', INDEXED);
        await until(
          'all schedules have ended',
          async () => {
            if (worker.process.signalCode !== null) worker = await start('worker-1', INDEXED);
            return (await api.ask<CronStatus[]>('crons', 'listSchedules')).every(({ last }) => last !== null);
          },
          TEST_MS,
        );
        expect(new Set(journal())).toEqual(new Set(healthy));
        await until('the warning names it', () =>
          warns(api, /JOB_FAILING.*invoice\/poison, whose node went down/),
        );
      },
      TEST_MS,
    );

    it(
      'say why a schedule rests after a node whose clock was ahead, until it is cancelled',
      async () => {
        const wrong = await start('worker-1', { ...INDEXED, AHEAD_MS: '3600000' });
        await wrong.ask('crons', 'schedule', 'invoice', { name: 'sync', every: '2s' });
        await until('it has run', () => journal().length > 0);
        await stop(wrong);
        const right = await start('worker-2', INDEXED);
        await until('it warns', () => warns(right, /CLOCKS_DIFFER: invoice\/sync last ran on worker-1/));
        expect(await right.ask('crons', 'cancel', 'invoice', 'sync')).toBe('cancelled');
        await until('the warning ends', async () => !(await warns(right, /CLOCKS_DIFFER/)));
      },
      TEST_MS,
    );
  });
