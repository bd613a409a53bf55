/** A loaded cluster with a list of voters returns to the release 0.1.0b, one node at a time. */
import { describeRedis, startRedis } from '../integration/engines/redis-server.js';
import {
  allWork,
  CURRENT,
  expectNothingLost,
  notes,
  overlaps,
  running,
  shutDown,
  start,
  type Status,
} from '../support/loaded-cluster.js';
import { programOfRelease } from '../support/release.js';
import { green, type StoreDriver } from '../support/store-driver.js';
import { until } from '../support/until.js';

const TEST_MS = 300_000;

/** Runs are named by their build and slot. `new0>old0` replaces a node, `>old3` adds one, `new0>` ends one, and `old` makes such a node lead. */
async function roll(steps: string, env: Record<string, string> = {}): Promise<void> {
  const released = programOfRelease('0.1.0b', 'loaded-node.mjs');
  const nodes = (): StoreDriver[] => [...running.values()];
  const add = async (...runs: string[]): Promise<void> => {
    const added = runs.map((run) =>
      start(run.startsWith('old') ? released : CURRENT, run, Number(run[3]), env),
    );
    await green(nodes());
    for (const node of added) await node.ask('load');
  };
  await add('new0', 'new1', 'new2');
  expect(await running.get('new2')?.ask('tryLock', 'kept')).toBe(true);
  await allWork();
  for (const step of steps.split(' ')) {
    const [from = '', to] = step.split('>');
    if (to === undefined) await handOverTo(from);
    else if (from) await shutDown(from);
    if (to) await add(to);
    await green(nodes());
    await allWork();
    if (running.has('new2')) expect(await nodes().at(-1)?.ask('tryLock', 'kept')).toBe(false);
  }
  await Promise.all(nodes().map((node) => node.ask('rest')));
  await expectNothingLost(nodes());
}

/** Overlapping leaders or holders, and alarming lines of the log. */
function faults(): object[] {
  const alarming = /invalid data|INVARIANT|failed and was replaced|DECISIONS_LOST|MAJORITY_LOST/;
  return [
    ...overlaps(notes('led')),
    ...overlaps(notes('held')),
    ...notes('log').filter(({ text }) => alarming.test(text)),
  ];
}

async function handOverTo(build: string): Promise<void> {
  await until(`a node of the ${build} build leads`, async () => {
    for (const [run, node] of running) {
      if (!(await node.ask<Status>('status')).isLeader) continue;
      if (run.startsWith(build)) return true;
      await node.ask('stepDown');
    }
    return false;
  });
}

const HALFWAY = 'new0>old0 new1>old1 old new old0>new0b old1>new1b';

describe('a rollback with own votes', () => {
  it.each([
    { way: 'in place', steps: 'new0>old0 new1>old1 new2>old2' },
    { way: 'under new names', steps: '>old3 new0> >old4 new1> >old5 new2>' },
    { way: 'reversed halfway and begun again', steps: `${HALFWAY} new0b>old0b` },
  ])(
    'is green after each step and loses nothing, $way',
    async ({ steps }) => {
      await roll(steps);
      expect(faults()).toEqual([]);
    },
    TEST_MS,
  );
});

describeRedis('a rollback with the lease in Redis', () => {
  it(
    'is green after each step and loses nothing, reversed halfway and then completed',
    async () => {
      const server = await startRedis();
      const env = { CLUSTER_LEADERSHIP: 'redis', CLUSTER_REDIS_URL: `redis://127.0.0.1:${server.port}` };
      try {
        await roll(`${HALFWAY} new0b>old0b new1b>old1b new2>old2`, env);
        expect(faults()).toEqual([]);
      } finally {
        await server.close();
      }
    },
    TEST_MS,
  );
});
