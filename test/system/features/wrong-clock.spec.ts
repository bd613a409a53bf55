/** Real processes, one of which has a clock that is wrong by five minutes (K1, S16). */
import { ENGINES, type EngineServer } from '../engines/engines.js';
import { forkNodes } from '../../support/fork-nodes.js';
import { green, type StoreDriver } from '../../support/store-driver.js';
import { until } from '../../support/until.js';

const ERROR_MS = 300_000;
/** Shorter than the error, and longer than the test may take. */
const TTL_MS = 240_000;
const ROUNDS = 10;

interface Counted {
  readonly calledAt: number;
  readonly count: number;
  readonly answeredAt: number;
}

let nodes: readonly StoreDriver[] = [];
let server: EngineServer | undefined;

afterEach(async () => {
  await Promise.all(nodes.map((node) => node.end()));
  await server?.close();
  server = undefined;
});

/** A step ends the lease of a leader, so a call may fail. */
const askEach = <Result>(act: string, key: string): Promise<PromiseSettledResult<Result>[]> =>
  Promise.allSettled(nodes.map((node) => node.ask<Result>(act, key, TTL_MS)));

/** Resolves with the increments that have a lower count than one that was answered before their call. */
async function runWithWrongClock(env: Record<string, string>): Promise<Counted[]> {
  nodes = await forkNodes('clock-node.mjs', ['a', 'b', 'c'], { ...env, CLOCK_ERROR_MS: String(-ERROR_MS) });
  await green(nodes);
  const counts: Counted[] = [];
  let [unknown, rounds] = [0, 0];
  for (const errorMs of [-ERROR_MS, ERROR_MS, 0]) {
    await nodes[2]?.ask('setClock', errorMs);
    await until('all nodes write', async () =>
      (await askEach('count', 'probe')).every(({ status }) => status === 'fulfilled'),
    );
    for (const end = rounds + ROUNDS; rounds < end; rounds++) {
      const claims = await askEach('claim', `seat:${rounds}`);
      expect(claims.filter(({ status }) => status === 'fulfilled').length).toBeLessThanOrEqual(1);
      for (const result of await askEach<Counted>('count', 'counter'))
        if (result.status === 'fulfilled') counts.push(result.value);
        else unknown++;
    }
    for (const [index, node] of nodes.entries())
      await until('it writes', () =>
        node.ask('set', `plain:${errorMs}:${index}`, TTL_MS).then(
          () => true,
          () => false,
        ),
      );
  }
  expect(unknown).toBeLessThan(counts.length);
  expect(new Set(counts.map(({ count }) => count)).size).toBe(counts.length);
  expect(Math.max(...counts.map(({ count }) => count))).toBeLessThanOrEqual(counts.length + unknown);
  for (const node of nodes)
    await until('it has all entries', async () => (await node.ask<string[]>('keys', 'plain:*')).length === 9);
  return counts.filter((one) =>
    counts.some((other) => other.answeredAt < one.calledAt && other.count > one.count),
  );
}

it('keeps conditional writes linearizable in a mesh, and loses no entry', async () => {
  expect(await runWithWrongClock({})).toEqual([]);
});

for (const engine of ENGINES.filter(({ name }) => name === 'PostgreSQL' || name === 'Redis'))
  engine.describe(engine.name, () => {
    it('keeps conditional writes linearizable, and loses no entry', async () => {
      server = await engine.start();
      expect(await runWithWrongClock({ CLUSTER_ENGINE: engine.urlAt(server.port) })).toEqual([]);
    });
  });
