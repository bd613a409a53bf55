/**
 * Indexed schedules in real processes (Q9 to Q12): 100,000 through a deploy that sets the option, a crash of the leader and
 * one of the server; and a fail-over that loses one.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { devNull, tmpdir } from 'node:os';
import { join } from 'node:path';
import type { EngineServer } from '../../system/engines/engines.js';
import { Scope } from '../../system/engines/nodes.js';
import {
  describePostgres,
  PostgresServer,
  Proxy,
  startPgBouncer,
  urlOf,
} from '../../system/engines/postgres-server.js';
import { describeRedis, laggingReplica, promote, startRedis } from '../../system/engines/redis-server.js';
import { forkNodes } from '../../support/fork-nodes.js';
import { green, type StoreDriver } from '../../support/store-driver.js';
import { until } from '../../support/until.js';

const PROGRAM = 'indexed-node.mjs';
const [STORED, RECURRING, ADDED] = [9_980, 20, 90_000];
const DAY_MS = 86_400_000;
const PATIENCE_MS = 300_000;
const scope = Scope.ofEachTest();
const numbered = (prefix: string, length: number): string[] =>
  Array.from({ length }, (_, index) => `${prefix}${index}`);

async function startNode(name: string, env: Record<string, string>): Promise<StoreDriver> {
  const [node] = (await forkNodes(PROGRAM, [name], { JOURNAL: devNull, ...env })) as [StoreDriver];
  scope.defer(() => node.end());
  await green([node]);
  return node;
}

/** Resolves with a node that uses the index. */
async function startIndexed(url: string): Promise<StoreDriver> {
  const node = await startNode('new', { CLUSTER_ENGINE: url, CLUSTER_SCHEDULES: 'indexed' });
  await until('it has switched', () => node.ask('isIndexed'));
  await node.ask('make', { prefix: 'kept', count: 1, leadMs: DAY_MS, spreadMs: 0 });
  await until('it has counted that', async () => (await countIn(node)) === 1);
  return node;
}

const countIn = async (node: StoreDriver): Promise<number | undefined> =>
  (await node.ask<{ schedules: number }[]>('crons', 'handlers'))[0]?.schedules;

const warningOf = (node: StoreDriver, text: RegExp): Promise<unknown> =>
  until(`it warns with ${text}`, async () => (expect(await node.ask('warnings')).toMatch(text), true));

/** `cutReplica` resolves with a function that lets that replica take over. */
async function expectLossReported(
  url: string,
  cutReplica: () => Promise<() => Promise<void>>,
): Promise<void> {
  const node = await startIndexed(url);
  const failOver = await cutReplica();
  await node.ask('make', { prefix: 'lost', count: 1, leadMs: DAY_MS, spreadMs: 0 });
  expect(await node.ask('warnings')).not.toContain('CLUSTER_STORE_INCOMPLETE');
  await failOver();
  await warningOf(node, /CLUSTER_STORE_INCOMPLETE: .* has lost schedules/);
  expect(await node.ask('crons', 'listSchedules')).toMatchObject([{ name: 'kept0' }]);
}

async function expectAllThroughUpdateAndCrash(server: EngineServer, url: string): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'nest-cluster-indexed-'));
  scope.defer(() => rmSync(folder, { recursive: true }));
  const env = { JOURNAL: join(folder, 'journal'), CLUSTER_ENGINE: url, CLUSTER_SCHEDULES: 'mirrored' };
  writeFileSync(env.JOURNAL, '');
  const runs = (): string[] => readFileSync(env.JOURNAL, 'utf8').split('\n');
  const nodes = await Promise.all(numbered('old', 3).map((name) => startNode(name, env)));
  await nodes[0]!.ask('make', { prefix: 'stored', count: STORED, leadMs: 40_000, spreadMs: 20_000 });
  const recurring = numbered('recurring', RECURRING);
  for (const name of recurring)
    await nodes[0]!.ask('crons', 'schedule', 'mail', { name, cron: '*/2 * * * * *' });
  expect(await countIn(nodes[0]!)).toBe(10_000);

  const forbidden = new Set<string>();
  for (const [index, old] of nodes.entries()) {
    const node = await startNode(`new${index}`, { ...env, CLUSTER_SCHEDULES: 'indexed' });
    old.signal('SIGTERM');
    nodes[index] = node;
    for (const name of numbered('', 30).map((at) => `stored${Number(at) * 100 + 99 - index}`)) {
      const result = await node.ask('crons', 'cancel', 'mail', name);
      if (result === 'cancelled') forbidden.add(name);
      if (result === 'absent') expect(runs()).toContain(name);
    }
    await until(
      'the old node has ended',
      () => old.process.exitCode !== null || old.process.signalCode !== null,
    );
  }
  // The limit of 10,000 holds until the new nodes have noticed that the last old one is gone.
  await until('they have switched', () => nodes[2]!.ask('isIndexed'));
  const owed = new Set([...numbered('stored', STORED), ...numbered('added', ADDED)]);
  const added = { prefix: 'added', count: ADDED, leadMs: 20_000, spreadMs: 10_000, cancels: true };
  const cancelled = await nodes[2]!.ask<number[]>('make', added);
  expect(cancelled).toHaveLength(ADDED / 10);
  for (const index of cancelled) forbidden.add(`added${index}`);
  const ended = recurring.splice(RECURRING / 2);
  for (const name of ended) expect(await nodes[0]!.ask('crons', 'cancel', 'mail', name)).not.toBe('absent');
  if (url.startsWith('postgres')) {
    await nodes[1]!.ask('transact', numbered('commit', 50), 'commit');
    await nodes[1]!.ask('transact', numbered('rollback', 50), 'rollback');
    for (const name of numbered('commit', 50)) owed.add(name);
    for (const name of numbered('rollback', 50)) forbidden.add(name);
  }
  for (const name of forbidden) owed.delete(name);

  const makesProgress = (): Promise<unknown> => {
    const { length } = runs();
    return until('more schedules have run', () => runs().length > length + 3_000, PATIENCE_MS);
  };
  await makesProgress();
  const leader = await until('a node leads', async () => {
    const leads = await Promise.all(nodes.map((node) => node.ask<boolean>('leads')));
    return nodes[leads.indexOf(true)];
  });
  nodes.splice(nodes.indexOf(leader), 1);
  await leader.end();
  await makesProgress();
  await server.kill();
  const before = runs().length;
  // The server has ended in the middle of the work.
  expect(before).toBeLessThan(owed.size);
  await server.start();
  await until(
    'only the recurring ones are left',
    async () => (await countIn(nodes[0]!)) === recurring.length,
    PATIENCE_MS,
  );
  await until('each of those has run again', () => {
    const later = new Set(runs().slice(before));
    return recurring.every((name) => later.has(name));
  });
  const ran = new Set(runs());
  expect(
    runs()
      .slice(before)
      .filter((name) => ended.includes(name)),
  ).toEqual([]);
  // Only what a node held at one of the two crashes may run again.
  expect(runs().filter((name) => owed.has(name)).length).toBeLessThan(owed.size + 2_000);
  expect([...owed].filter((name) => !ran.has(name))).toEqual([]);
  expect([...forbidden].filter((name) => ran.has(name))).toEqual([]);
  for (const node of nodes) expect(await node.ask('warnings')).not.toContain('CLUSTER_STORE_INCOMPLETE');
}

describeRedis('indexed schedules', () => {
  it(
    'all run in Redis',
    async () => {
      const server = scope.own(await startRedis('--appendonly', 'yes'));
      await expectAllThroughUpdateAndCrash(server, `redis://127.0.0.1:${server.port}`);
    },
    2 * PATIENCE_MS,
  );

  it(
    'are reported as lost after a fail-over of Redis',
    async () => {
      const primary = scope.own(await startRedis());
      const proxy = scope.own(new Proxy(primary.port));
      await expectLossReported(`redis://127.0.0.1:${new URL(await proxy.url()).port}`, async () => {
        const replica = scope.own(await laggingReplica(primary));
        return () => promote(replica).then(() => proxy.lead(replica.port));
      });
    },
    PATIENCE_MS,
  );
});

describePostgres('indexed schedules', () => {
  it(
    'all run in PostgreSQL',
    async () => {
      const server = scope.own(await PostgresServer.start());
      await expectAllThroughUpdateAndCrash(server, urlOf(server.port));
    },
    2 * PATIENCE_MS,
  );

  it(
    'are reported as lost after a fail-over of PostgreSQL',
    async () => {
      const primary = scope.own(await PostgresServer.start());
      const proxy = scope.own(new Proxy(primary.port));
      await expectLossReported(await proxy.url(), async () => {
        const standby = scope.own(await primary.standby());
        await standby.cut();
        return () => standby.promote().then(() => proxy.lead(standby.port));
      });
    },
    PATIENCE_MS,
  );

  it(
    'all run behind PgBouncer',
    async () => {
      const server = scope.own(await PostgresServer.start());
      await expectAllThroughUpdateAndCrash(server, urlOf(scope.own(await startPgBouncer(server.port)).port));
    },
    2 * PATIENCE_MS,
  );
});
