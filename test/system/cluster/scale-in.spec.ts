/** The oldest nodes stop together, as in a blue/green deploy, and their application takes long to shut down. */
import {
  CURRENT,
  expectNothingLost,
  notes,
  overlaps,
  running,
  shutDown,
  start,
} from '../../support/loaded-cluster.js';
import { green } from '../../support/store-driver.js';
import { until } from '../../support/until.js';

async function awaitWork(): Promise<void> {
  for (const type of ['written', 'counted', 'held', 'answered'] as const) {
    const before = notes(type).length;
    await until(`each node has ${type}`, () => {
      const fresh = new Set(
        notes(type)
          .slice(before)
          .map(({ by }) => by),
      );
      return [...running.keys()].every((run) => fresh.has(run));
    });
  }
}

it.each([
  { count: 6, mark: '' },
  { count: 5, mark: ' (long)' },
])(
  'from $count to 3 nodes under load, no call fails on the nodes that stay$mark',
  async ({ count }) => {
    const runs = Array.from({ length: count }, (_, slot) => `${slot < count - 3 ? 'old' : 'new'}${slot}`);
    const startAll = (age: string) =>
      runs.flatMap((run, slot) =>
        run.startsWith(age) ? start(CURRENT, run, slot, { DESTROY_MS: '7000', ASKS_LEADER: 'yes' }) : [],
      );
    startAll('old');
    await until('an old node leads', () => notes('led').length);
    const staying = startAll('new');
    await green([...running.values()]);
    for (const node of running.values()) await node.ask('load');
    await awaitWork();

    await Promise.all(runs.slice(0, -3).map(shutDown));
    await awaitWork();
    await Promise.all(staying.map((node) => node.ask('rest')));

    expect(notes('failed').filter(({ by }) => by.startsWith('new'))).toEqual([]);
    await expectNothingLost(staying);
    expect([...overlaps(notes('led')), ...overlaps(notes('held'))]).toEqual([]);
  },
  180_000,
);
