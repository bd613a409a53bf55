/** Schedules with large data in real processes (Q16) with a small heap. */
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Scope } from '../../system/engines/nodes.js';
import { describePostgres, PostgresServer, urlOf } from '../../system/engines/postgres-server.js';
import { describeRedis, startRedis } from '../../system/engines/redis-server.js';
import { forkNodes } from '../../support/fork-nodes.js';
import { green, type StoreDriver } from '../../support/store-driver.js';
import { until } from '../../support/until.js';

const PROGRAM = 'large-data-node.mjs';
const COUNT = 5_000;
/** The rest of the 256 KiB goes to the other fields of the data. */
const LENGTH = 256 * 1024 - 40;
const CALLER = { CLUSTER_SCHEDULE_DATA_BYTES_MAX: '256KiB' };
const TOKEN = 'token-of-these-tests';
/** The dashboard repeats the first two requests, and its filters make the others. */
const VIEWS = ['?limit=50', '/counts', '?limit=50&search=none', '?limit=50&due=true', '?limit=1000'];
const PATIENCE_MS = 1_200_000;
const scope = Scope.ofEachTest();
let folder: string;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'nest-cluster-large-'));
  scope.defer(() => rmSync(folder, { recursive: true }));
});

/** The name, the node and the length of the text of each run. */
const readRuns = (): string[][] =>
  readFileSync(join(folder, 'journal'), 'utf8')
    .split('\n')
    .slice(0, -1)
    .map((line) => line.split(' '));
const isDone = async (node: StoreDriver): Promise<boolean> =>
  (await node.ask<string[]>('listNames', 1)).length === 0;

async function start(url: string, name: string, env = {}): Promise<StoreDriver> {
  const [node] = (await forkNodes(PROGRAM, [name], {
    JOURNAL: join(folder, 'journal'),
    NODE_OPTIONS: '--max-old-space-size=256',
    CLUSTER_ENGINE: url,
    CLUSTER_SCHEDULES: 'indexed',
    ...env,
  })) as [StoreDriver];
  scope.defer(() => node.end());
  await green([node]);
  await until('it uses the index', () => node.ask('isIndexed'));
  return node;
}

async function stop(node: StoreDriver): Promise<void> {
  node.signal('SIGTERM');
  await once(node.process, 'exit');
}

async function expectAllInSmallHeap(url: string, env: object, workers: readonly string[]): Promise<void> {
  const caller = await start(url, 'caller', CALLER);
  await caller.ask('pause');
  // Small schedules come first, so the workers are at full pace when they meet the large ones.
  await caller.ask('make', 'brief', 1_000, 10);
  await caller.ask('make', 'large', COUNT, LENGTH);
  await stop(caller);
  const nodes: StoreDriver[] = [];
  for (const name of workers) nodes.push(await start(url, name, { ...env, CLUSTER_MANAGEMENT_TOKEN: TOKEN }));
  const [first] = nodes as [StoreDriver];
  const address = `${await first.ask<string>('url')}/cluster/schedules`;
  const look = async (view: string): Promise<number> => {
    const response = await fetch(address + view, { headers: { authorization: `Bearer ${TOKEN}` } });
    await response.arrayBuffer();
    return response.status;
  };
  await first.ask('resume');
  expect(await Promise.all(VIEWS.map(look))).toEqual(VIEWS.map(() => 200));
  while (!(await isDone(first))) {
    const due = Date.now() + 2_000;
    expect(await Promise.all(VIEWS.slice(0, 2).map(look))).toEqual([200, 200]);
    await until('the dashboard reads again', () => Date.now() >= due);
  }
  const large = readRuns().filter(([, , length]) => length === String(LENGTH));
  expect([readRuns().length, new Set(large.map(([name]) => name)).size]).toEqual([COUNT + 1_000, COUNT]);
  expect(nodes.map(({ process }) => process.exitCode ?? process.signalCode)).toEqual(nodes.map(() => null));
}

describeRedis('large data in Redis', () =>
  testOn(async () => `redis://127.0.0.1:${scope.own(await startRedis()).port}`),
);
describePostgres('large data in PostgreSQL', () =>
  testOn(async () => urlOf(scope.own(await PostgresServer.start()).port)),
);

function testOn(startServer: () => Promise<string>): void {
  it(
    'is worked off by one worker with a heap of 256 MB',
    async () => expectAllInSmallHeap(await startServer(), {}, ['a']),
    PATIENCE_MS,
  );
  it(
    'is worked off by two such workers with keys',
    async () => expectAllInSmallHeap(await startServer(), { KEYS: '1' }, ['a', 'b']),
    PATIENCE_MS,
  );
}
