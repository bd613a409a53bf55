/**
 * What a release has stored opens whole in this build. A release has written each fixture with storing-node.mjs, and was killed in the
 * middle of its work. Never change a fixture. `STORE_FIXTURES="0.9.0-redis.tar.gz 0.9.0-export.jsonl"` builds that release and adds these.
 */
import { fork } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { copyFileSync, existsSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import type { CronStatus, RunPage } from '@nest-cluster/core';
import { Scope } from '../engines/nodes.js';
import { freePorts } from '../../support/free-port.js';
import { PROGRAMS } from '../../support/program-at.js';
import { folderOfRelease, LAST_RELEASE } from '../../support/release.js';
import { green, StoreDriver } from '../../support/store-driver.js';
import { until } from '../../support/until.js';
import { MEDIA, type Medium } from './stored-data/media.js';

const PROGRAM = 'storing-node.mjs';
const FIXTURES = join(__dirname, 'stored-data/fixtures');
const ADDED = process.env['STORE_FIXTURES']?.split(' ');
const FAR = Date.UTC(2200, 0);
const WAIT_MS = 120_000;
/** Time in which the release reserves, parks and postpones what is due. No call tells when it has. */
const SETTLE_MS = 6_000;

jest.setTimeout(300_000);

interface Stage {
  readonly release: string;
  readonly medium: Medium;
  readonly exportFile: string;
  start(program: string, name: string, env?: Record<string, string>): Promise<StoreDriver>;
}

async function onStage(name: string, work: (stage: Stage) => Promise<void>): Promise<void> {
  const [release = '', kind = ''] = name.split('-');
  const scope = new Scope();
  const folder = mkdtempSync(join(tmpdir(), 'nest-cluster-stored-'));
  scope.defer(() => rmSync(folder, { recursive: true }));
  try {
    const medium = await MEDIA[kind]!({ release, scope, folder });
    const start: Stage['start'] = async (program, node, more) => {
      const port = await freePorts(2, '127.0.0.1');
      const mesh = {
        CLUSTER_SECRET: randomBytes(32).toString('hex'),
        CLUSTER_SIZE: '1',
        CLUSTER_BIND: '127.0.0.1',
        CLUSTER_PORT: String(port),
        CLUSTER_STRATEGY: 'static',
        CLUSTER_HOSTS: `127.0.0.1:${port}`,
      };
      const env = {
        RELEASE: release,
        CLUSTER_NAME: 'shop',
        CLUSTER_NODE_NAME: node,
        ...(!medium.env['CLUSTER_ENGINE'] && mesh),
        ...medium.env,
        ...more,
      };
      const driver = new StoreDriver(fork(program, [], { env, serialization: 'advanced' }));
      scope.defer(() => driver.end());
      await green([driver]);
      return driver;
    };
    await work({ release, medium, exportFile: join(folder, 'export'), start });
  } finally {
    await scope.close();
  }
}

async function write({ release, medium, exportFile, start }: Stage, fixture: string): Promise<void> {
  const program = join(folderOfRelease(release), `${randomBytes(4).toString('hex')}-${PROGRAM}`);
  copyFileSync(join(PROGRAMS, PROGRAM), program);
  const hasLargeData = release >= '0.7.0' && medium.env['CLUSTER_SCHEDULES'];
  const env = { WRITES: '1', ...(hasLargeData && { CLUSTER_SCHEDULE_DATA_BYTES_MAX: '256KiB' }) };
  const writer = await start(program, 'first', env);
  // Only nodes that share a handler reserve its schedules.
  const others =
    release >= '0.4.0' && medium.env['CLUSTER_SCHEDULES'] ? [await start(program, 'second', env)] : [];
  await writer.ask('write', exportFile);
  await pause(SETTLE_MS);
  await Promise.all([writer, ...others].map((node) => node.end()));
  await medium.save(fixture);
}

/** Entries, jobs and schedules, which an export has too. */
async function expectData(node: StoreDriver, { release, medium }: Stage): Promise<void> {
  const keys = ['text', 'number', 'nested', 'decided', 'expiring', 'deleted'];
  const values = await Promise.all(keys.map((key) => node.ask('store', 'get', key)));
  expect(values).toEqual(['żółw', -1.5, { list: [1, null, true] }, 7, 1, null]);
  expect((await node.ask<Date>('store', 'get', 'date')).getTime()).toBe(86_400_000);
  expect(Date.now() + (await node.ask<number>('store', 'ttl', 'expiring'))).toBeCloseTo(FAR, -5);
  if (release < '0.1.0c') return;

  const jobs = await node.ask<CronStatus[]>('crons', 'list');
  expect(jobs).toMatchObject([
    ...(release >= '0.3.0' ? [{ name: 'long'.padEnd(508, 'g'), isPaused: true }] : []),
    { name: 'yearly', isPaused: true, history: [{ result: 'failed', error: 'no paper' }] },
    ...(release >= '0.9.0' ? [{ name: 'zone', isPaused: true, history: [{ result: 'done' }] }] : []),
  ]);
  expect(await node.ask('crons', 'listSchedules', { handler: 'remind' })).toMatchObject([
    { name: 'cron', expression: '0 0 1 1 *', timeZone: 'Europe/Warsaw' },
    ...(release >= '0.3.0'
      ? [{ name: 'every', next: FAR, expression: expect.stringMatching(/90000 ms.* until 2200-01-01T00:15/) }]
      : []),
    ...(release >= '0.7.0' && medium.env['CLUSTER_SCHEDULES'] ? [{ name: 'large', at: FAR }] : []),
    { name: 'once', at: FAR, data: { seat: 7 } },
  ]);
  if (release >= '0.3.0')
    expect(await node.ask('crons', 'handlers')).toContainEqual(
      expect.objectContaining({ name: 'paused', isPaused: true }),
    );
  if (release >= '0.7.0' && medium.env['CLUSTER_SCHEDULES'])
    expect(await node.ask('crons', 'getSchedule', 'remind', 'large')).toMatchObject({
      data: 'x'.repeat(100_000),
    });
}

/** The lease, forgotten elections, members, locks, sessions, rate limits and the mark of an import. */
async function expectState(node: StoreDriver, { release, medium }: Stage): Promise<void> {
  const token = await until('it leads', () => node.ask<number>('leaderToken'), WAIT_MS);
  expect(token).toBeGreaterThan(await node.ask<number>('store', 'get', 'leaderToken'));
  if (release < '0.2.0') return;
  await until(
    'the killed nodes are down',
    async () => (await node.ask<string[]>('members')).length === 1,
    WAIT_MS,
  );
  expect(await node.ask('takeLock')).toBeGreaterThan(await node.ask<number>('store', 'get', 'lockToken'));
  expect(await node.ask('sessions', 'get', 'ada')).toMatchObject({ user: 'ada' });
  // No rate limit lasts more than ten years.
  if (Date.now() < Date.UTC(2036, 0)) expect(await node.ask('takeTurn')).toMatchObject({ allowed: false });
  if (release >= '0.4.0') expect(await node.ask('warnings')).toContain('CLUSTER_IMPORT_UNFINISHED');
  if (release < '0.9.0' || !medium.env['CLUSTER_ENGINE']) return;
  const forgotten = await node.ask<number>('store', 'get', 'forgottenToken');
  expect(await node.ask('leadOnce', 'tenant')).toBeGreaterThan(forgotten);
  expect(await node.ask('tokenFloor')).toBeGreaterThanOrEqual(forgotten);
}

/** Reserved, parked, postponed and interrupted runs, their traces, and the history. */
async function expectWork(node: StoreDriver, { release, medium }: Stage): Promise<void> {
  type Runs = Record<string, Record<string, number> | undefined>;
  const counts = {
    spread: release >= '0.4.0' ? 20 : 0,
    gated: release >= '0.5.0' ? 1 : 0,
    keyed: release >= '0.6.0' && medium.env['CLUSTER_SCHEDULES'] ? 300 : 0,
  };
  const runs = await until(
    'all due schedules have run',
    async () => {
      const all = await node.ask<Runs>('runs');
      for (const [handler, count] of Object.entries(counts))
        expect([handler, Object.keys(all[handler] ?? {}).length]).toEqual([handler, count]);
      return all;
    },
    WAIT_MS,
  );
  if (release < '0.5.0') return;
  // A postponed run has used no attempt.
  expect(runs['gated']).toEqual({ 0: 1 });
  expect(runs['kept']).toBeUndefined();
  const history = await node.ask<RunPage>('crons', 'listRuns', { handler: 'kept' });
  expect(history.runs.toSorted((one, other) => one.name.localeCompare(other.name))).toMatchObject([
    { name: 'done', result: 'done', attempt: 1 },
    { name: 'failed', result: 'failed', error: 'no paper' },
  ]);
  if (release < '0.6.0') return;
  expect(runs['later']).toBeUndefined();
  expect(await node.ask('crons', 'listSchedules', { handler: 'later' })).toMatchObject([
    { next: expect.closeTo(FAR, -3), failures: 0 },
  ]);
  expect(await node.ask('links')).toContain('a'.repeat(32));
  if (release >= '0.7.0' && medium.env['CLUSTER_SCHEDULES']) await expectStoredEra(node);
}

/** The restored engine has another era. The history notices that only if it has read the stored one. */
async function expectStoredEra(node: StoreDriver): Promise<void> {
  const listEras = () => node.ask<{ era?: string; isDoubted: boolean }[]>('eras');
  const doubted = await until(
    'the history is in doubt',
    async () => (await listEras()).find(({ isDoubted }) => isDoubted),
    WAIT_MS,
  );
  const [stored] = await listEras();
  expect(stored).toEqual({ era: expect.any(String), isDoubted: false });
  expect(doubted.era).not.toBe(stored?.era);
}

async function expectWhole(stage: Stage, fixture: string): Promise<void> {
  await stage.medium.load(fixture);
  // A disk belongs to the name of its node.
  const node = await stage.start(join(PROGRAMS, PROGRAM), fixture.includes('-disk') ? 'first' : 'reader');
  const isExport = fixture.endsWith('.jsonl');
  if (isExport) await node.ask('importFrom', stage.exportFile);
  await expectData(node, stage);
  if (isExport) return;
  await expectState(node, stage);
  await expectWork(node, stage);
}

it.concurrent.each(ADDED ?? readdirSync(FIXTURES))(`${ADDED ? 'adds' : 'opens'} %s`, async (name) => {
  const fixture = join(FIXTURES, name);
  expect(existsSync(fixture)).toBe(!ADDED);
  await onStage(name, (stage) => (ADDED ? write : expectWhole)(stage, fixture));
});

it('has a fixture of the last release for each medium', () => {
  expect(readdirSync(FIXTURES)).toEqual(
    expect.arrayContaining(Object.keys(MEDIA).map((kind) => `${LAST_RELEASE}-${kind}`)),
  );
});
