/** A parked backlog in real processes (Q15): through a crash, a backup, and the removal of the option. */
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

const PROGRAM = 'spread-node.mjs';
const [COUNT, PER_KEY] = [20_000, 2];
const KEYS = { PER_KEY: `${PER_KEY}` };
const PATIENCE_MS = 300_000;
const scope = Scope.ofEachTest();

class Fleet {
  private readonly nodes: StoreDriver[] = [];

  constructor(
    private readonly url: string,
    private readonly journal: string,
  ) {}

  get oldest(): StoreDriver {
    return this.nodes[0]!;
  }

  /** The node and the attempt of each run, by schedule. */
  readRuns(): Map<string, string[]> {
    const runs = new Map<string, string[]>();
    for (const line of readFileSync(this.journal, 'utf8').split('\n').slice(0, -1)) {
      const [name = '', node, attempt] = line.split(' ');
      runs.set(name, [...(runs.get(name) ?? []), `${node} ${attempt}`]);
    }
    return runs;
  }

  async addNode(name: string, keys = {}): Promise<void> {
    const env = {
      JOURNAL: this.journal,
      CONCURRENCY: '20',
      CLUSTER_ENGINE: this.url,
      CLUSTER_SCHEDULES: 'indexed',
      ...keys,
    };
    const [node] = (await forkNodes(PROGRAM, [name], env)) as [StoreDriver];
    scope.defer(() => node.end());
    await green([node]);
    await until('it uses the index', () => node.ask('isIndexed'));
    this.nodes.push(node);
  }

  async endOldest(signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    const node = this.nodes.shift()!;
    node.signal(signal);
    await once(node.process, 'exit');
  }

  async replaceOldest(name: string): Promise<void> {
    await this.addNode(name);
    await until(`${name} works`, () => readFileSync(this.journal, 'utf8').includes(` ${name} `));
    await this.endOldest('SIGTERM');
  }

  /** A later schedule runs early only if the whole backlog is parked. */
  async passBacklog(name: string): Promise<void> {
    await this.oldest.ask('makeOne', name);
    await until(`${name} has run`, () => this.readRuns().has(name));
    expect(this.readRuns().size).toBeLessThan(COUNT / 10);
  }

  async finishBacklog(): Promise<Map<string, string[]>> {
    expect(this.readRuns().size).toBeLessThan(COUNT / 2);
    for (const node of this.nodes) await node.ask('hurry');
    await until('no schedule is left', () => this.oldest.ask('isDone'), PATIENCE_MS);
    return this.readRuns();
  }
}

async function expectEachOnce(startServer: () => Promise<string>): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'nest-cluster-keys-'));
  scope.defer(() => rmSync(folder, { recursive: true }));
  const backup = join(folder, 'backup');
  const fleet = new Fleet(await startServer(), join(folder, 'journal'));
  await fleet.addNode('first');
  await fleet.oldest.ask('make', COUNT);
  for (const name of ['killed', 'keyed1', 'keyed2']) await fleet.addNode(name, KEYS);
  await fleet.endOldest('SIGTERM');
  await fleet.passBacklog('small');
  await fleet.endOldest('SIGKILL');
  await fleet.passBacklog('tiny');
  await fleet.oldest.ask('exportTo', backup);
  const begun = fleet.readRuns();
  for (const name of ['plain0', 'plain1']) await fleet.replaceOldest(name);

  const runs = await fleet.finishBacklog();
  expect(runs.size).toBe(COUNT + 2);
  const repeated = [...runs.values()].filter(({ length }) => length > 1).map(String);
  expect(repeated.filter((each) => !/^killed 1,\w+ 2$/.test(each))).toEqual([]);
  // A run gives up its slot before its result is recorded.
  expect(repeated.length).toBeLessThanOrEqual(2 * PER_KEY + 1);

  const restored = new Fleet(await startServer(), join(folder, 'restored'));
  await restored.addNode('restored', { PER_KEY: '10' });
  await restored.oldest.ask('importFrom', backup);
  await restored.passBacklog('late');
  const rest = await restored.finishBacklog();
  expect([...runs.keys()].filter((name) => !begun.has(name) && !rest.has(name))).toEqual([]);
  expect([...rest.values()].filter(({ length }) => length > 1)).toEqual([]);
}

describeRedis('concurrencyKey', () => {
  it(
    'loses no schedule in Redis, and repeats only those of a crash',
    () => expectEachOnce(async () => `redis://127.0.0.1:${scope.own(await startRedis()).port}`),
    3 * PATIENCE_MS,
  );
});

describePostgres('concurrencyKey', () => {
  it(
    'loses no schedule in PostgreSQL, and repeats only those of a crash',
    () => expectEachOnce(async () => urlOf(scope.own(await PostgresServer.start()).port)),
    3 * PATIENCE_MS,
  );
});
