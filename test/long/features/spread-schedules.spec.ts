/** A backlog with `runOn: 'any'` in real processes (Q13): through a scale-out and a crash. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Scope } from '../../system/engines/nodes.js';
import { describePostgres, PostgresServer, urlOf } from '../../system/engines/postgres-server.js';
import { describeRedis, startRedis } from '../../system/engines/redis-server.js';
import { forkNodes } from '../../support/fork-nodes.js';
import { green, type StoreDriver } from '../../support/store-driver.js';
import { until } from '../../support/until.js';

const PROGRAM = 'spread-node.mjs';
const [COUNT, CONCURRENCY] = [50_000, 20];
const PATIENCE_MS = 300_000;
const scope = Scope.ofEachTest();

async function expectEachOnce(url: string): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'nest-cluster-spread-'));
  scope.defer(() => rmSync(folder, { recursive: true }));
  const env = {
    JOURNAL: join(folder, 'journal'),
    CONCURRENCY: `${CONCURRENCY}`,
    CLUSTER_ENGINE: url,
    CLUSTER_SCHEDULES: 'indexed',
  };
  const journal = (): string => readFileSync(env.JOURNAL, 'utf8');
  const start = async (name: string): Promise<StoreDriver> => {
    const [node] = (await forkNodes(PROGRAM, [name], env)) as [StoreDriver];
    scope.defer(() => node.end());
    await green([node]);
    await until('it uses the index', () => node.ask('isIndexed'));
    return node;
  };
  const nodes = [await start('new0')];
  await nodes[0]!.ask('make', COUNT);
  for (const name of ['new1', 'new2', 'new3', 'new4']) {
    nodes.push(await start(name));
    await until(`${name} works`, () => journal().includes(` ${name} `));
  }
  await until('the backlog is counted', async () => (await nodes[0]!.ask<number>('countDue')) > COUNT / 5);
  await nodes.shift()!.end();
  for (const node of nodes) await node.ask('hurry');
  await until('no schedule is left', () => nodes[0]!.ask('isDone'), PATIENCE_MS);

  const runs = new Map<string, string[]>();
  for (const line of journal().trim().split('\n')) {
    const [name = '', node, attempt] = line.split(' ');
    runs.set(name, [...(runs.get(name) ?? []), `${node} ${attempt}`]);
  }
  expect(runs.size).toBe(COUNT);
  const repeated = [...runs.values()].filter(({ length }) => length > 1).map(String);
  expect(repeated.filter((each) => !/^new0 1,new[1-4] 2$/.test(each))).toEqual([]);
  // A run gives up its place before its result is recorded.
  expect(repeated.length).toBeLessThanOrEqual(2 * CONCURRENCY);
  for (const at of [1, 2, 3, 4]) expect(journal().split(` new${at} `).length).toBeGreaterThan(COUNT / 20);
}

describeRedis("runOn: 'any'", () => {
  it(
    'runs each schedule in Redis, and repeats only those of a crash',
    async () => expectEachOnce(`redis://127.0.0.1:${scope.own(await startRedis()).port}`),
    2 * PATIENCE_MS,
  );
});

describePostgres("runOn: 'any'", () => {
  it(
    'runs each schedule in PostgreSQL, and repeats only those of a crash',
    async () => expectEachOnce(urlOf(scope.own(await PostgresServer.start()).port)),
    2 * PATIENCE_MS,
  );
});
