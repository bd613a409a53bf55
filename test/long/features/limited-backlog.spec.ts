/** Real processes work off a backlog under permits and a rate limit, with a broken replica and a kill (C16, C17). */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Scope } from '../../system/engines/nodes.js';
import { describePostgres, PostgresServer, urlOf } from '../../system/engines/postgres-server.js';
import { describeRedis, startRedis } from '../../system/engines/redis-server.js';
import { forkNodes } from '../../support/fork-nodes.js';
import { green, type StoreDriver } from '../../support/store-driver.js';
import { until } from '../../support/until.js';

const PROGRAM = 'limited-node.mjs';
const COUNT = 2_000;
/** The default of `concurrency`. */
const PLACES = 10;
const PATIENCE_MS = 400_000;
const scope = Scope.ofEachTest();
let file: string;

const journal = () =>
  readFileSync(file, 'utf8')
    .split('\n')
    .slice(0, -1)
    .map((line) => line.split(' '));
const isDone = async (node: StoreDriver) => (await node.ask<unknown[]>('list', 1)).length === 0;

beforeEach(() => {
  const folder = mkdtempSync(join(tmpdir(), 'nest-cluster-limited-'));
  scope.defer(() => rmSync(folder, { recursive: true }));
  file = join(folder, 'journal');
});

async function start(names: string[], url?: string): Promise<readonly StoreDriver[]> {
  const engine = url && { CLUSTER_ENGINE: url, CLUSTER_SCHEDULES: 'indexed' };
  const nodes = await forkNodes(PROGRAM, names, { JOURNAL: file, BROKEN: 'broken@127.0.0.1', ...engine });
  for (const node of nodes) scope.defer(() => node.end());
  await green(nodes);
  return nodes;
}

async function expectAllDone(url?: string): Promise<void> {
  const nodes = await start(['a@127.0.0.1', 'killed@127.0.0.1', 'broken@127.0.0.1', 'b@127.0.0.1'], url);
  const [node, killed] = nodes as [StoreDriver, StoreDriver];
  // The pause exceeds the wait of the decorator, so the first runs are refused.
  await node.ask('pause', 600_000);
  await node.ask('make', COUNT);
  // A refused run rests in its place. Places without one would work off the backlog before the broken node gets a run.
  for (const each of nodes)
    await until('all runs are refused', async () => (await each.ask<number>('countRefused')) >= PLACES);
  await node.ask('reset');
  await until('a third is done', () => journal().length > COUNT / 3, PATIENCE_MS);
  expect(await node.ask('warnings')).toContain('keep failing on broken@127.0.0.1, but');
  killed.signal('SIGKILL');
  await until('all have run', () => new Set(journal().map(([name]) => name)).size === COUNT, PATIENCE_MS);
  await until('no schedule is left', () => isDone(node), PATIENCE_MS);
  const repeated = journal().filter(([name], at, all) => all.findLastIndex(([other]) => other === name) > at);
  expect(repeated.filter(([, where]) => where !== 'killed@127.0.0.1')).toEqual([]);
  expect(repeated.length).toBeLessThanOrEqual(20);
}

it('completes each schedule in a mesh', () => expectAllDone(), 2 * PATIENCE_MS);

describeRedis('a limited backlog', () => {
  const startServer = async () => `redis://127.0.0.1:${scope.own(await startRedis()).port}`;
  it('completes in Redis', async () => expectAllDone(await startServer()), 2 * PATIENCE_MS);
});

describePostgres('a limited backlog', () => {
  it(
    'completes in PostgreSQL',
    async () => expectAllDone(urlOf(scope.own(await PostgresServer.start()).port)),
    2 * PATIENCE_MS,
  );
});
