/** A backlog of the last release rolls to the current build, and each schedule ends as it would have there. A deploy and a kill follow. */
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ScheduleStatus } from '@nest-cluster/core';
import { ENGINES } from '../../system/engines/engines.js';
import { Scope } from '../../system/engines/nodes.js';
import { forkNodes } from '../../support/fork-nodes.js';
import { freePort } from '../../support/free-port.js';
import { LAST_RELEASE, programOfRelease } from '../../support/release.js';
import { green, type StoreDriver } from '../../support/store-driver.js';
import { until } from '../../support/until.js';

const PROGRAM = 'backlog-node.mjs';
const TEST_MS = 300_000;
const DEFAULT_ATTEMPTS = 25;
const MIRRORED = { CLUSTER_SCHEDULES: 'mirrored' };
const scope = Scope.ofEachTest();

interface Run {
  readonly name: string;
  readonly attempt?: number;
  readonly scheduledAt?: number;
}

class Shop {
  readonly nodes: StoreDriver[] = [];
  readonly journal = join(mkdtempSync(join(tmpdir(), 'nest-cluster-backlog-')), 'journal');
  private started = 0;

  constructor(private readonly env: Record<string, string>) {
    writeFileSync(this.journal, '');
    scope.defer(() => rmSync(join(this.journal, '..'), { recursive: true }));
  }

  async add(program: string, count = 1, env: Record<string, string> = {}): Promise<void> {
    const names = Array.from({ length: count }, () => `shop${this.started++}`);
    const added = await forkNodes(program, names, { ...this.env, ...env, JOURNAL: this.journal });
    for (const node of added) scope.defer(() => node.end());
    this.nodes.push(...added);
    await green(added);
  }

  async stop(node: StoreDriver, signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    this.nodes.splice(this.nodes.indexOf(node), 1);
    const exit = once(node.process, 'exit');
    node.signal(signal);
    await exit;
  }

  call<Result>(...args: unknown[]): Promise<Result> {
    return this.nodes[0]!.ask<Result>('crons', ...args);
  }

  runsOf(name: string): Run[] {
    const lines = readFileSync(this.journal, 'utf8').split('\n').slice(0, -1);
    return lines.map((line) => JSON.parse(line) as Run).filter((run) => run.name === name);
  }

  awaitCharge(name: string, state: string | undefined, runs: number): Promise<unknown> {
    return until(`${name} is ${state} after ${runs} runs`, async () => {
      const found = await this.call<ScheduleStatus | null>('getSchedule', 'charge', name);
      return found?.state === state && this.runsOf(name).length === runs;
    });
  }

  findLeader(): Promise<StoreDriver> {
    return until('a node leads', async () => {
      const leads = await Promise.all(this.nodes.map((node) => node.ask<boolean>('leads')));
      return this.nodes[leads.indexOf(true)];
    });
  }
}

/** Resolves with whether the schedules are indexed in the end. */
async function rollBacklog(env: Record<string, string>): Promise<boolean> {
  const shop = new Shop(env);
  await shop.add(programOfRelease(LAST_RELEASE, PROGRAM), 3);
  await shop.findLeader();
  writeFileSync(`${shop.journal}.down`, '');
  for (const name of ['retrying', 'failed']) await shop.call('schedule', 'charge', { name, delay: 0 });
  await shop.awaitCharge('retrying', 'retrying', 4);
  await shop.awaitCharge('failed', 'failed', DEFAULT_ATTEMPTS);
  await shop.call('pauseHandler', 'digest');
  const startAt = Date.now() + 3_000;
  for (const name of ['held', 'paused'])
    await shop.call('schedule', 'digest', { name, every: '1d', startAt });
  await shop.call('pause', 'digest', 'paused');

  for (const old of shop.nodes.slice()) {
    await shop.add(PROGRAM);
    await shop.stop(old, 'SIGTERM');
  }
  await shop.findLeader();
  await shop.call('run', 'charge', 'retrying');
  await shop.awaitCharge('retrying', 'retrying', 5);
  rmSync(`${shop.journal}.down`);
  await shop.call('run', 'charge', 'retrying');
  await shop.awaitCharge('retrying', undefined, 6);
  await until('the ticks are overdue', () => Date.now() > startAt + 2_000);
  expect(shop.runsOf('held')).toEqual([]);
  await shop.call('resumeHandler', 'digest');
  await until('the held tick runs', () => shop.runsOf('held').length > 0);
  expect(await shop.call('getSchedule', 'digest', 'paused')).toMatchObject({ state: 'paused' });
  await shop.call('resume', 'digest', 'paused');

  for (const signal of ['SIGTERM', 'SIGKILL'] as const) {
    await shop.call('schedule', 'mail', { name: signal, delay: 0 });
    await until('the mailing runs', () => shop.runsOf(signal).length > 0);
    await shop.add(PROGRAM);
    await shop.stop(await shop.findLeader(), signal);
    await until('it is repeated', () => shop.runsOf(signal).length > 1, 120_000);
  }
  await shop.awaitCharge('failed', 'failed', DEFAULT_ATTEMPTS);
  expect([shop.runsOf('held'), shop.runsOf('paused')]).toEqual([
    [{ name: 'held', scheduledAt: startAt }],
    [],
  ]);
  return shop.nodes[0]!.ask<boolean>('isIndexed');
}

it(
  'a mesh keeps its backlog',
  async () => {
    const port = String(await freePort());
    const env = {
      CLUSTER_SECRET: 'the secret of this one test',
      CLUSTER_SIZE: '3',
      CLUSTER_GOSSIP_PORT: port,
    };
    expect(await rollBacklog(env)).toBe(false);
  },
  TEST_MS,
);

for (const engine of ENGINES.filter(({ name }) => ['PostgreSQL', 'Redis'].includes(name)))
  engine.describe(`a cluster on ${engine.name}`, () => {
    async function startServer(): Promise<Record<string, string>> {
      const server = await engine.start();
      scope.defer(() => server.close());
      return { CLUSTER_ENGINE: engine.urlAt(server.port) };
    }

    it.each([{}, MIRRORED] as Record<string, string>[])(
      'with %j keeps its backlog',
      async (env) => expect(await rollBacklog({ ...(await startServer()), ...env })).toBe(env !== MIRRORED),
      TEST_MS,
    );

    it(
      'that is new has the index, and keeps the order of calls',
      async () => {
        const shop = new Shop(await startServer());
        await shop.add(PROGRAM, 3);
        for (const node of shop.nodes) await until('it has the index', () => node.ask('isIndexed'));
        const calls = [
          ['schedule', 'charge', { name: 'a', delay: '1h' }],
          ['cancel', 'charge', 'a'],
        ];
        expect(await shop.nodes[0]!.ask<unknown[]>('together', ...calls)).toContain('cancelled');
      },
      TEST_MS,
    );

    it(
      'that the last release has run for a moment without the index is not new',
      async () => {
        const shop = new Shop(await startServer());
        await shop.add(programOfRelease(LAST_RELEASE, PROGRAM), 1, MIRRORED);
        await shop.stop(shop.nodes[0]!, 'SIGTERM');
        await shop.add(PROGRAM);
        await shop.findLeader();
        await shop.call('schedule', 'charge', { name: 'a', delay: 0 });
        await shop.awaitCharge('a', undefined, 1);
        expect(await shop.nodes[0]!.ask('isIndexed')).toBe(false);
      },
      TEST_MS,
    );
  });
